"""Runs the package's prepare and release programs on real files, also beside those of 0.3.0."""
import contextlib
import json
import os
import re
import subprocess
import tempfile
import unittest
from collections.abc import Iterator
from pathlib import Path
from typing import Any
from unittest import mock

PREPARE, RELEASE = "packaging/agent/cloud-image.prepare", "packaging/agent/cloud-image.release"
OLD_PREPARE, OLD_RELEASE = "tests/agent/testdata/0.3.0.prepare", "tests/agent/testdata/0.3.0.release"
OURS, THEIRS = "a" * 16, "b" * 16


def qemu_img(*arguments: str | Path) -> bytes:
    return subprocess.check_output(["qemu-img", *arguments])


@contextlib.contextmanager
def opened(disk: Path, kind: str) -> Iterator[None]:
    with subprocess.Popen(["qemu-io", "-f", kind, disk], stdin=subprocess.PIPE, stdout=subprocess.PIPE) as user:
        assert user.stdout and user.stdout.read(8) == b"qemu-io>"
        yield


class ShippedProgramsTest(unittest.TestCase):
    def setUp(self) -> None:
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.vms = self.root / "my vms,1"
        self.disk, self.image, self.mark = (self.vms / name for name in ("1.qcow2", "images/t.qcow2", "1.owner"))
        self.image.parent.mkdir(parents=True)
        qemu_img("create", "-f", "qcow2", self.image, "1M")

    def call(self, program: str, error: str = "", **changes: str) -> str:
        variables = {"VM_ID": "1", "VM_NAME": "web", "TEMPLATE": "t", "DISK_GIB": "0", "HAS_RUN": "false",
                     "OWNER_ID": OURS, "MAY_CLAIM": "false", "REPORT_FILE": f"{self.root}/report", **changes}
        environment = {f"BLIXARD_{name}": value for name, value in variables.items()}
        result = subprocess.run([program], input="secret", text=True, capture_output=True,
                                env={"PATH": os.environ["PATH"], "VM_DIR": str(self.vms), **environment})
        self.assertEqual(result.returncode != 0, bool(error), result.stderr)
        self.assertIn(error, result.stderr)
        return result.stderr

    def files(self) -> dict[str, bytes]:
        return {file.name: file.read_bytes() for file in self.vms.glob("1*")}

    def info(self) -> Any:
        return json.loads(qemu_img("info", "--output=json", self.disk))

    def test_grows_but_never_shrinks_and_reports_the_real_size(self) -> None:
        for requested, size in (0, 1 << 20), (3, 3 << 30), (1, 3 << 30), (0, 3 << 30):
            self.call(PREPARE, DISK_GIB=str(requested))
            self.assertEqual(self.info()["virtual-size"], size)
            self.assertEqual((self.root / "report").read_text(), f"location={self.disk}\nsize_bytes={size}\n")

    def test_leaves_the_files_of_another_cluster_until_its_id_is_inherited(self) -> None:
        self.call(PREPARE, OWNER_ID=THEIRS)
        before = self.files()
        self.call(PREPARE, "create it again", DISK_GIB="5")
        self.call(RELEASE)
        for owner in OURS, "":
            self.call(PREPARE, f"--inherit {THEIRS}", OWNER_ID=owner, MAY_CLAIM="true")
            for has_run in "true", "false":  # a restore sets it back
                self.call(RELEASE, THEIRS, OWNER_ID=owner, MAY_CLAIM="true", HAS_RUN=has_run)
        self.assertEqual(self.files(), before)
        for program in PREPARE, RELEASE, RELEASE:
            self.call(program, INHERITED_OWNER_IDS=f"{'c' * 16} {THEIRS}", HAS_RUN="true")
        self.assertEqual(self.files(), {})

    def test_an_empty_mark_is_nobodys(self) -> None:
        self.call(PREPARE)
        self.mark.write_text("")
        for program in PREPARE, RELEASE:
            self.call(program, "is unknown", OWNER_ID="", MAY_CLAIM="true")

    def test_only_a_vm_that_may_claim_gets_an_unmarked_disk(self) -> None:
        self.call(OLD_PREPARE)
        before = self.files()
        self.call(PREPARE, "not made for this VM; if it is this VM's, run: echo")
        self.call(RELEASE)
        self.call(PREPARE, MAY_CLAIM="true", OWNER_ID="")
        self.assertEqual(self.files(), before)
        self.call(PREPARE, MAY_CLAIM="true")
        self.assertEqual(self.files(), {**before, "1.owner": f"{OURS}\n".encode()})

    def test_a_disk_that_was_copied_without_its_mark_has_a_remedy(self) -> None:
        self.call(PREPARE)
        for program in PREPARE, RELEASE:
            self.mark.unlink()
            remedy = self.call(program, "has no mark", HAS_RUN="true").partition("run: ")[2]
            subprocess.run(["sh", "-c", remedy], check=True)
            self.call(program, HAS_RUN="true")
        self.assertEqual(self.files(), {})

    def test_old_and_new_programs_use_each_others_disks(self) -> None:
        for programs in (OLD_PREPARE, RELEASE), (PREPARE, OLD_PREPARE, PREPARE, OLD_RELEASE):
            for program in programs:
                self.call(program, MAY_CLAIM="true")
            self.assertFalse(self.disk.exists())

    def test_keeps_a_disk_that_is_open_in_any_way(self) -> None:
        self.call(PREPARE)
        snapshot = self.root / "snapshot"
        qemu_img("create", "-f", "qcow2", "-F", "qcow2", "-b", self.disk, snapshot)
        before = self.files()
        for file, kind in (self.disk, "qcow2"), (self.disk, "raw"), (snapshot, "qcow2"):
            with opened(file, kind):
                self.call(RELEASE, "still in use")
        self.assertEqual(self.files(), before)

    def test_keeps_a_disk_that_it_cannot_open_but_removes_a_damaged_one(self) -> None:
        self.disk.mkdir()
        self.call(RELEASE, "cannot tell", MAY_CLAIM="true")
        self.disk.rmdir()
        self.disk.write_text("damaged")
        self.call(RELEASE, MAY_CLAIM="true")
        self.assertEqual(self.files(), {})

    def test_says_why_it_keeps_a_disk_whose_mount_is_unknown(self) -> None:
        self.call(PREPARE)
        before = self.files()
        (self.root / "findmnt").symlink_to("/bin/false")  # as in a chroot, where it prints nothing
        with mock.patch.dict(os.environ, PATH=f"{self.root}:{os.environ['PATH']}"):
            self.call(RELEASE, "findmnt finds no mount")
        self.assertEqual(self.files(), before)

    def test_does_nothing_without_the_storage(self) -> None:
        self.image.parent.rename(self.root / "away")
        self.call(PREPARE, "cannot read")
        for program in PREPARE, RELEASE:
            self.call(program, "mounted", HAS_RUN="true")
        self.assertEqual(self.files(), {})

    def test_an_overlay_stays_with_its_version_of_the_image(self) -> None:
        version = self.image.rename(self.image.with_name("t-1.qcow2"))
        self.image.symlink_to(version.name)
        self.call(PREPARE)
        self.assertEqual(self.info()["backing-filename"], str(version))
        original = version.rename(self.root / "original")
        qemu_img("create", "-f", "qcow2", version, "2M")
        self.call(PREPARE, "put the original back")
        original.rename(version)
        self.call(PREPARE)

    def test_a_flattened_disk_starts_after_its_former_image_has_changed(self) -> None:
        self.call(PREPARE)
        qemu_img("rebase", "-b", "", self.disk)
        self.image.unlink()
        qemu_img("create", "-f", "qcow2", self.image, "2M")
        self.call(PREPARE)

    def test_the_backup_recipe_does_not_take_an_earlier_job_for_its_own(self) -> None:
        blocks = re.findall(r"```sh\n(.*?)```", Path("docs/guests.md").read_text(), re.S)
        [recipe] = [each.replace("/srv/vms", str(self.root)) for each in blocks if "backup-begin" in each]
        for code in 0, 1:
            virsh = f'virsh() {{ [ "$1" != backup-begin ] || return {code}; echo "Job type: Completed"; }}\n'
            self.assertEqual(subprocess.run(["sh", "-c", virsh + recipe], capture_output=True).returncode, code)

    def test_other_users_never_reach_a_disk(self) -> None:
        for directory, disk in (0o755, 0o660), (0o771, 0o660), (0o2770, 0o666):
            self.vms.chmod(directory)
            self.call(PREPARE)
            self.assertEqual(self.disk.stat().st_mode & 0o777, disk)
            self.call(RELEASE)


if __name__ == "__main__":
    unittest.main()
