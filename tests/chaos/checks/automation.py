"""Guarantees 4 and 5: automation fences no healthy host, costs no quorum and stops no VM without consent."""
import math
from collections.abc import Iterator

from ..history import FOREVER, LEASE_S, History, Kind, Outcome, Span, answers, name_of
from .guests import accepts_two_copies
from .problems import UNHEARD
from .violation import REPLICA_LOST, REPLICA_TROUBLE, Violation, shares_node_name

HEALTHY_S = 2 * LEASE_S  # a fence is due only after this much silence
JOIN_S = 8  # from the start of an agent to its first heartbeat
IN_FLIGHT_S = 10  # for which a guest may still start after its stop was decided
RECONNECT_S = 15  # for TCP's backoff after a partition
NOTICE_S = 5  # for the leader to notice a lost voter, or to act on a decision


def was_healthy(history: History, host: str, since: float, until: float) -> bool:
    """Whether its agent was running, trusted and connected to the network throughout."""
    return not (history.find(Kind.AGENT_DOWN, Kind.CRASH, Kind.CREDENTIALS_LOST, subject=host, start=since, end=until)
                or history.find(Kind.ISOLATED, subject=host, start=since - RECONNECT_S, end=until)
                or len(history.find(Kind.AGENT_RESTART, subject=host, start=since, end=until)) > 1)


def was_heard_recently(history: History, host: str, at: float) -> bool:
    """Whether healthy replicas must have had or refused a heartbeat within the last two leases."""
    since = at - 2 * HEALTHY_S
    return (not history.find(*REPLICA_TROUBLE, start=since, end=at)
            and not history.find(Kind.AGENT_RESTART, subject=host, start=since, end=at)
            and any(was_healthy(history, host, at - ago - JOIN_S, at - ago) for ago in range(2, 8)))


def was_in_maintenance(history: History, host: str, at: float) -> bool:
    return any(not history.find(Kind.RESET, start=command.start - NOTICE_S, end=at)
               for command in history.covering(Kind.MAINTENANCE_COMMAND, subject=host, start=at - NOTICE_S, end=at))


def was_drained(history: History, host: str, at: float) -> bool:
    return any(not history.find(Kind.RESET, start=drained.start, end=at)
               and all(status.nodes.get(host, {}).get("cordoned") for status in history.statuses
                       if drained.start < status.start < at)
               for drained in history.covering(Kind.DRAINED, subject=host, start=at - NOTICE_S, end=at))


def check_fences(history: History) -> Iterator[Violation]:
    for fence in history.find(Kind.FENCE_COMMAND):
        host, at = fence.subject, fence.start
        # No program can prevent a pause between its decision and its action.
        if history.find(Kind.FROZEN, subject=fence["caller"], start=at - 2, end=at):
            continue
        if shares_node_name(history, host, at):
            continue
        if was_healthy(history, host, at - HEALTHY_S, at):
            cause, fact = "unexplained-fence", "whose agent was running and connected"
        elif was_heard_recently(history, host, at):
            cause, fact = "unexplained-early-fence", "which had not been silent for two leases"
        elif was_drained(history, host, at):
            cause, fact = "unexplained-fence-of-drained-host", "which was off after a successful drain"
        elif was_in_maintenance(history, host, at):
            cause, fact = "unexplained-fence-in-maintenance", "whose maintenance command was running"
        else:
            continue
        yield Violation(4, cause, at, f"{fence['caller']} fenced {host}, {fact}")


def find_probing_command(history: History, power_off: Span) -> list[Span]:
    """The run of blixard-fence that has cut the power, if any."""
    commands = history.find(Kind.FENCE_COMMAND, subject=power_off.subject, end=power_off.start)
    return [each for each in commands[-1:] if each["probes"] and power_off["by"] == "fence"]


def check_probes(history: History) -> Iterator[Violation]:
    for off in history.find(Kind.POWER_OFF):
        for command in find_probing_command(history, off):
            if answers(history, off.subject, command.start, math.nextafter(off.start, 0)):
                yield Violation(4, "unexplained-fence-of-answering-host", off.start,
                                f"blixard-fence powered off {off.subject}, which answered")


def find_early_return(history: History, power_off: Span) -> list[Span]:
    """The maintenance commands that had already returned when they caused this reboot."""
    commands = history.find(Kind.MAINTENANCE_COMMAND, subject=power_off.subject, start=power_off.start - 15,
                            end=power_off.start)
    return [each for each in commands if each["patch"] == "return_early" and power_off["by"] == "maintenance"]


def find_lost_voters(history: History, start: float, end: float) -> set[str]:
    """The replicas that certainly could not acknowledge an entry throughout."""
    lost = {each.subject for each in history.covering(*REPLICA_LOST, start=start, end=end)}
    lost |= {each.subject for each in history.covering(Kind.FROZEN, start=start, end=end)
             if not history.find(Kind.REPLICA_DOWN, Kind.CRASH, subject=each.subject, start=each.start, end=end)}
    cuts = {(each.subject, each["peer"]) for each in history.covering(Kind.LINK_CUT, start=start, end=end)}
    lost |= {replica for replica, _ in cuts if sum(client == replica for client, _ in cuts) == 2}
    for full in history.covering(Kind.DISK_FULL, start=start, end=end):  # it may have preallocated space left
        probes = history.find(Kind.READ_SET, subject=full.subject, start=start - NOTICE_S, end=end)
        if probes and not any(probe.ok for probe in probes):
            lost.add(full.subject)
    return lost


