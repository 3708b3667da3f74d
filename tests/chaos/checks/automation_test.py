from ..history import Kind
from .fixtures import CheckTest, call, guest, restore, span, statuses


class FenceTest(CheckTest):
    fence = span(Kind.FENCE_COMMAND, "a", 50, 50, caller="r1")

    def test_only_a_host_in_trouble_is_fenced(self) -> None:
        self.fires("4 unexplained-fence", self.fence)
        self.fires("4 unexplained-fence", self.fence, span(Kind.AGENT_DOWN, "a", 1, 20), span(Kind.AGENT_DOWN, "b", 1))
        self.quiet(self.fence, span(Kind.AGENT_DOWN, "a", 38, 49))
        self.quiet(self.fence, span(Kind.ISOLATED, "a", 20, 35))

    def test_blixard_fence_spares_a_host_that_answers(self) -> None:
        command = span(Kind.FENCE_COMMAND, "a", 50, 61, caller="r1", probes=True)
        off = span(Kind.POWER_OFF, "a", 55, by="fence")
        for silence in Kind.AGENT_DOWN, Kind.CREDENTIALS_LOST, Kind.ISOLATED:
            self.fires("4 unexplained-fence-of-answering-host", command, off, span(silence, "a", 30))
            self.quiet(command, span(silence, "a", 30))
            self.quiet(self.fence, off, span(silence, "a", 30))
        self.quiet(command, off, span(Kind.AGENT_DOWN, "a", 30), span(Kind.HUNG, "a", 30))
        self.quiet(command, off, span(Kind.ISOLATED, "a", 30, fully=True))

    def test_fence_waits_for_two_leases_of_silence(self) -> None:
        self.fires("4 unexplained-early-fence", self.fence, span(Kind.AGENT_DOWN, "a", 49))
        self.fires("4 unexplained-early-fence", self.fence, span(Kind.AGENT_DOWN, "a", 38.5, 39))
        self.quiet(self.fence, span(Kind.AGENT_DOWN, "a", 40))

    def test_host_in_maintenance_is_not_fenced(self) -> None:
        parts = self.fence, span(Kind.MAINTENANCE_COMMAND, "a", 30), span(Kind.AGENT_DOWN, "a", 30)
        self.fires("4 unexplained-fence-in-maintenance", *parts)
        self.quiet(*parts, restore(33, backup=1))

    def test_trouble_of_the_cluster_is_no_excuse(self) -> None:
        for trouble in (span(Kind.CERTIFICATE_EXPIRED, "a", 38), span(Kind.EMPTY_VOLUME, "r2", 30),
                        span(Kind.LOG_BLOCKED, "r1", 10, 49.9), span(Kind.LOG_BLOCKED, "r2", 30)):
            self.fires("4 unexplained-fence", self.fence, trouble)

    def test_drained_host_may_stay_off(self) -> None:
        parts = self.fence, span(Kind.DRAINED, "a", 38), span(Kind.AGENT_DOWN, "a", 38)
        self.fires("4 unexplained-fence-of-drained-host", *parts)
        self.quiet(*parts, restore(39, backup=1))

    def test_fence_spares_the_quorum(self) -> None:
        off = span(Kind.POWER_OFF, "a", 50, by="fence", replica="r1")
        lost = span(Kind.REPLICA_DOWN, "r2", 30)
        self.fires("5 unexplained-quorum-loss", off, lost, span(Kind.REPLICA_DOWN, "r1", 50.001))
        self.fires("5 unexplained-quorum-loss", off, span(Kind.FROZEN, "r2", 30))
        self.quiet(off, span(Kind.FROZEN, "r2", 30), span(Kind.REPLICA_DOWN, "r2", 35, 36))
        self.quiet(off)
        self.quiet(off, span(Kind.REPLICA_DOWN, "r2", 49))
        self.quiet(off, span(Kind.EMPTY_VOLUME, "r1", 30))
        self.quiet(span(Kind.POWER_OFF, "a", 50, by="fault", replica="r1"), lost)


class MaintenanceTest(CheckTest):
    def test_stop_needs_consent(self) -> None:
        stopped = guest("a", 30, 50, ended_by="agent")
        self.fires("5 unexplained-stop", stopped)
        self.fires("5 unexplained-stop", stopped, call(Kind.DRAIN, "a", 45, fallback=0))
        self.fires("5 unexplained-stop", stopped, call(Kind.STOP, "vm", 1), call(Kind.START, "vm", 25))
        self.fires("5 unexplained-stop", stopped, call(Kind.RESTART, "vm", 29))
        self.fires("5 unexplained-stop", stopped, call(Kind.DRAIN, "a", 5, fallback=2), statuses(20, 21))
        self.quiet(stopped, call(Kind.RESTART, "vm", 32), span(Kind.AGENT_DOWN, "a", 31, 49))
        self.quiet(stopped, call(Kind.STOP, "vm", 45))
        self.quiet(stopped, call(Kind.ROLLOUT, "", 45, hosts=["a"], fallback=2))

    def test_host_is_empty_when_it_reboots(self) -> None:
        off = span(Kind.POWER_OFF, "a", 50, by="maintenance", guests=["vm#1"])
        early = span(Kind.MAINTENANCE_COMMAND, "a", 42, 42, patch="return_early")
        self.fires("5 unexplained-guests-after-drain", off)
        self.fires("5 unexplained-guests-after-drain", off, early, guest("a", 45, 50.1))
        self.fires("5 unexplained-guests-after-drain", off, early, guest("a", 1, 50.1))
        self.quiet(off, early, span(Kind.AGENT_DOWN, "a", 43, 44))
        self.quiet(span(Kind.POWER_OFF, "a", 50, by="maintenance", guests=[]), early)

    def test_rollout_stops_after_a_bad_patch(self) -> None:
        parts = (call(Kind.ROLLOUT, "", 5, hosts=["a", "b"], parallel=1), guest("a", 1, 8, ended_by="migration"),
                 span(Kind.MAINTENANCE_COMMAND, "a", 10, 12, patch="damage"), span(Kind.MAINTENANCE_COMMAND, "b", 20))
        self.fires("5 unexplained-spread-of-bad-patch", *parts, span(Kind.TEMPLATES_LOST, "a", 10))
        self.quiet(*parts, span(Kind.TEMPLATES_LOST, "a", 10, 15))
        self.quiet(*parts, span(Kind.TEMPLATES_LOST, "a", 10), call(Kind.RESUME, "a", 15))
