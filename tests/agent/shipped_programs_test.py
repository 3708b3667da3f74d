"""Runs the package's prepare and release programs on real files, also beside those of earlier releases."""
import contextlib
import json
import os
import re
import shutil
import subprocess
import tempfile
import unittest
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any
from unittest import mock

PREPARE, RELEASE = "packaging/agent/cloud-image.prepare", "packaging/agent/cloud-image.release"
OLD_PREPARE, OLD_RELEASE = "tests/agent/testdata/0.3.0.prepare", "tests/agent/testdata/0.3.0.release"
DIRECT_PREPARE = "tests/agent/testdata/0.7.0.prepare"  # builds on the operator's file
OURS, THEIRS = "a" * 16, "b" * 16


def qemu_img(*arguments: str | Path) -> bytes:
    return subprocess.check_output(["qemu-img", *arguments])


def recipe_with(text: str) -> str:
    blocks: list[str] = re.findall(r"```sh\n(.*?)```", Path("docs/guests.md").read_text(), re.S)
    [recipe] = [each for each in blocks if text in each]
    return recipe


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

    def install_image(self, version: int) -> None:
        """Overwrites the image in place. Its first sector is filled with `version`."""
        download = self.root / "download"
        qemu_img("create", "-f", "qcow2", download, "1M")
        subprocess.run(["qemu-io", "-c", f"write -q -P {version} 0 512", download], check=True)
        self.image.chmod(0o644)
        shutil.copyfile(download, self.image)

    def version_of(self, vm: int) -> int:
        qemu_img("convert", self.vms / f"{vm}.qcow2", self.root / "raw")
        return (self.root / "raw").read_bytes()[0]

    def copies(self) -> list[Path]:
        return sorted(self.vms.glob("base/*"))

    def wrapped(self, program: str, script: str) -> contextlib.AbstractContextManager[object]:
        """Runs `script` before each call of the program."""
        wrapper = Path(tempfile.mkdtemp(dir=self.root), program)
        wrapper.write_text(f'#!/bin/sh\n{script}\nexec {shutil.which(program)} "$@"\n')
        wrapper.chmod(0o755)
        return mock.patch.dict(os.environ, PATH=f"{wrapper.parent}:{os.environ['PATH']}")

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

    def test_replacing_the_image_changes_only_new_vms(self) -> None:
        for vm in 1, 2:
            self.install_image(vm)
            self.call(PREPARE, VM_ID=str(vm))
        self.call(PREPARE, HAS_RUN="true")
        self.assertEqual([self.version_of(1), self.version_of(2)], [1, 2])
        self.assertEqual([copy.stat().st_mode & 0o222 for copy in self.copies()], [0, 0])

    def test_a_change_in_the_middle_of_the_image_is_a_new_version(self) -> None:
        for vm in 1, 2:
            subprocess.run(["qemu-io", "-c", "truncate 4M", "-c", "write -q 0 4M", "-c", f"write -q -P {vm} 2M 512",
                            self.image], check=True)
            os.utime(self.image, (vm, vm))
            self.call(PREPARE, VM_ID=str(vm))
            qemu_img("compare", self.image, self.vms / f"{vm}.qcow2")

    def test_the_latest_link_takes_precedence_and_may_lead_to_an_overlay(self) -> None:
        self.install_image(1)
        qemu_img("create", "-f", "qcow2", "-F", "qcow2", "-b", "t.qcow2", self.image.with_name("t-2.qcow2"), "2M")
        self.image.with_suffix(".latest").symlink_to("t-2.qcow2")
        self.call(PREPARE)
        self.install_image(2)
        self.assertEqual((self.version_of(1), self.info()["virtual-size"]), (1, 2 << 20))

    def test_vms_that_are_prepared_at_once_share_one_copy_even_without_locks(self) -> None:
        log = self.root / "copied"
        for first, locking in (10, ""), (20, "exit 1"):
            self.install_image(first)
            vms = range(first, first + 4)
            with self.wrapped("cp", f"echo >>{log}; sleep 0.3"), self.wrapped("flock", locking):
                with ThreadPoolExecutor(len(vms)) as pool:
                    list(pool.map(lambda vm: self.call(PREPARE, VM_ID=str(vm)), vms))
            self.assertEqual({self.version_of(vm) for vm in vms}, {first})
            self.assertEqual(len(self.copies()), first // 10)
            if not locking:
                self.assertEqual(log.read_text(), "\n")

    def test_an_image_that_changes_during_the_copy_is_refused(self) -> None:
        with self.wrapped("cp", f"echo >>'{self.image}'"):
            self.call(PREPARE, "has changed while it was copied")
        self.assertEqual(list(self.vms.glob("**/*.qcow2")), [self.image])
        self.call(PREPARE)

    def test_a_disk_on_the_operators_file_is_rebased_at_its_next_start(self) -> None:
        self.install_image(1)
        self.call(DIRECT_PREPARE)
        subprocess.run(["qemu-io", "-c", "write -q -P 7 64k 512", self.disk], check=True)
        qemu_img("convert", self.disk, self.root / "before")
        self.call(PREPARE, HAS_RUN="true")
        self.install_image(2)
        for program in PREPARE, DIRECT_PREPARE:
            self.call(program, HAS_RUN="true")
        qemu_img("compare", self.disk, self.root / "before")
        self.assertEqual([Path(self.info()["backing-filename"])], self.copies())

    def test_a_crash_just_after_the_rebase_is_harmless(self) -> None:
        self.call(DIRECT_PREPARE)
        with self.wrapped("mv", "exit 1"):
            self.call(PREPARE, HAS_RUN="true")
        self.install_image(2)
        self.call(PREPARE, HAS_RUN="true")
        self.assertEqual(self.version_of(1), 0)

    def test_a_disk_starts_unchanged_after_any_failure_of_the_rebase(self) -> None:
        self.call(DIRECT_PREPARE)
        before = self.files()

        def expect_unchanged() -> None:
            self.assertIn("without being rebased", self.call(PREPARE, HAS_RUN="true"))
            self.assertEqual(self.files(), before)
        for program, fault in (("cp", "exit 1"), ("ln", "exit 1"), ("timeout", "exit 124"), ("flock", "exit 1"),
                               ("stat", '[ "$1" != -f ] || exec echo 0')):  # no free space
            with self.subTest(program), self.wrapped(program, fault):
                expect_unchanged()
        (self.vms / "1.work").mkdir()  # as a killed attempt leaves it
        expect_unchanged()
        with opened(self.disk, "qcow2"):
            self.assertIn("without being rebased", self.call(PREPARE, HAS_RUN="true"))
        self.assertEqual(self.info()["backing-filename"], str(self.image))
        self.call(PREPARE, HAS_RUN="true")
        self.assertEqual([Path(self.info()["backing-filename"])], self.copies())

    def test_only_a_disk_directly_on_its_recorded_image_is_rebased(self) -> None:
        self.call(OLD_PREPARE, VM_ID="2")  # it records no fingerprint
        self.call(PREPARE, VM_ID="2", MAY_CLAIM="true")
        self.call(DIRECT_PREPARE)
        middle = self.disk.rename(self.vms / "middle")
        qemu_img("create", "-f", "qcow2", "-F", "qcow2", "-b", middle, self.disk)
        self.call(PREPARE)
        self.assertEqual(self.info()["backing-filename"], str(middle))
        middle.rename(self.disk)
        self.install_image(2)
        self.call(PREPARE, "put the original back")
        self.assertEqual(self.copies(), [])

    def test_a_disk_does_not_start_on_a_changed_copy(self) -> None:
        self.call(PREPARE)
        [copy] = self.copies()
        original = copy.rename(self.root / "original")
        qemu_img("create", "-f", "qcow2", copy, "2M")
        self.call(PREPARE, "put the original back")
        original.rename(copy)
        self.call(PREPARE)

    def test_the_recipe_lists_the_copies_that_are_known_to_be_unused(self) -> None:
        def list_unused() -> list[str]:
            recipe = recipe_with("--backing-chain").replace("/srv/vms", f"'{self.vms}'")
            return subprocess.run(["sh", "-c", recipe], capture_output=True, text=True).stdout.splitlines()
        self.call(PREPARE)
        [first] = self.copies()
        self.install_image(2)
        self.call(PREPARE, VM_ID="2")
        self.assertEqual(list_unused(), [])
        self.call(RELEASE)
        self.assertEqual(list_unused(), [str(first)])
        (self.vms / "3.qcow2").write_text("damaged")
        self.assertEqual(list_unused(), [])

    def test_a_flattened_disk_starts_after_its_former_image_has_changed(self) -> None:
        self.call(DIRECT_PREPARE)
        qemu_img("rebase", "-b", "", self.disk)
        self.image.unlink()
        qemu_img("create", "-f", "qcow2", self.image, "2M")
        self.call(PREPARE)

    def test_the_backup_recipe_does_not_take_an_earlier_job_for_its_own(self) -> None:
        recipe = recipe_with("backup-begin").replace("/srv/vms", str(self.root))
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
