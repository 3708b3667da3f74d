from ..history import Kind, Outcome
from .fixtures import CheckTest, call, guest, reinstall, span


class SingleCopyTest(CheckTest):
    copies = guest("a", 1, 10), guest("b", 9)

    def test_guests_of_one_vm_never_overlap(self) -> None:
        self.fires("2 unexplained-second-copy", *self.copies)
        self.quiet(guest("a", 1, 10), guest("b", 10))
        self.quiet(*self.copies, call(Kind.CREATE, "vm", 0, restart_without_fence=True))
        self.fires("2 unexplained-second-copy", *self.copies, span(Kind.COPIED, "a", 5, copy="b"))


class DiskTest(CheckTest):
    destroyed = span(Kind.DISK, "vm#1", 1, 20)

    def test_guest_boots_only_its_own_data(self) -> None:
        owner, intruder = guest("a", 1, 2), guest("a", 9, identity="other#1", found="vm#1")
        self.quiet(owner, guest("b", 9, found="vm#1"))
        self.fires("3 unexplained-foreign-disk", owner, intruder)
        self.fires("3 unexplained-foreign-disk", owner, reinstall(5), intruder)

    def test_destruction_needs_a_deletion(self) -> None:
        self.quiet(self.destroyed, call(Kind.DELETE, "vm", 10, Outcome.UNKNOWN))
        self.fires("3 unexplained-destruction", self.destroyed, call(Kind.DELETE, "vm", 10, Outcome.FAILED))
        self.fires("3 unexplained-destruction", self.destroyed, guest("a", 1, 2), reinstall(5))

    def test_prompt_covers_only_the_vm_that_the_user_saw(self) -> None:
        self.quiet(self.destroyed, call(Kind.DELETE, "vm", 10, vm_id=1, prompt=True))
        self.fires("3 prune-deletes-namesake", self.destroyed, call(Kind.DELETE, "vm", 10, vm_id=7, prompt=True))

    def test_disk_in_use_survives_its_deletion(self) -> None:
        self.fires("3 unexplained-destruction-in-use", span(Kind.DISK, "vm#1", 1, 20, in_use=True),
                   call(Kind.DELETE, "vm", 10))

    def test_released_disk_is_gone(self) -> None:
        parts = (call(Kind.CREATE, "vm", 0, template_name="local"), guest("a", 1, 2), call(Kind.DELETE, "vm", 10),
                 span(Kind.RELEASED, "vm", 21, 21))
        kept = span(Kind.DISK, "vm#1", 1, path="1.qcow2")
        self.quiet(*parts, self.destroyed)
        self.fires("3 unexplained-leak", *parts, kept, call(Kind.RELEASE_PROGRAM, "vm#1", 15, host="a"))
        self.fires("3 unexplained-leak", *parts, kept, call(Kind.RELEASE_PROGRAM, "vm#1", 15, host="b"))
