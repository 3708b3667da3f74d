"""The Go program of docs/calling.md, on the .proto files of the package blixard-client and Debian's Go packages."""
import os
import re
import shutil
import signal
import subprocess
import tempfile
import time
from pathlib import Path

from cluster import LARGE, ClusterTest, eventually, issue

PROTOS = "/usr/share/blixard/proto"
SETUP = Path("packaging/setup/blixard-setup").absolute()
SECTION = Path("docs/calling.md").read_text().split("### Submit a guest in Go\n")[1].split("\n#")[0]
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

    def start_site(self) -> None:
        """Starts three replicas with the files of blixard-setup, and prepares the program for them."""
        self.files = Path(self.enterContext(tempfile.TemporaryDirectory()))
        site = self.files / "site"
        self.addresses = [self._reserve_address() for _ in range(3)]
        machines = dict(zip("abc", self.addresses))
        subprocess.run([SETUP, site, "--replica", *(f"{name}={address}" for name, address in machines.items())],
                       env={"HOME": str(self.files), "PATH": os.defpath}, check=True, capture_output=True)
        self.replicas = {}
        for name, address in machines.items():
            self.replicas[address] = self.enterContext(subprocess.Popen([
                os.environ["BLIXARDD"], "serve", f"--config={site}/machines/{name}/blixardd.conf", "--reuse-port",
                f"--data-dir={self.files / name}", "--fence-command=/bin/false", "--log-level=error"]))
            self.addCleanup(self.replicas[address].kill)
        credentials = {"tls_ca": f"{site}/ca/replicas.pem", "tls_cert": f"{site}/operator.pem",
                       "tls_key": f"{site}/operator.key"}
        self.environment.update({f"BLIXARD_{name.upper()}": path for name, path in credentials.items()})
        self.client = self.connect(None, **credentials)
        eventually(lambda: self.client.get_feature_level() >= 5)
        (self.app / "main.go").write_text(BLOCKS["go"])
        self.script = BLOCKS["sh"].replace(PROTOS, str(self.protos))
        for i, address in enumerate(self.addresses, 1):
            self.assertIn(f"10.0.0.{i}:7000", self.script)
            self.script = self.script.replace(f"10.0.0.{i}:7000", address)
        self.assertIn("no node fits", self.shell(self.script, code=1))
        self.shell("go build -o program")
        self.client.register_node(name="n", capacity=LARGE)

    def start_program(self) -> subprocess.Popen[str]:
        """It ends at the first call that fails."""
        command = self.script.splitlines()[-1].replace("go run .", "exec ./program")
        program = self.enterContext(subprocess.Popen(["bash", "-c", command], cwd=self.app, env=self.environment,
                                                     stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True))
        self.addCleanup(program.kill)
        return program

    def await_submission(self, program: subprocess.Popen[str]) -> None:
        eventually(lambda: program.poll() is not None or list(self.client.list_vms()))

    def finish(self, program: subprocess.Popen[str]) -> None:
        self.await_submission(program)
        if program.poll() is None:
            self.client.confirm_step(name="web")  # the node has no agent
        self.assertEqual((program.communicate(timeout=60)[0], program.returncode), ("web runs on n\n", 0))
        [vm] = self.client.list_vms()
        self.assertEqual((vm.status.options.template_name, vm.resources.memory_mib), ("debian", 4096))

    def test_program_verifies_the_replicas(self) -> None:
        self.start_site()
        self.assertEqual(self.shell("gofmt -d main.go"), "")
        issue(self.files, "other", "IP:127.0.0.1")
        self.assertIn("unknown authority", self.shell(self.script, code=1, BLIXARD_TLS_CA=f"{self.files}/other-ca.pem"))

    def test_no_read_fails_when_the_leader_is_killed(self) -> None:
        self.start_site()
        program = self.start_program()
        self.await_submission(program)
        self.kill(self.leader())
        self.finish(program)

    def test_write_in_flight_does_not_fail_when_the_leader_is_killed(self) -> None:
        self.start_site()
        leader = self.leader()
        self.replicas[leader].send_signal(signal.SIGSTOP)
        program = self.start_program()
        time.sleep(0.3)  # a follower forwards the write meanwhile, unless the machine is busy
        self.kill(leader)
        self.finish(program)

    def test_all_files_compile_as_one_package(self) -> None:
        self.generate()
        self.assertEqual(self.packages(), "app/blixard/v1 blixardv1\n")
        for name in "backup", "cluster", "membership", "operations", "placement":
            self.assertTrue((self.app / f"blixard/v1/{name}_grpc.pb.go").exists(), name)

    def test_options_select_another_path_and_name(self) -> None:
        mappings = "".join(f"Mrpc/proto/{file.name}=app/api;pb," for file in self.protos.glob("rpc/proto/*"))
        self.generate(f"'{mappings}module=app':")
        self.assertEqual(self.packages(), "app/api pb\n")
