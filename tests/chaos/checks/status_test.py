from ..history import Kind, Outcome, Span
from .fixtures import CheckTest, call, guest, restore, span, statuses

SILENT = {"state": "SILENT"}


class DeadHostTest(CheckTest):
    dead = span(Kind.AGENT_DOWN, "a", 10)
    outage = dead, guest("a", 1, 10.01)

    def test_dead_host_is_noticed(self) -> None:
        self.fires("6 unexplained-ready-dead-host", self.dead, statuses(0, 40))
        self.fires("6 unexplained-ready-dead-host", self.dead, statuses(0, 40),
                   *(call(Kind.NODE_BURST, "b", at) for at in range(10, 40, 5)))
        self.quiet(self.dead, statuses(0, 25), statuses(25, 40, node=SILENT))

    def test_bound_restarts_after_an_election_or_an_outage(self) -> None:
        self.quiet(self.dead, statuses(0, 25), statuses(25, 40, term=2))
        self.quiet(self.dead, statuses(0, 22), statuses(26, 40))

    def test_vms_recover_unless_a_problem_defers_that(self) -> None:
        stranded = statuses(10, 50, node=SILENT, vm={}, SILENT_NODE=["a"])
        self.fires("6 unexplained-missing-recovery", *self.outage, stranded)
        self.fires("6 unexplained-missing-recovery", *self.outage, stranded, span(Kind.LOG_BLOCKED, "r1", 5))
        self.fires("6 unexplained-missing-recovery", *self.outage, stranded, span(Kind.LOG_BLOCKED, "r2", 5))
        self.quiet(*self.outage, stranded, guest("b", 25))

    def test_deferral_must_be_listed_and_have_a_reason(self) -> None:
        paused = statuses(10, 50, node=SILENT, vm={}, SILENT_NODE=["a"], MASS_FAILURE=[], FAILED_VM=["vm"])
        self.fires("6 unexplained-missing-recovery", *self.outage, paused)
        self.quiet(*self.outage, paused, span(Kind.AGENT_DOWN, "b", 10))
        waiting = statuses(10, 50, node=SILENT, vm={}, SILENT_NODE=["a"], FENCE_AWAITS_QUORUM=["a"])
        self.fires("6 unexplained-missing-recovery", *self.outage, waiting)
        self.quiet(*self.outage, waiting, span(Kind.REPLICA_DOWN, "r2", 5))
        self.fires("6 unexplained-missing-recovery", *self.outage, waiting, span(Kind.LOG_BLOCKED, "r2", 5))

    def test_failed_fence_defers_only_if_the_host_has_answered(self) -> None:
        failed = statuses(10, 45, node=SILENT, vm={}, SILENT_NODE=["a"], FAILED_FENCE=["a"])
        self.fires("6 unexplained-missing-recovery", *self.outage, failed,
                   span(Kind.FENCE_COMMAND, "a", 25, 26, caller="r1"))
        self.quiet(*self.outage, failed, span(Kind.FENCE_COMMAND, "a", 25, 26, caller="r1", spared=True))

    def test_recovery_waits_for_the_fence_command(self) -> None:
        command = span(Kind.FENCE_COMMAND, "a", 25, caller="r1")
        self.quiet(*self.outage, command, statuses(10, 40, node=SILENT, vm={}, SILENT_NODE=["a"]))
        self.fires("6 unexplained-missing-recovery", *self.outage, command,
                   statuses(10, 50, node=SILENT, vm={}, SILENT_NODE=["a"]))

    def test_wait_for_the_quorum_defers_no_other_fence(self) -> None:
        self.fires("6 unexplained-missing-recovery", *self.outage, span(Kind.REPLICA_DOWN, "r2", 5),
                   statuses(10, 50, node=SILENT, vm={}, SILENT_NODE=["a"], FENCE_AWAITS_QUORUM=["b"]))

    def test_refused_host_does_not_stay_ready(self) -> None:
        self.fires("6 unexplained-ready-dead-host", span(Kind.CERTIFICATE_EXPIRED, "a", 10), statuses(0, 40))

    def test_refusal_defers_only_its_own_node(self) -> None:
        bursts = {host: span(Kind.NODE_BURST, host, 10) for host in "ab"}
        refused = statuses(10, 50, node={"state": "UNHEARD"}, vm={}, UNHEARD_NODE=["a"], REFUSED_NODE=["a", "b"])
        self.quiet(*self.outage, refused, bursts["a"])
        self.fires("6 unexplained-missing-recovery", *self.outage, refused, bursts["b"])
        self.fires("6 unexplained-missing-recovery", *self.outage, refused, span(Kind.EMPTY_VOLUME, "r2", 5))
        paused = statuses(10, 50, node={"state": "UNHEARD"}, vm={}, UNHEARD_NODE=["a"], DETECTION_PAUSED=["all nodes"])
        self.fires("6 unexplained-missing-recovery", *self.outage, paused, bursts["b"])
        self.quiet(*self.outage, paused, span(Kind.EMPTY_VOLUME, "r2", 5))

    def test_blocked_recovery_excuses_only_a_vm_that_cannot_move(self) -> None:
        blocked = statuses(10, 50, node={"state": "FENCED"}, vm={}, BLOCKED_OPERATION=["7: recover a: VM other"])
        self.fires("6 unexplained-missing-recovery", *self.outage, blocked)
        self.quiet(*self.outage, blocked, call(Kind.CREATE, "vm", 0, template_name="local"))
        self.quiet(*self.outage, blocked, span(Kind.TEMPLATES_LOST, "spare", 0))

    def test_nothing_excuses_a_dead_host_that_stays_ready(self) -> None:
        self.fires("6 unexplained-ready-dead-host", self.dead, statuses(0, 40, MASS_FAILURE=[]),
                   call(Kind.NODE_BURST, "b", 11))

    def test_restored_maintenance_hides_a_dead_host(self) -> None:
        self.fires("6 unexplained-missing-recovery, 8 unexplained-silent-down-vm", *self.outage,
                   span(Kind.MAINTENANCE_COMMAND, "a", 1, 4), restore(6, backup=2),
                   statuses(10, 50, node={**SILENT, "in_maintenance": True}, vm={}))


