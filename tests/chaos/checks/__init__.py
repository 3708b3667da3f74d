"""The checks are pure functions of a history. README.md lists their ground truth and bounds."""
from ..history import History
from . import automation, consistency, deletions, guests, rewinds, status
from .violation import Violation

# These depend only on the order of events, so they hold on a machine of any speed.
SAFETY_CHECKS = [consistency.check_set, consistency.check_register, consistency.check_vm_records,
                 guests.check_single_copy, guests.check_boots, guests.check_destruction, guests.check_releases,
                 deletions.check_edited_vms, consistency.check_crashes, rewinds.check_ids]
TIMED_CHECKS = [consistency.check_availability, automation.check_fences, automation.check_probes,
                automation.check_quorum, automation.check_stops, automation.check_hand_overs, automation.check_rollouts,
                status.check_detection, status.check_recovery, status.check_down_vms, status.check_lost_storage,
                status.check_readiness, status.check_tolerance, status.check_lost_data, rewinds.check_held_guests,
                rewinds.check_held_hosts]


def find_violations(history: History) -> list[Violation]:
    """Returns the first violation of each cause, in the order of time."""
    checks = SAFETY_CHECKS + ([] if history.stalls() else TIMED_CHECKS)
    first: dict[str, Violation] = {}
    for violation in sorted((each for check in checks for each in check(history)), key=lambda each: each.at_s):
        first.setdefault(violation.key, violation)
    return list(first.values())
