"""Interprets gRPC statuses, their details and `no_fit` results, as docs/calling.md specifies them."""
import contextlib
from typing import TypeVar

import grpc
from google.protobuf.message import DecodeError, Message
from grpc import StatusCode

from . import errors, v1

_Detail = TypeVar("_Detail", bound=Message)

_BY_REASON: dict[str, type[errors.RpcError]] = {
    cls.reason: cls for cls in vars(errors).values() if getattr(cls, "reason", "")}
_BY_CODE: dict[StatusCode, type[errors.RpcError]] = {
    StatusCode.ALREADY_EXISTS: errors.AlreadyExistsError,
    StatusCode.INVALID_ARGUMENT: errors.InvalidArgumentError,
    StatusCode.NOT_FOUND: errors.NotFoundError,
    StatusCode.PERMISSION_DENIED: errors.PermissionDeniedError,
    StatusCode.UNAUTHENTICATED: errors.UnauthenticatedError,
    StatusCode.UNIMPLEMENTED: errors.LevelTooLowError,
}
# CANCELLED comes from a replica that shuts down, and UNKNOWN from a broken connection.
_UNANSWERED = {StatusCode.UNAVAILABLE, StatusCode.DEADLINE_EXCEEDED, StatusCode.CANCELLED, StatusCode.UNKNOWN}


class Failure:
    """The status of one failed attempt."""

    def __init__(self, code: StatusCode, message: str, details: bytes = b"") -> None:
        self.code = code
        self.message = message
        self.not_leader = _find(details, "blixard.v1.NotLeader", v1.NotLeader)
        self.reason = (_find(details, "google.rpc.ErrorInfo", v1.ErrorInfo) or v1.ErrorInfo()).reason
        delay = (_find(details, "google.rpc.RetryInfo", v1.RetryInfo) or v1.RetryInfo()).retry_delay
        self.retry_delay = delay.seconds + delay.nanos / 1e9
        self.unanswered = code in _UNANSWERED
        # Without a reason, this code means an oversized message, which no retry can fix.
        self.busy = code == StatusCode.RESOURCE_EXHAUSTED and bool(self.reason)

    @classmethod
    def from_grpc(cls, error: grpc.RpcError) -> "Failure":
        trailers = dict(error.trailing_metadata() or ())
        return cls(error.code(), error.details() or error.code().name, trailers.get("grpc-status-details-bin", b""))

    def to_error(self) -> errors.RpcError:
        cls = _BY_REASON.get(self.reason, _BY_CODE.get(self.code, errors.RpcError))
        error = cls(self.message, self.code)
        error.reason = self.reason
        return error


def _find(details: bytes, name: str, cls: type[_Detail]) -> _Detail | None:
    with contextlib.suppress(DecodeError):
        for detail in v1.ErrorStatus.FromString(details).details:
            if detail.type_url == f"type.googleapis.com/{name}":
                message: _Detail = cls.FromString(detail.value)
                return message
    return None


def placement_or_raise(response: v1.CreateVmResponse | v1.PatchVmResponse | v1.UpdateVmResponse) -> v1.VmPlacement:
    if response.HasField("placement"):
        return response.placement
    error = errors.UnschedulableError(_describe(response.no_fit))
    error.no_fit = response.no_fit
    raise error


def operation_or_raise(response: v1.OperationResponse) -> v1.OperationResponse:
    if response.HasField("no_fit"):
        raise errors.UnschedulableError(response.no_fit)
    return response


def _describe(no_fit: v1.NoFit) -> str:
    names = {number: name.removeprefix("REASON_").lower() for name, number in v1.Reason.items()}
    counts = {"vcpu": no_fit.lack_vcpu, "memory": no_fit.lack_memory, "disk": no_fit.lack_disk}
    counts.update((names.get(entry.reason, "other"), entry.nodes) for entry in no_fit.reasons)
    rejections = ", ".join(f"{count} rejected for {name}" for name, count in counts.items() if count)
    return f"0 of {no_fit.nodes} nodes fit" + (f": {rejections}" if rejections else "")
