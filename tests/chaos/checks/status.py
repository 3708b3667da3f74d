"""Guarantees 6 and 8: dead hosts are noticed and recovered, and the cluster's status is true."""
import itertools
from collections.abc import Iterator

from ..history import LEASE_S, History, Kind, Span, Status, name_of
from .problems import UNHEARD, WARNINGS, is_deferred, is_named, is_recovery_blocked
from .violation import REPLICA_LOST, REPLICA_TROUBLE, Violation, find_sustained, shares_node_name

# The loss of the replica that relays a node's heartbeats adds one lease to each of the first two.
DETECTION_S = 3 * LEASE_S
RECOVERY_S = 4 * LEASE_S
FENCE_COMMAND_S = 12  # blixard-fence probes for 5 s, and leaves the power off for 5 s
PROBLEM_S = 3 * LEASE_S
STEP_S = 300 + PROBLEM_S  # for a VM whose start, stop or migration is in progress
STALE_STATUS_S = 12  # for which readiness and failure tolerance may lag behind
DRILL_S = 15


def state_of(status: Status, host: str) -> str:
    return str(status.nodes.get(host, {}).get("state"))


def lasts(span: Span, status: Status) -> bool:
    return span.start < status.start and status.end < span.end


def is_down(history: History, status: Status, identity: str) -> bool:
    """Whether the VM should run, but no guest of it has executed since the status before."""
    vm, since = status.vms.get(name_of(identity)), status.start - LEASE_S / 2
    guests = history.find(Kind.GUEST, subject=identity, start=since, end=status.end)
    pauses = history.covering(Kind.PAUSED, subject=identity, start=since, end=status.end)
    return bool(vm and vm["identity"] == identity and vm["desired"] == "RUNNING" and len(guests) == len(pauses))


def check_detection(history: History) -> Iterator[Violation]:
    for down in history.find(*UNHEARD):
        host = down.subject
        for first, last in find_sustained(history, DETECTION_S, lambda status: (
                lasts(down, status) and state_of(status, host) == "READY"
                and not shares_node_name(history, host, status.end))):
            yield Violation(6, "unexplained-ready-dead-host", last.end,
                            f"{host} is still ready, although it has been unreachable since {down.start:.1f} s")


def measure_fence_commands(history: History, down: Span) -> float:
    """A fence waits for its own command, and for those of other hosts."""
    commands = history.find(Kind.FENCE_COMMAND, start=down.start, end=down.end)
    own = [each for each in commands if each.subject == down.subject]
    return sum(min(each.end - each.start, FENCE_COMMAND_S) for each in commands if each not in own[:-1])


def check_recovery(history: History) -> Iterator[Violation]:
    """A dead host that had guests is fenced, and then its VMs leave, unless a problem defers either."""
    for down in history.find(Kind.AGENT_DOWN):
        host = down.subject
        guests = [each for each in history.find(Kind.GUEST, start=down.start, end=down.start) if each["host"] == host]
        for guest, is_fenced in itertools.product(guests, (False, True)):
            def is_stranded(status: Status) -> bool:
                return (lasts(down, status) and (state_of(status, host) == "FENCED") == is_fenced
                        and awaits_recovery(history, status, guest))
            bound = RECOVERY_S + (0 if is_fenced else measure_fence_commands(history, down))
            for first, last in find_sustained(history, bound, is_stranded):
                yield Violation(6, "unexplained-missing-recovery", last.end,
                                f"{guest.subject} is still on {host}, which is {state_of(last, host)} and has been "
                                f"dead since {down.start:.1f} s; no problem defers its recovery",
                                (name_of(guest.subject),))


def awaits_recovery(history: History, status: Status, guest: Span) -> bool:
    name, host = name_of(guest.subject), guest["host"]
    wanted = {"identity": guest.subject, "node": host, "desired": "RUNNING", "stopped_by_drain": False}
    guests = history.find(Kind.GUEST, subject=guest.subject, start=status.start, end=status.end)
    return (wanted.items() <= status.vms.get(name, {}).items() and all(each is guest for each in guests)
            and not is_deferred(history, status, host)
            and not (state_of(status, host) == "FENCED" and is_recovery_blocked(history, status, name, host))
            and not shares_node_name(history, host, status.end))


def has_failed_maintenance(history: History, status: Status, host: str) -> bool:
    """Whether the last thing done to the host was a maintenance command that failed, and ended its rollout."""
    work = history.find(Kind.MAINTENANCE_COMMAND, Kind.DRAIN, Kind.RESUME, subject=host, end=status.end)
    return bool(work and work[-1]["code"] and "MAINTAIN" not in status.operations
                and not history.find(Kind.RESET, Kind.ROLLOUT, start=work[-1].start, end=status.end))


