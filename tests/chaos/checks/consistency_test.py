from ..history import Kind, Outcome, Span
from .fixtures import CheckTest, call, reinstall, restore, span, statuses


def read(at: float, *elements: str) -> Span:
    return call(Kind.READ_SET, "r1", at, elements=elements)


class SetTest(CheckTest):
    def test_acknowledged_element_is_in_later_reads(self) -> None:
        add = call(Kind.ADD, "x", 5)
        self.fires("1 unexplained-lost-write", add, read(6))
        self.quiet(add, read(5.2), read(6, "x"))

    def test_unknown_write_may_appear_late_but_then_stays(self) -> None:
        parts = call(Kind.ADD, "x", 5, Outcome.UNKNOWN), read(6), read(7, "x")
        self.quiet(*parts)
        self.fires("1 unexplained-lost-write", *parts, read(8))

    def test_restore_keeps_exactly_the_writes_before_its_backup(self) -> None:
        parts = call(Kind.ADD, "x", 1), call(Kind.ADD, "y", 3.2), call(Kind.ADD, "z", 5), restore(10, backup=3)
        self.quiet(*parts, read(20, "x"))
        self.quiet(*parts, read(20, "x", "y"))
        self.fires("1 unexplained-lost-write", *parts, read(20))
        self.fires("1 unexplained-phantom-read", *parts, read(20, "x", "z"))

    def test_stale_volume_excuses_no_read(self) -> None:
        parts = call(Kind.ADD, "x", 1), reinstall(5), span(Kind.STALE_VOLUME, "r1", 10, 20)
        self.fires("1 unexplained-phantom-read", *parts, read(15, "x"))
        self.fires("1 unexplained-phantom-read", *parts, read(25, "x"))
        self.quiet(*parts, read(15))


class RegisterTest(CheckTest):
    swap = call(Kind.SWAP, "c", 5, value="1-a")

    def test_value_never_goes_back(self) -> None:
        self.fires("1 unexplained-stale-read", self.swap, call(Kind.READ, "d", 9, value="0"))
        self.quiet(self.swap, call(Kind.READ, "d", 5.1, value="0"))
        self.quiet(self.swap, restore(7, backup=1), call(Kind.READ, "d", 9, value="0"))

    def test_one_swap_of_a_version_wins(self) -> None:
        self.fires("1 unexplained-lost-update", self.swap, call(Kind.SWAP, "d", 5, value="1-b"))
        self.quiet(self.swap, call(Kind.SWAP, "d", 5, Outcome.UNKNOWN, value="1-b"))

    def test_failed_swap_is_never_read(self) -> None:
        seen = call(Kind.READ, "d", 9, value="1-a")
        self.fires("1 unexplained-phantom-read", call(Kind.SWAP, "c", 5, Outcome.FAILED, value="1-a"), seen)
        self.quiet(call(Kind.SWAP, "c", 5, Outcome.UNKNOWN, value="1-a"), seen)


class ServiceTest(CheckTest):
    def test_vm_is_listed_as_requested(self) -> None:
        create = call(Kind.CREATE, "vm", 1)
        self.quiet(create, statuses(5, 6, vm={}))
        self.fires("1 unexplained-lost-write", create, statuses(5, 6))
        self.fires("1 unexplained-lost-write", create, call(Kind.STOP, "vm", 2), statuses(5, 6, vm={}))
        self.quiet(create, call(Kind.DELETE, "vm", 2, Outcome.UNKNOWN), statuses(5, 6))

    def test_cluster_serves_after_healing(self) -> None:
        healed, add = span(Kind.HEALED, "", 0, 41), call(Kind.ADD, "x", 30)
        self.quiet(healed, add, read(1))
        self.fires("1 unexplained-unavailability", healed, read(1))
        self.fires("1 unexplained-unavailability", healed, add, call(Kind.READ_SET, "r2", 1, Outcome.FAILED))

    def test_bad_volume_permits_an_exit_but_no_crash(self) -> None:
        foreign = span(Kind.FOREIGN_VOLUME, "r1", 0)
        self.quiet(foreign, span(Kind.CRASH, "r1", 5, 5, code=1))
        self.fires("0 unexplained-crash", foreign, span(Kind.CRASH, "r2", 5, 5, code=1))
        self.fires("0 unexplained-crash", foreign, span(Kind.CRASH, "r1", 5, 5, code=-11))