class ProblemsTest(CheckTest):
    def test_down_vm_is_listed(self) -> None:
        self.fires("8 unexplained-silent-down-vm", statuses(0, 30, vm={}, BLOCKED_OPERATION=["7: drain b: VM other"]))
        self.fires("8 unexplained-silent-down-vm", statuses(0, 30, vm={}, EXPIRING_CERTIFICATE=["a"]))
        self.quiet(statuses(0, 30, vm={}, FAILED_VM=["vm"]))
        self.quiet(statuses(0, 30, vm={}, UNHEALTHY_NODE=["a"]))
        self.quiet(statuses(0, 30, vm={"desired": "STOPPED"}))
        self.quiet(statuses(0, 30, vm={}), guest("a", 10))

    def test_step_in_progress_gets_five_minutes(self) -> None:
        self.quiet(statuses(0, 300, vm={"observed": "STARTING"}))
        self.fires("8 unexplained-silent-down-vm", statuses(0, 330, vm={"observed": "STARTING"}))

    def test_downtime_is_planned_until_the_maintenance_fails(self) -> None:
        parked = statuses(5, 40, vm={"observed": "STOPPED", "stopped_by_drain": True})
        self.quiet(parked, span(Kind.MAINTENANCE_COMMAND, "a", 1, 2, code=0))
        self.fires("8 unexplained-silent-down-vm", parked, span(Kind.MAINTENANCE_COMMAND, "a", 1, 2, code=1))

    def test_host_without_storage_is_listed(self) -> None:
        parts = (span(Kind.STORAGE_LOST, "a", 0, guests=["x#1", "y#2"]), span(Kind.PAUSED, "x#1", 0),
                 span(Kind.PAUSED, "y#2", 0))
        self.fires("8 unexplained-ready-host-without-storage", *parts, statuses(0, 30, PAUSED_VM=["x", "y"]))
        self.quiet(*parts, statuses(0, 30, PAUSED_VM=["x", "y"], UNHEALTHY_NODE=["a"]))


def failed_reads(seconds: int, *, ready: bool) -> list[Span]:
    return [call(Kind.READ_SET, "r2", at, Outcome.FAILED, ready=ready, error="timeout") for at in range(seconds)]


class ReplicaTest(CheckTest):
    def test_ready_replica_serves(self) -> None:
        wrong = failed_reads(20, ready=True)
        self.fires("8 unexplained-readiness", *wrong)
        self.fires("8 unexplained-readiness", *wrong, span(Kind.LOG_BLOCKED, "r2", 0))
        self.fires("8 unexplained-readiness", *wrong, span(Kind.EMPTY_VOLUME, "r2", 0))
        self.fires("8 unexplained-readiness", *wrong, statuses(0, 20), span(Kind.LINK_CUT, "r2", 0, peer="r3"))
        self.fires("8 unexplained-readiness", *wrong, span(Kind.DISK_FULL, "r2", 0))
        self.fires("8 unexplained-readiness", *wrong, span(Kind.LINK_CUT, "r2", 0, peer="r1"))
        self.quiet(*wrong, call(Kind.READ_SET, "r2", 9.5, ready=True, elements=[]))
        self.quiet(*failed_reads(20, ready=False))

    def test_replica_on_its_own_volume_has_lost_nothing(self) -> None:
        empty = span(Kind.EMPTY_VOLUME, "r2", 10, 30)
        self.quiet(empty)
        self.fires("8 unexplained-lost-data", empty, span(Kind.LOST_DATA, "r2", 90, 90))
        self.fires("8 unexplained-lost-data", empty, span(Kind.LOST_DATA, "r3", 90, 90))

    def test_tolerance_does_not_count_a_lost_voter(self) -> None:
        claim = span(Kind.TOLERANCE, "", 30, 31, failures=1)
        self.fires("8 unexplained-tolerance", claim, span(Kind.REPLICA_DOWN, "r2", 10))
        self.quiet(claim, span(Kind.REPLICA_DOWN, "r2", 29))

    def test_tolerated_failure_is_survived(self) -> None:
        drill = span(Kind.DRILL, "r1", 31, 47, asked=30)
        self.fires("8 unexplained-tolerance", drill, span(Kind.DISK_FULL, "r2", 10, 30.5))
        self.fires("8 unexplained-tolerance", drill, span(Kind.DISK_FULL, "r2", 10))
        self.fires("8 unexplained-tolerance", drill, span(Kind.LINK_CUT, "r2", 10, peer="r3"))
        self.fires("8 unexplained-tolerance", drill, span(Kind.LOG_BLOCKED, "r2", 10))
        self.quiet(drill, span(Kind.REPLICA_DOWN, "r2", 32))
        self.quiet(drill, span(Kind.DISK_FULL, "r2", 10), call(Kind.IMPORT, "", 29))
        self.quiet(drill, call(Kind.ADD, "x", 40))
