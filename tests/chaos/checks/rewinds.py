"""A rewind reuses no VM ID, and after a held restore nothing that differs changes until an operator acts."""
from collections.abc import Iterator

from ..history import NEIGHBOUR, History, Kind, Outcome, Span, name_of
from .violation import Violation, shares_node_name

IN_FLIGHT_S = 5  # for which an agent may still carry out an order of the lost history
JOIN_S = 0.5  # no host has joined and reported twice so soon after the replicas were started
REQUESTS = (Kind.CREATE, Kind.START, Kind.STOP, Kind.RESTART, Kind.DELETE)


def check_ids(history: History) -> Iterator[Violation]:
    owners: dict[str, Span] = {}
    for guest in history.find(Kind.GUEST):
        if guest.subject.startswith(NEIGHBOUR):
            continue
        vm_id = guest.subject.partition("#")[2]
        earlier, owners[vm_id] = owners.get(vm_id, guest), guest
        resets = {each.subject for each in history.find(Kind.RESET, start=earlier.start, end=guest.start)}
        if earlier.subject != guest.subject and resets and "reinstall" not in resets:
            yield Violation(3, "unexplained-reused-id", guest.start, f"{guest.subject} has the ID of {earlier.subject}",
                            (name_of(guest.subject), name_of(earlier.subject)))


def find_first_change(history: History, held: Span, identity: str, should_run: bool) -> float | None:
    """When an agent has first started, stopped or moved a guest that differed from its record."""
    settled = held.start + IN_FLIGHT_S
    guests = history.find(Kind.GUEST, subject=identity, start=held.start, end=held.end)
    if should_run:
        changes = [guest.start for guest in guests[:1]]
    else:
        changes = [guest.end for guest in guests if guest.start < held.start and guest["ended_by"] != "power"]
    return next((at for at in changes if settled < at < held.end), None)


def check_held_guests(history: History) -> Iterator[Violation]:
    for held in history.find(Kind.HELD):
        first = next((status for status in history.statuses if held.start < status.start < held.end), None)
        for name, vm in first.vms.items() if first else ():
            # An uncordon changes the first kind, and the history lacks the creations of the second.
            if vm["stopped_by_drain"] or not name.startswith("vm"):
                continue
            at = find_first_change(history, held, vm["identity"], vm["desired"] == "RUNNING")
            if at and all(each["outcome"] == Outcome.FAILED or (each.ok and each.end < held.start)
                          for each in history.find(*REQUESTS, subject=name, start=held.start - IN_FLIGHT_S, end=at)):
                yield Violation(5, "unexplained-change-of-unconfirmed-guest", at,
                                f"the guest of {vm['identity']} differed from the backup, and was changed without a "
                                "request", (name,))


def check_held_hosts(history: History) -> Iterator[Violation]:
    for held in history.find(Kind.HELD):
        for fence in history.find(Kind.FENCE_COMMAND, start=held.start, end=held.end):
            host, at = fence.subject, fence.start
            unheard = history.covering(Kind.AGENT_DOWN, Kind.ISOLATED, subject=host, start=held.start + JOIN_S, end=at)
            if at > held.start and unheard and not shares_node_name(history, host, at):
                yield Violation(4, "unexplained-fence-of-unconfirmed-host", at,
                                f"{host} was fenced, although it has not been heard since the held restore")
