"""The Go program of docs/calling.md, on the .proto files of the package blixard-client and Debian's Go packages."""
import os
import re
import shutil
import subprocess
import tempfile
from pathlib import Path

from cluster import LARGE, ClusterTest, issue

PROTOS = "/usr/share/blixard/proto"
SECTION = Path("docs/calling.md").read_text().split("### Create a VM in Go\n")[1].split("\n#")[0]
BLOCKS = dict(re.findall(r"^```(\w+)\n(.*?)^```$", SECTION, re.DOTALL | re.MULTILINE))


class GoClientTest(ClusterTest):
    protos: Path

    @classmethod
    def setUpClass(cls) -> None:
        for program in "go", "protoc-gen-go", "protoc-gen-go-grpc", "dpkg-shlibdeps":
            assert shutil.which(program), f"{program} is not on PATH; see tests/README.md"
        root = cls.enterClassContext(tempfile.TemporaryDirectory())
        built = Path(os.environ["BLIXARDCTL"]).parents[2]
        package = subprocess.check_output([Path("tools/package").resolve(), "--client", "--built", built, root],
                                          env=os.environ | {"DPKG_DEB_COMPRESSOR_TYPE": "none"}, text=True)
        subprocess.run(["dpkg-deb", "--extract", package.strip(), root], check=True)
        cls.protos = Path(root + PROTOS)
        os.environ.setdefault("GOCACHE", f"{root}/go-cache")  # Bazel may set no HOME

    def setUp(self) -> None:
        workspace = self.enterContext(tempfile.TemporaryDirectory())
        self.app = Path(workspace, "src/app")
        self.app.mkdir(parents=True)
        self.environment = os.environ | {"GO111MODULE": "off", "GOPATH": f"{workspace}:/usr/share/gocode"}

    def shell(self, script: str, code: int = 0, **variables: str) -> str:
        done = subprocess.run(["bash", "-ec", script], cwd=self.app, env=self.environment | variables,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        self.assertEqual(done.returncode, code, done.stdout)
        return done.stdout

    def generate(self, flags: str = "") -> None:
        self.shell(f"protoc -I {self.protos} --go_out={flags}. --go-grpc_out={flags}. {self.protos}/rpc/proto/*.proto")

    def packages(self) -> str:
        return self.shell("go build ./... && go list -f '{{.ImportPath}} {{.Name}}' ./...")

    def test_program_creates_a_vm_over_tls(self) -> None:
        self.start_with_tls()
        self.environment.update(BLIXARD_TLS_CA=str(self.ca), BLIXARD_TLS_CERT=f"{self.files}/client.pem",
                                BLIXARD_TLS_KEY=f"{self.files}/client.key")
        (self.app / "main.go").write_text(BLOCKS["go"])
        self.assertEqual(self.shell("gofmt -d main.go"), "")
        script = BLOCKS["sh"].replace(PROTOS, str(self.protos)).replace("10.0.0.1:7000", self.addresses[0])
        self.assertIn(self.addresses[0], script)
        self.assertIn("no node fits", self.shell(script, code=1))

        self.client.register_node(name="a", capacity=LARGE)
        issue(self.files, "other", "IP:127.0.0.1")
        self.assertIn("unknown authority", self.shell(script, code=1, BLIXARD_TLS_CA=f"{self.files}/other-ca.pem"))
        self.assertEqual(self.shell(script), "web placed on a\n")
        vm = self.client.get_vm(name="web")
        self.assertEqual((vm.node_name, vm.resources.vcpu_milli, vm.resources.memory_mib), ("a", 2000, 4096))

    def test_all_files_compile_as_one_package(self) -> None:
        self.generate()
        self.assertEqual(self.packages(), "app/blixard/v1 blixardv1\n")
        for name in "backup", "cluster", "membership", "operations", "placement":
            self.assertTrue((self.app / f"blixard/v1/{name}_grpc.pb.go").exists(), name)

    def test_options_select_another_path_and_name(self) -> None:
        mappings = "".join(f"Mrpc/proto/{file.name}=app/api;pb," for file in self.protos.glob("rpc/proto/*"))
        self.generate(f"'{mappings}module=app':")
        self.assertEqual(self.packages(), "app/api pb\n")
