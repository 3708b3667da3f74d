"""Which listed problems excuse a VM that is down. A wider cause counts only if the ground truth makes it plausible."""
import re

from ..history import LEASE_S, History, Kind, Status
from .violation import REPLICA_TROUBLE

LINGER_S = 5 * LEASE_S  # for which a problem may outlast its cause
UNHEARD = (Kind.AGENT_DOWN, Kind.ISOLATED, Kind.CERTIFICATE_EXPIRED, Kind.CREDENTIALS_LOST)
HOST_TROUBLE = (*UNHEARD, Kind.STORAGE_LOST, Kind.TEMPLATES_LOST, Kind.HYPERVISOR_BROKEN, Kind.COPIED)
# These also name what is running well.
WARNINGS = ("EXPIRING_CERTIFICATE", "UNABSORBED_LOSS", "MISPLACED_VM", "CONTESTED_NODE", "OVERLOADED_NODE",
            "UNRECOVERABLE_VM", "UNUSABLE_TEMPLATE")


def is_named(status: Status, name: str, *kinds: str) -> bool:
    """Whether a problem of these kinds, or of any but the warnings, has the name as subject or in its message."""
    return any(name in (subject, *re.findall(r"[\w-]+", message))
               for kind, subjects in status.problems.items() if (kind in kinds if kinds else kind not in WARNINGS)
               for subject, message in subjects.items())


def is_deferred(history: History, status: Status, host: str) -> bool:
    """Whether automation says that it waits, and has a reason to."""
    problems, start, end = status.problems, status.start - LINGER_S, status.end
    if "UNREPORTED_NODE" in problems and history.find(Kind.RESET, subject="restore", end=end):
        return True
    if host in problems.get("UNCONFIRMED_NODE", {}) and history.find(Kind.HELD, end=end):
        return True
    if host in problems.get("REFUSED_NODE", {}) and history.find(Kind.NODE_BURST, Kind.CERTIFICATE_EXPIRED,
                                                                 subject=host, start=start, end=end):
        return True
    if host in problems.get("FAILED_FENCE", {}) and any(
            each["spared"] for each in history.find(Kind.FENCE_COMMAND, subject=host, start=start, end=end)):
        return True
    has_own_trouble = history.find(*REPLICA_TROUBLE, start=start, end=end)
    if "MASS_FAILURE" in problems:
        unheard = {each.subject for each in history.find(*UNHEARD, Kind.NODE_BURST, start=start, end=end)}
        if has_own_trouble or len(unheard) > 1:
            return True
    if host in problems.get("FENCE_AWAITS_QUORUM", {}):
        # The replica of a host that was handed over may be lost at any moment.
        if has_own_trouble or any(node.get("in_maintenance") for node in status.nodes.values()):
            return True
    return bool(has_own_trouble and "DETECTION_PAUSED" in problems)


def has_spare_host(history: History, status: Status) -> bool:
    """Whether a healthy host certainly fits any VM."""
    return any(node["state"] == "READY" and not node["cordoned"] and not is_named(status, host)
               and sum(vm["node"] == host for vm in status.vms.values()) <= 1
               and not history.find(*HOST_TROUBLE, subject=host, start=status.start - LINGER_S, end=status.end)
               and not history.find(Kind.RESERVE, subject=host, end=status.end)
               for host, node in status.nodes.items())


def is_recovery_blocked(history: History, status: Status, name: str, host: str) -> bool:
    """A blocked recovery names only one of its VMs, so the ground truth has to say whether this one could move."""
    is_local = any(create["template_name"] == "local" for create in history.find(Kind.CREATE, subject=name))
    may_run_elsewhere = history.find(Kind.RESET, Kind.COPIED, end=status.end)
    return is_named(status, host, "BLOCKED_OPERATION") and bool(
        is_local or may_run_elsewhere or not has_spare_host(history, status))
