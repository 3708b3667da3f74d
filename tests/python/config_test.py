"""Settings, and contexts as blixardctl writes them. Nothing here opens a connection."""
import os
import subprocess
import tempfile
import unittest
from pathlib import Path
from unittest import mock

from blixard import Client
from blixard._config import Config, resolve
from blixard.errors import ConfigError

CURRENT, NAMED, VARIABLE, ARGUMENT = (f"127.0.0.1:{port}" for port in range(1, 5))


class ConfigTest(unittest.TestCase):
    def setUp(self):
        self.program = os.environ["BLIXARDCTL"]
        self.home = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.enterContext(mock.patch.dict(os.environ, HOME=str(self.home), clear=True))

    def context(self, *arguments):
        subprocess.run([self.program, "context", *arguments], check=True, stdout=subprocess.DEVNULL)

    def write_contexts(self, text):
        os.environ["XDG_CONFIG_HOME"] = str(self.home)
        (self.home / "blixard").mkdir(exist_ok=True)
        (self.home / "blixard/contexts.json").write_text(text)

    def test_precedence(self):
        self.context("add", "current", "--endpoints", CURRENT, "--tenant", "red")
        self.context("add", "named", "--endpoints", NAMED, "--tenant", "blue")
        self.context("use", "current")
        for endpoints, context, environment, expected in [
            (None, None, {}, (CURRENT, "red", None)),
            (None, None, {"XDG_CONFIG_HOME": "relative", "BLIXARD_TLS_CA": "ca"}, (CURRENT, "red", "ca")),
            (None, None, {"BLIXARD_CONTEXT": "named"}, (NAMED, "blue", None)),
            (None, None, {"BLIXARD_ENDPOINTS": VARIABLE}, (VARIABLE, None, None)),
            (None, None, {"BLIXARD_ENDPOINTS": VARIABLE, "BLIXARD_CONTEXT": "named"}, (VARIABLE, "blue", None)),
            (None, "named", {"BLIXARD_ENDPOINTS": VARIABLE, "BLIXARD_TLS_CA": "ca"}, (NAMED, "blue", None)),
            (ARGUMENT, None, {"BLIXARD_CONTEXT": "named", "BLIXARD_TLS_CA": "ca"}, (ARGUMENT, None, "ca")),
            (ARGUMENT, "named", {}, (ARGUMENT, "blue", None)),
        ]:
            with self.subTest((endpoints, context, environment)), mock.patch.dict(os.environ, environment):
                config = resolve(Config(endpoints), context)
                self.assertEqual((*config.addresses, config.tenant, config.tls_ca), expected)

    def test_empty_context_is_not_the_current_one(self):
        self.context("add", "current", "--endpoints", CURRENT)
        self.context("use", "current")
        self.assertRaisesRegex(ConfigError, "context is empty", Client, context="")

    def test_contexts_file_may_use_camel_case(self):
        self.write_contexts('{"inUse": "a", "contexts": [{"name": "a", "endpoints": ["[::1]:1"], "tlsCa": "ca"}]}')
        self.assertEqual(resolve(Config(), None), Config(["[::1]:1"], tls_ca="ca"))

    def test_invalid_contexts_file_is_named(self):
        valid = '{"name": "a", "endpoints": ["[::1]:1"]}'
        for entries in ("{", "1", "{}", '{"name": "a"}', '{"name": 1}', '{"name": "a", "endpoints": [1]}',
                        f"{valid}, {valid}", valid.replace("}", ', "tls-ca": "ca"}')):
            with self.subTest(entries):
                self.write_contexts(f'{{"contexts": [{entries}]}}')
                self.assertRaisesRegex(ConfigError, "contexts.json: invalid", Client)

    def test_invalid_settings_are_rejected(self):
        for message, settings in [
            ("no endpoints", {"endpoints": None}),
            ("HOST:PORT", {"endpoints": "localhost"}),
            ("HOST:PORT", {"endpoints": "localhost:65536"}),
            ('context "missing" not found', {"context": "missing"}),
            ("requires tls_ca", {"token_file": "token"}),
            ("set together", {"tls_ca": "ca", "tls_cert": "cert"}),
            ("cannot read", {"tls_ca": self.home / "missing"}),
            ("not a PEM file", {"tls_ca": os.devnull}),
            ("timeout", {"timeout": 0}),
            ("timeout", {"timeout": 3600}),
        ]:
            with self.subTest(settings), self.assertRaisesRegex(ConfigError, message):
                Client(**{"endpoints": ARGUMENT, **settings})
