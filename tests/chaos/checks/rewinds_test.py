from ..history import Kind, Outcome
from .fixtures import CheckTest, call, guest, reinstall, restore, span, statuses

CHANGED = "5 unexplained-change-of-unconfirmed-guest"


class RewindTest(CheckTest):
    held = restore(9, backup=1), span(Kind.HELD, "", 10, 50)

    def test_only_a_new_cluster_reuses_an_id(self) -> None:
        guests = guest("a", 3, 5), guest("a", 20, identity="other#1")
        self.fires("3 unexplained-reused-id", *guests, restore(9, backup=1))
        self.quiet(*guests, reinstall(9))

    def test_stopped_guest_starts_only_on_request(self) -> None:
        parts = *self.held, statuses(11, 12, vm={})
        self.fires(CHANGED, *parts, guest("a", 20))
        self.fires(CHANGED, *parts, guest("a", 20), call(Kind.START, "vm", 18, Outcome.FAILED))
        self.quiet(*parts, guest("a", 20), call(Kind.START, "vm", 18))
        self.quiet(*parts, guest("a", 51))
        self.quiet(*parts, guest("a", 1, 18, ended_by="power"), guest("b", 20))

    def test_running_guest_stops_only_on_request(self) -> None:
        parts = *self.held, statuses(11, 12, vm={"desired": "STOPPED"}), call(Kind.STOP, "vm", 0)
        self.fires(CHANGED, *parts, guest("a", 5, 20, ended_by="agent"))
        self.quiet(*parts, guest("a", 5, 20, ended_by="agent"), call(Kind.STOP, "vm", 18))
        self.quiet(*parts, guest("a", 5, 20, ended_by="power"))

    def test_unheard_host_keeps_its_power(self) -> None:
        fence = span(Kind.FENCE_COMMAND, "a", 45, 45, caller="r1")
        self.fires("4 unexplained-fence-of-unconfirmed-host", *self.held, fence, span(Kind.AGENT_DOWN, "a", 8))
        self.quiet(*self.held, fence, span(Kind.AGENT_DOWN, "a", 20))
