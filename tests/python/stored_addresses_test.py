"""Wrong stored addresses cost neither the quorum nor forwarded writes."""
import tempfile
from pathlib import Path

import grpc
from cluster import SMALL, ClusterTest, eventually, issue

from blixard import v1


class StoredAddressesTest(ClusterTest):
    def store_unused_addresses(self, flags: str = "") -> None:
        for replica in (1, 2, 3):
            unused = self._reserve_address().replace("127.0.0.1", "localhost")
            self.ctl(f"{flags} --timeout 60 cluster add {replica} {unused}")

    def takes_a_write(self, address: str) -> bool:
        request = v1.RegisterNodeRequest(name=f"n{self.addresses.index(address)}", capacity=SMALL)
        try:
            self.call(address, "Placement/RegisterNode", request, v1.RegisterNodeResponse)
        except grpc.RpcError as error:
            return bool(error.code() == grpc.StatusCode.ALREADY_EXISTS)
        return True

    def test_every_replica_takes_writes(self) -> None:
        self.start(3)
        self.store_unused_addresses()
        for address in self.addresses:
            eventually(lambda: self.takes_a_write(address))

    def test_certificate_must_name_only_the_address_in_use(self) -> None:
        files = Path(self.enterContext(tempfile.TemporaryDirectory()))
        (files / "all.pem").write_text(issue(files, "replica", "IP:127.0.0.1")
                                       + issue(files, "client", "URI:blixard:operator"))
        ca = files / "replica-ca.pem"
        self.start(3, "--tls=only", f"--tls-ca={files}/all.pem", f"--tls-peer-ca={ca}",
                   f"--tls-cert={files}/replica.pem", f"--tls-key={files}/replica.key",
                   tls_ca=ca, tls_cert=files / "client.pem", tls_key=files / "client.key")
        flags = f"--tls-ca={ca} --tls-cert={files}/client.pem --tls-key={files}/client.key"
        self.store_unused_addresses(flags)
        self.ctl(f"{flags} --timeout 60 node register a --vcpu 1 --memory 1")
