"""Guarantees 4 and 5: automation fences no healthy host, costs no quorum and stops no VM without consent."""
from collections.abc import Iterator

from ..history import LEASE_S, History, Kind, Outcome, Span, name_of
from .guests import accepts_two_copies
from .violation import REPLICA_LOST, REPLICA_TROUBLE, Violation, shares_node_name

HEALTHY_S = 2 * LEASE_S  # a fence is due only after this much silence
RECONNECT_S = 15  # for TCP's backoff after a partition
NOTICE_S = 5  # for the leader to notice a lost voter, or to act on a decision


def was_healthy(history: History, host: str, at: float) -> bool:
    """Whether its agent has been running and connected to the network for as long as a fence needs."""
    since = at - HEALTHY_S
    return not (history.find(Kind.AGENT_DOWN, Kind.CRASH, subject=host, start=since, end=at)
                or history.find(Kind.ISOLATED, subject=host, start=since - RECONNECT_S, end=at)
                or len(history.find(Kind.AGENT_RESTART, subject=host, start=since, end=at)) > 1
                or shares_node_name(history, host, at))


def explain_fence(history: History, fence: Span) -> str:
    since, at = fence.start - HEALTHY_S, fence.start
    if history.find(Kind.CERTIFICATE_EXPIRED, subject=fence.subject, start=since, end=at):
        return "expired-certificate-fenced"
    if any(abs(at - each.end) < 2 for each in history.find(Kind.LOG_BLOCKED, subject=fence["caller"])):
        return "stale-fence-after-blocked-log"
    if history.covering(Kind.EMPTY_VOLUME, start=since + NOTICE_S, end=at - NOTICE_S):
        return "agent-stuck-on-empty-replica"
    return "unexplained-fence"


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
        if was_healthy(history, host, at):
            yield Violation(4, explain_fence(history, fence), at,
                            f"{fence['caller']} fenced {host}, whose agent was running and connected")
        elif was_drained(history, host, at) and not shares_node_name(history, host, at):
            yield Violation(4, explain_drained_fence(history, host, at), at,
                            f"{fence['caller']} fenced {host}, which was off after a successful drain")


def explain_drained_fence(history: History, host: str, at: float) -> str:
    if any(each["outcome"] != Outcome.FAILED for each in history.find(Kind.RESERVE, subject=host, end=at)):
        return "drained-host-with-reservation-fenced"
    return "unexplained-fence-of-drained-host"


def find_early_return(history: History, power_off: Span) -> list[Span]:
    """The maintenance commands that had already returned when they caused this reboot."""
    commands = history.find(Kind.MAINTENANCE_COMMAND, subject=power_off.subject, start=power_off.start - 15,
                            end=power_off.start)
    return [each for each in commands if each["patch"] == "return_early" and power_off["by"] == "maintenance"]


def check_quorum(history: History) -> Iterator[Violation]:
    """Automation has powered off a working voter, while exactly one other had been lost for a while."""
    for off in history.find(Kind.POWER_OFF):
        if off["by"] not in ("fence", "maintenance") or not off["replica"]:
            continue
        decided = min(each.start for each in [off, *find_early_return(history, off)])
        since = decided - NOTICE_S
        lost = {each.subject for each in history.covering(*REPLICA_LOST, start=since, end=off.start)}
        troubled = {each.subject for each in history.find(*REPLICA_TROUBLE, start=since, end=off.start)}
        if len(lost) == 1 and troubled == lost and off["replica"] not in lost:
            cause = "fence-ignores-quorum" if off["by"] == "fence" else "unexplained-quorum-loss"
            yield Violation(5, cause, off.start, f"the {off['by']} command powered off {off.subject} with "
                            f"{off['replica']}, while {lost.pop()} was lost")


def is_stop_agreed(history: History, guest: Span) -> bool:
    name, host, at = name_of(guest.subject), guest["host"], guest.end
    starts = [each.start for each in history.find(Kind.START, subject=name) if each.ok and each.end < guest.start]
    # A start before this boot has superseded the acknowledged requests before it, unless a restore has undone it.
    superseded = max(starts) if starts and not history.find(Kind.RESET, end=at) else 0
    if any(each["outcome"] != Outcome.FAILED and not (each.ok and each.end < superseded - 2 * NOTICE_S)
           for each in history.find(Kind.STOP, Kind.RESTART, Kind.DELETE, subject=name, end=at)):
        return True
    is_evictable = any(create["eviction"] for create in history.find(Kind.CREATE, subject=name))
    return any(host in (drain["hosts"] or [drain.subject]) and (drain["fallback"] or is_evictable)
               for drain in history.find(Kind.DRAIN, Kind.ROLLOUT, end=at))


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
        yield Violation(5, "host-refilled-before-reboot" if early else "unexplained-guests-after-drain", off.start,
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
            yield Violation(5, "rollout-continues-after-bad-patch", following.start,
                            f"{following.subject} was patched after {host} had returned without its templates")
