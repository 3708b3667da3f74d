from ..history import Kind, Outcome
from .fixtures import CheckTest, call, restore, statuses


class EditedVmTest(CheckTest):
    prune = call(Kind.DELETE, "vm", 5, vm_id=1, prompt=True)

    def test_vm_that_changed_during_the_prompt_survives(self) -> None:
        edit = call(Kind.EDIT, "vm", 3, edit="take-over")
        self.fires("3 unexplained-deletion-of-unseen-vm", edit, self.prune, statuses(8, 9))
        self.quiet(edit, self.prune, statuses(8, 9, vm={}))
        self.quiet(edit, self.prune, restore(6, backup=1), statuses(8, 9))
        self.quiet(call(Kind.EDIT, "vm", 3, Outcome.UNKNOWN, edit="take-over"), self.prune, statuses(8, 9))

    def test_protected_vm_survives_until_its_user_removes_it(self) -> None:
        parts = call(Kind.EDIT, "vm", 3, edit="protect"), self.prune, call(Kind.DELETE, "vm", 10)
        self.fires("3 unexplained-deletion-of-protected-vm", *parts, statuses(8, 9))
        self.quiet(*parts, statuses(10, 11))
