"""The record of one run: ground truth, the clients' operations, and the status that the cluster reported."""
import contextlib
import dataclasses
import enum
import time
from collections.abc import Iterator
from typing import Any

LEASE_S = 6  # an agent needs up to 5 s to leave a frozen replica, whatever the lease
FOREVER = 1e9  # the end of a span that is still open
NEIGHBOUR = "neighbour"  # starts the names of a second cluster's hosts and VMs


class Kind(enum.StrEnum):
    """The kinds of span. Each comment lists the keys of the span's detail."""

    FAULT = enum.auto()  # only for the timeline
    STALL = enum.auto()  # of the machine that runs the harness
    CRASH = enum.auto()  # code, output (its last lines): a program exited by itself
    SETUP = enum.auto()  # the cluster does not have its settings yet
    RESET = enum.auto()  # backup_start, backup_end: a restore or forced quorum; negative: a new cluster
    HELD = enum.auto()  # from a held restore until the operator acts
    HEALED = enum.auto()  # all faults have ended

    # The subject is a replica.
    REPLICA_DOWN = enum.auto()
    FROZEN = enum.auto()
    LINK_CUT = enum.auto()  # peer: the replica cannot connect to that one
    EMPTY_VOLUME = enum.auto()
    FOREIGN_VOLUME = enum.auto()
    STALE_VOLUME = enum.auto()  # it runs on its volume from before the cluster was reinstalled
    DISK_FULL = enum.auto()
    LOG_BLOCKED = enum.auto()
    NEIGHBOUR_DOWN = enum.auto()  # the replica of a second cluster

    # The subject is a host.
    POWER_OFF = enum.auto()  # by, guests, replica
    AGENT_DOWN = enum.auto()  # also while the power is off
    AGENT_RESTART = enum.auto()
    HUNG = enum.auto()  # no program answers, but the guests run on
    ISOLATED = enum.auto()  # fully: also from the probes of blixard-fence
    STORAGE_LOST = enum.auto()  # guests
    TEMPLATES_LOST = enum.auto()
    HYPERVISOR_BROKEN = enum.auto()
    CERTIFICATE_EXPIRED = enum.auto()
    CREDENTIALS_LOST = enum.auto()  # its agent's certificate is from an unknown CA
    NODE_BURST = enum.auto()  # a client with its certificate exceeded the rate limit
    COPIED = enum.auto()  # copy: that host has the same node name
    FENCE_COMMAND = enum.auto()  # caller, probes (it is blixard-fence), spared (the host has greeted it)
    MAINTENANCE_COMMAND = enum.auto()  # caller, patch, code

    # The subject is a VM's identity, NAME#ID.
    GUEST = enum.auto()  # host, disk, found (the owner of the data on the disk at boot), ended_by
    PAUSED = enum.auto()
    DISK = enum.auto()  # path, in_use (when it vanished): the file holds this VM's data
    RELEASE_PROGRAM = enum.auto()  # host: the template's program has succeeded there

    # Client operations, from invocation to completion. All have an outcome.
    ADD = enum.auto()  # the subject is an element of the set
    READ_SET = enum.auto()  # elements, ready; the subject is a replica
    READ = enum.auto()  # value of the register
    SWAP = enum.auto()  # value
    CREATE = enum.auto()  # the VM's options; the subject of this and the next five is a VM's name
    START = enum.auto()
    STOP = enum.auto()
    RESTART = enum.auto()
    MIGRATE = enum.auto()
    DELETE = enum.auto()  # vm_id, if the user has seen one; prompt
    EDIT = enum.auto()  # edit: a change to the VM with this name, after which a prune must leave it alone
    IMPORT = enum.auto()  # of a batch of VMs without guests
    RESERVE = enum.auto()  # the subject is a host
    DRAIN = enum.auto()  # fallback; the subject is a host
    ROLLOUT = enum.auto()  # hosts, fallback, parallel
    RESUME = enum.auto()

    # Other things that clients were told.
    BATCHED = enum.auto()  # calls: the replica has forwarded so many more in batches
    DRAINED = enum.auto()  # from the success of a drain until the operator uncordons the host
    RELEASED = enum.auto()  # the deletion of the VM with this name has released its disks
    LOST_DATA = enum.auto()  # the replica says so after healing
    TOLERANCE = enum.auto()  # failures
    DRILL = enum.auto()  # asked, survived: the replica was killed after the cluster had claimed to tolerate that