def check_quorum(history: History) -> Iterator[Violation]:
    """Automation has powered off a working voter, while exactly one other had been lost for a while."""
    for off in history.find(Kind.POWER_OFF):
        if off["by"] not in ("fence", "maintenance") or not off["replica"]:
            continue
        commands = find_early_return(history, off) + find_probing_command(history, off)
        decided = min(each.start for each in [off, *commands])
        since = decided - NOTICE_S
        lost = find_lost_voters(history, since, off.start)
        troubled = {each.subject for each in history.find(*REPLICA_TROUBLE, start=since, end=off.start)
                    if each["peer"] not in lost}
        if len(lost) == 1 and troubled == lost and off["replica"] not in lost:
            yield Violation(5, "unexplained-quorum-loss", off.start, f"the {off['by']} command powered off "
                            f"{off.subject} with {off['replica']}, while {lost.pop()} was lost")


def find_end_of_consent(history: History, request: Span, guest: Span) -> float:
    """The request permits the stop of guests that have started until then."""
    if not request.ok or request.kind == Kind.DELETE or history.find(Kind.RESET, start=request.start, end=guest.end):
        return FOREVER
    if request.kind == Kind.RESTART:
        return request.end
    if request.kind == Kind.STOP:
        starts = history.find(Kind.START, subject=request.subject, start=request.end)
        return next((each.end for each in starts if each.ok), FOREVER)
    return next((status.end for status in history.statuses
                 if status.start > request.end and not status.nodes.get(guest["host"], {}).get("cordoned")
                 and (request.kind == Kind.DRAIN or "MAINTAIN" not in status.operations)), FOREVER)


def is_stop_agreed(history: History, guest: Span) -> bool:
    name = name_of(guest.subject)
    is_evictable = any(create["eviction"] for create in history.find(Kind.CREATE, subject=name))
    requests = history.find(Kind.STOP, Kind.RESTART, Kind.DELETE, subject=name, end=guest.end)
    requests += [drain for drain in history.find(Kind.DRAIN, Kind.ROLLOUT, end=guest.end)
                 if guest["host"] in (drain["hosts"] or [drain.subject]) and (drain["fallback"] or is_evictable)]
    for request in requests:
        end = find_end_of_consent(history, request, guest) + IN_FLIGHT_S
        # An agent that is cut off carries the stop out later.
        may_be_late = guest.start < end and (
            history.find(*UNHEARD, subject=guest["host"], start=request.start - RECONNECT_S, end=end)
            or history.find(*REPLICA_TROUBLE, start=request.start, end=end))
        if request["outcome"] != Outcome.FAILED and (guest.end < end + NOTICE_S or may_be_late):
            return True
    return False


def check_stops(history: History) -> Iterator[Violation]:
    for guest in history.find(Kind.GUEST):
        if guest["ended_by"] != "agent" or is_stop_agreed(history, guest):
            continue
        is_second_copy = len(history.find(Kind.GUEST, subject=guest.subject, start=guest.start, end=guest.end)) > 1
        if not (is_second_copy or accepts_two_copies(history, guest.subject)
                or shares_node_name(history, guest["host"], guest.end)):
            yield Violation(5, "unexplained-stop", guest.end, f"the agent of {guest['host']} stopped {guest.subject}, "
                            "which no user had agreed to", (name_of(guest.subject),))


def check_hand_overs(history: History) -> Iterator[Violation]:
    """A host has no guests when the maintenance command reboots it, or when its drain has succeeded."""
    for off in history.find(Kind.POWER_OFF):
        guests = [each for each in off["guests"] or [] if not accepts_two_copies(history, each)]
        if off["by"] not in ("maintenance", "drain") or not guests or shares_node_name(history, off.subject, off.start):
            continue
        early = find_early_return(history, off)
        # Another reboot, a confirmation or a restore may rightly have ended the maintenance.
        if early and (history.find(Kind.RESET, Kind.RESUME, start=early[0].start, end=off.start)
                      or history.find(Kind.AGENT_DOWN, Kind.AGENT_RESTART, subject=off.subject, start=early[0].start,
                                      end=off.start)):
            continue
        yield Violation(5, "unexplained-guests-after-drain", off.start,
                        f"the {off['by']} of {off.subject} killed {', '.join(guests)}", tuple(map(name_of, guests)))


def check_rollouts(history: History) -> Iterator[Violation]:
    """A serial rollout does not patch another host after one has returned without the templates of its VMs."""
    commands = history.find(Kind.MAINTENANCE_COMMAND)
    for harmful, following in zip(commands, commands[1:]):
        rollouts = history.find(Kind.ROLLOUT, end=following.start)
        if harmful["patch"] != "damage" or not rollouts:
            continue
        rollout, host = rollouts[-1], harmful.subject
        if not rollout.ok or rollout["parallel"] > 1 or rollout.start > harmful.start:
            continue
        had_guests = any(guest["host"] == host and guest["ended_by"] == "migration" and guest.end < harmful.start
                         and not history.find(Kind.MIGRATE, Kind.DELETE, subject=name_of(guest.subject),
                                              end=following.start)
                         for guest in history.find(Kind.GUEST, start=rollout.end))
        if (had_guests and history.covering(Kind.TEMPLATES_LOST, subject=host, start=harmful.end, end=following.start)
                and not history.find(Kind.RESUME, Kind.COPIED, start=harmful.start, end=following.start)):
            yield Violation(5, "unexplained-spread-of-bad-patch", following.start,
                            f"{following.subject} was patched after {host} had returned without its templates")
