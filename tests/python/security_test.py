"""TLS, client certificates and tokens against a real replica."""
import os
import subprocess
import tempfile
from pathlib import Path
from unittest import mock

from blixard import Client, errors
from cluster import LARGE, SMALL, TOKENS, ClusterTest, eventually


class SecurityTest(ClusterTest):
    def setUp(self):
        self.start_with_tls()
        self.token = self.files / "token"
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

    def test_tenant_lists_the_violations_of_its_groups(self):
        shop = self.connect_with(TOKENS["tenant:shop"])
        shop.create_group(name="g", tenant="shop", rules=[{"kind": "APART"}])
        for name in "ab":
            shop.create_vm(name=name, resources=SMALL)
            shop.patch_vm(name=name, groups=["g"])
        self.assertEqual([violation.tenant for violation in shop.list_violations()], ["shop"])

    def test_tenant_waits_for_its_pending_vm(self):
        for tenant in ("shop", "default"):
            client = self.connect_with(TOKENS[f"tenant:{tenant}"], tenant=tenant)
            self.client.patch_node(name="n1", cordoned=True)
            pending = client.submit_vms(vms=[{"name": "a", "resources": SMALL}], wait=True).operation
            self.client.patch_node(name="n1", cordoned=False)
            client.wait(pending, timeout=60)
            self.assertEqual(client.get_vm(name="a").node_name, "n1")

    def test_tenant_claims_pools_but_cannot_change_them(self):
        shop = self.connect_with(TOKENS["tenant:shop"], tenant="shop")
        self.client.set_pool(name="san", capacity=10)
        shop.create_vm(name="a", resources=SMALL, needs={"storage_pool": "san"})
        self.assertRaises(errors.PermissionDeniedError, shop.set_pool, name="san", unlimited=True)
        self.assertRaises(errors.PermissionDeniedError, shop.delete_pool, name="san")
        self.assertRaises(errors.PermissionDeniedError, shop.patch_vm, name="a", storage_pool="")
        self.assertRaises(errors.PermissionDeniedError, shop.set_cpu_features, node="n1", features=["aes"])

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

        def blames_the_handshake():
            with self.assertRaises(errors.DeadlineExceededError) as raised:
                client.get_status()
            return "handshake" in str(raised.exception).lower()

        eventually(blames_the_handshake)  # on a busy machine, the deadline can cut off the last attempt


class AuditedCallerTest(ClusterTest):
    def test_certificate_without_a_common_name_is_named_by_its_serial_number(self):
        log = Path(self.enterContext(tempfile.TemporaryDirectory()), "audit")
        self.start_with_tls(f"--audit-log={log}")
        subprocess.run("openssl req -x509 -key client.key -subj /O=example -set_serial 0x0A1B -out job.pem "
                       "-CA client-ca.pem -CAkey client-ca.key -addext basicConstraints=CA:FALSE "
                       "-addext subjectAltName=URI:blixard:operator".split(), cwd=self.files, check=True)
        job = self.connect(tls_ca=self.ca, tls_cert=self.files / "job.pem", tls_key=self.files / "client.key")
        job.set_pool(name="p")
        self.assertIn('"caller":"serial=0A1B"', eventually(log.read_text))