class Outcome(enum.StrEnum):
    OK = enum.auto()
    FAILED = enum.auto()  # it had no effect
    UNKNOWN = enum.auto()  # it may take effect at any later time


@dataclasses.dataclass
class Span:
    """Something that was true from `start` to `end`, in seconds since the run began."""

    kind: Kind
    subject: str
    start: float
    end: float = FOREVER
    detail: dict[str, Any] = dataclasses.field(default_factory=dict)

    def __getitem__(self, key: str) -> Any:
        return self.detail.get(key)

    @property
    def ok(self) -> bool:
        return bool(self["outcome"] == Outcome.OK)


@dataclasses.dataclass
class Status:
    """The cluster's linearizable view of itself, read just after it has acknowledged a write."""

    start: float
    end: float
    term: int
    leader: str
    nodes: dict[str, dict[str, Any]]  # by name, if an agent has joined: state, cordoned, in_maintenance
    vms: dict[str, dict[str, Any]]  # by name: identity, tenant, node, desired, observed, stopped_by_drain
    problems: dict[str, dict[str, str]]  # by kind, the message for each subject
    operations: list[str]  # the kinds of the unfinished ones


class History:
    """Any thread may record. Queries other than `find` are meant for a finished run."""

    def __init__(self) -> None:
        self.spans: dict[Kind, list[Span]] = {kind: [] for kind in Kind}
        self.statuses: list[Status] = []
        self._origin = time.monotonic()

    def now(self) -> float:
        return time.monotonic() - self._origin

    def add(self, span: Span) -> Span:
        self.spans[span.kind].append(span)
        return span

    def begin(self, kind: Kind, subject: str = "", **detail: Any) -> Span:
        return self.add(Span(kind, subject, self.now(), detail=detail))

    def end(self, span: Span, **detail: Any) -> None:
        span.detail.update(detail)
        span.end = self.now()

    def event(self, kind: Kind, subject: str = "", **detail: Any) -> None:
        now = self.now()
        self.add(Span(kind, subject, now, now, detail))

    @contextlib.contextmanager
    def during(self, kind: Kind, subject: str = "", **detail: Any) -> Iterator[Span]:
        span = self.begin(kind, subject, **detail)
        try:
            yield span
        finally:
            self.end(span)

    def find(self, *kinds: Kind, subject: str | None = None, start: float = -FOREVER,
             end: float = FOREVER) -> list[Span]:
        """Returns the spans that overlap the interval, in the order of their starts."""
        found = [span for kind in kinds for span in self.spans[kind]
                 if subject in (None, span.subject) and span.start <= end and span.end >= start]
        return sorted(found, key=lambda span: span.start)

    def covering(self, *kinds: Kind, subject: str | None = None, start: float, end: float) -> list[Span]:
        """Returns the spans that last for the whole interval."""
        return self.find(*kinds, subject=subject, start=end, end=start)

    def holds(self, *kinds: Kind, subject: str | None = None) -> bool:
        """Whether such a span is open."""
        return bool(self.find(*kinds, subject=subject, start=FOREVER))

    def stalls(self) -> list[Span]:
        """Those before the first status cannot have made the cluster miss a bound."""
        return self.find(Kind.STALL, start=self.statuses[0].start if self.statuses else 0)

    def to_json(self) -> dict[str, Any]:
        """A consistent cut, although other threads go on recording: later operations count as unfinished."""
        cut = self.now()
        spans = [dataclasses.replace(span, detail=dict(span.detail)) for span in self.find(*Kind, end=cut)]
        for span in spans:
            if span.end > cut and span["outcome"]:
                span.detail["outcome"] = Outcome.UNKNOWN
        return {"spans": [vars(span) for span in spans],
                "statuses": [vars(status) for status in self.statuses if status.end <= cut]}

    @classmethod
    def from_json(cls, stored: dict[str, Any]) -> "History":
        history = cls()
        for span in stored["spans"]:
            history.add(Span(Kind(span["kind"]), span["subject"], span["start"], span["end"], span["detail"]))
        history.statuses = [Status(**status) for status in stored["statuses"]]
        return history


def answers(history: History, host: str, start: float, end: float) -> bool:
    """Whether the host would have answered a probe throughout."""
    troubles = history.find(Kind.POWER_OFF, Kind.HUNG, Kind.ISOLATED, subject=host, start=start, end=end)
    return all(each.kind == Kind.ISOLATED and not each["fully"] for each in troubles)


def name_of(identity: str) -> str:
    return identity.partition("#")[0]
