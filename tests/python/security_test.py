"""TLS, client certificates and tokens against a real replica."""
import hashlib
import os
import subprocess
import tempfile
from pathlib import Path
from unittest import mock

from blixard import Client, errors
from cluster import LARGE, SMALL, ClusterTest

TOKENS = {"tenant:shop": "a" * 64, "tenant:default": "b" * 64, "viewer": "c" * 64}


def issue(directory, name, alternative_name):
    """Creates NAME-ca.pem, and NAME.pem with NAME.key. Returns the CA's PEM."""
    leaf = (f"-CA {name}-ca.pem -CAkey {name}-ca.key -addext basicConstraints=CA:FALSE "
            f"-addext subjectAltName={alternative_name}")
    for stem, flags in ((f"{name}-ca", ""), (name, leaf)):
        command = (f"openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN={stem} "
                   f"-keyout {stem}.key -out {stem}.pem {flags}")
        subprocess.run(command.split(), cwd=directory, check=True, capture_output=True)
    return (directory / f"{name}-ca.pem").read_text()


class SecurityTest(ClusterTest):
    def setUp(self):
        self.files = files = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.ca, self.token = files / "replica-ca.pem", files / "token"
        (files / "all.pem").write_text(issue(files, "replica", "IP:127.0.0.1")
                                       + issue(files, "client", "URI:blixard:operator"))
        (files / "tokens").write_text("".join(f"{hashlib.sha256(token.encode()).hexdigest()} {role} {token[0]}\n"
                                              for role, token in TOKENS.items()))
        self.start(1, "--tls=only", f"--tls-ca={files}/all.pem", f"--tls-peer-ca={self.ca}", f"--tokens={files}/tokens",
                   f"--tls-cert={files}/replica.pem", f"--tls-key={files}/replica.key",
                   tls_ca=self.ca, tls_cert=files / "client.pem", tls_key=files / "client.key")
        self.client.register_node(name="n1", capacity=LARGE)

    def connect_with(self, token, **options):
        self.token.write_text(token + "\n")
        return self.connect(tls_ca=self.ca, token_file=self.token, **options)

    def test_context_supplies_the_token_and_tenant(self):
        self.token.write_text(TOKENS["tenant:shop"])
        self.enterContext(mock.patch.dict(os.environ, XDG_CONFIG_HOME=str(self.files)))
        subprocess.run([os.environ["BLIXARDCTL"], "context", "add", "shop", "--endpoints", self.addresses[0],
                        "--tenant", "shop", "--tls-ca", self.ca, "--token-file", self.token], check=True)
        with Client(context="shop") as shop, shop.watch(after_index=shop.list_vms().applied_index) as watch:
            shop.create_vm(name="a", resources=SMALL, needs={"tolerations": [{"key": "k", "effect": "NO_SCHEDULE"}]})
            self.assertEqual(next(watch).tenant, "shop")
            self.assertRaises(errors.PermissionDeniedError, shop.get_vm, name="a", tenant="other")

    def test_tenant_waits_for_its_pending_vm(self):
        for tenant in ("shop", "default"):
            client = self.connect_with(TOKENS[f"tenant:{tenant}"], tenant=tenant)
            self.client.patch_node(name="n1", cordoned=True)
            pending = client.submit_vms(vms=[{"name": "a", "resources": SMALL}], wait=True).operation
            self.client.patch_node(name="n1", cordoned=False)
            client.wait(pending, timeout=60)
            self.assertEqual(client.get_vm(name="a").node_name, "n1")

    def test_rotated_token_applies_to_the_next_call(self):
        client = self.connect_with("d" * 64)
        self.assertRaises(errors.UnauthenticatedError, client.get_node, name="n1")
        self.token.write_text(TOKENS["viewer"])
        self.assertEqual(client.get_node(name="n1").name, "n1")
        self.assertRaises(errors.PermissionDeniedError, client.remove_node, name="n1")

    def test_malformed_token_is_rejected_without_being_shown(self):
        with self.assertRaises(errors.ConfigError) as raised:
            self.connect_with("secret\nsecret")
        self.assertNotIn("secret", str(raised.exception))

    def test_replica_of_another_ca_is_not_trusted(self):
        client = self.connect(tls_ca=self.files / "client-ca.pem", timeout=3)
        self.assertRaisesRegex(errors.DeadlineExceededError, "(?i)handshake", client.get_status)