def is_listed(history: History, status: Status, name: str) -> bool:
    node = status.vms[name]["node"]
    return is_named(status, name) or is_named(status, node) or is_deferred(history, status, node)


def check_down_vms(history: History) -> Iterator[Violation]:
    identities = sorted({vm["identity"] for status in history.statuses for vm in status.vms.values()})
    for identity, bound in itertools.product(identities, (PROBLEM_S, STEP_S)):
        name = name_of(identity)

        def is_silently_down(status: Status) -> bool:
            vm = status.vms.get(name)
            if not vm or not is_down(history, status, identity) or is_listed(history, status, name):
                return False
            if vm["stopped_by_drain"]:
                return has_failed_maintenance(history, status, vm["node"])
            return vm["observed"] != "PENDING" and (bound == STEP_S or vm["observed"] in ("RUNNING", "FAILED"))
        for first, last in find_sustained(history, bound, is_silently_down):
            vm = last.vms[name]
            yield Violation(8, "unexplained-silent-down-vm", last.end,
                            f"{identity} has been down since before {first.start:.1f} s and is listed as "
                            f"{vm['observed']} on {vm['node']}, but no problem names it or a cause", (name,))


def check_lost_storage(history: History) -> Iterator[Violation]:
    """One paused guest may have a bad disk of its own, so this needs at least two."""
    for lost in history.find(Kind.STORAGE_LOST):
        host = lost.subject

        def is_overlooked(status: Status) -> bool:
            paused = [each for each in lost["guests"] if name_of(each) in status.problems.get("PAUSED_VM", {})
                      and history.covering(Kind.PAUSED, subject=each, start=status.start, end=status.end)]
            return (lasts(lost, status) and len(paused) > 1 and state_of(status, host) == "READY"
                    and not any(host in subjects for kind, subjects in status.problems.items() if kind not in WARNINGS)
                    and not shares_node_name(history, host, status.end))
        for _, last in find_sustained(history, PROBLEM_S, is_overlooked):
            yield Violation(8, "unexplained-ready-host-without-storage", last.end,
                            f"{host} is ready, although all of its guests have had I/O errors since {lost.start:.1f} s")


def check_readiness(history: History) -> Iterator[Violation]:
    for replica in sorted({probe.subject for probe in history.find(Kind.READ_SET)}):
        probes = history.find(Kind.READ_SET, subject=replica)
        for is_wrong, group in itertools.groupby(probes, lambda probe: bool(probe["ready"] and probe["error"])):
            run = list(group)
            start = run[0].start
            if is_wrong and (last := next((each for each in run if each.start - start >= STALE_STATUS_S), None)):
                yield Violation(8, "unexplained-readiness", last.end,
                                f"{replica} has been ready since {start:.1f} s, but no read has succeeded there: "
                                f"{last['error']}")


def check_lost_data(history: History) -> Iterator[Violation]:
    """After healing, every replica has the volume with everything that it has acknowledged."""
    for claim in history.find(Kind.LOST_DATA):
        yield Violation(8, "unexplained-lost-data", claim.start,
                        f"{claim.subject} reports lost data and does not vote, although it has its own volume")


def check_tolerance(history: History) -> Iterator[Violation]:
    for claim in history.find(Kind.TOLERANCE):
        lost = history.covering(*REPLICA_LOST, start=claim.start - STALE_STATUS_S, end=claim.end)
        if claim["failures"] and lost:
            yield Violation(8, "unexplained-tolerance", claim.end,
                            f"cluster health tolerates a failure, although {lost[0].subject} is lost")
    for drill in history.find(Kind.DRILL):
        if drill["survived"] or drill.end - drill.start < DRILL_S:
            continue
        since = drill["asked"] - STALE_STATUS_S
        troubles = [each for each in history.find(*REPLICA_TROUBLE, Kind.SETUP, start=drill["asked"], end=drill.end)
                    if drill.subject not in (each.subject, each["peer"])]
        # A full disk takes effect only when an import has used up the preallocated log.
        if any(batch.ok for batch in history.find(Kind.IMPORT, start=since, end=drill.end)):
            continue
        # A later fault is a second failure, and a write of any client shows that the cluster has survived.
        if any(each.start > since for each in troubles) or any(
                add.ok and drill.start + 1 < add.start and add.end < drill.end for add in history.find(Kind.ADD)):
            continue
        yield Violation(8, "unexplained-tolerance", drill.end, "cluster health tolerated a failure, but no write "
                        f"has succeeded for {DRILL_S} s after {drill.subject} was killed")
