"""A stream of changes that survives the loss of its replica."""
import threading
from collections import deque
from collections.abc import Iterator
from typing import Any

import grpc

from . import v1
from ._endpoints import Endpoints
from ._retry import Retry
from ._status import Failure
from .errors import WatchExpiredError


class Watch(Iterator[v1.Change]):
    """Yields every change once, in log order, and resumes at another replica after a failure.

    Iteration blocks until there is a change. It raises WatchExpiredError if the history is gone, and
    DeadlineExceededError if reconnecting takes longer than the client's timeout. Only `close` is thread-safe.
    """

    def __init__(self, endpoints: Endpoints, request: v1.WatchRequest, timeout: float) -> None:
        self._endpoints = endpoints
        self._request = request
        self._timeout = timeout
        self._changes: deque[v1.Change] = deque()
        self._closed = threading.Event()
        self._address = ""
        self._stream: Any = None

    @property
    def position(self) -> int:
        """The `after_index` from which a new watch misses nothing. It repeats a partly consumed log entry."""
        return self._changes[0].index - 1 if self._changes else self._request.after_index

    def close(self) -> None:
        """Ends the iteration, even while another thread is blocked in it."""
        self._closed.set()
        if (stream := self._stream) is not None:
            stream.cancel()

    def __enter__(self) -> "Watch":
        return self

    def __exit__(self, *exception: object) -> None:
        self.close()

    def __next__(self) -> v1.Change:
        retry = None
        while not self._closed.is_set():
            if self._changes:
                return self._changes.popleft()
            failure = self._receive()
            if failure is None or self._closed.is_set():
                retry = None
            elif failure.code == grpc.StatusCode.OUT_OF_RANGE:
                raise WatchExpiredError(failure.message, failure.code)
            else:
                retry = retry or Retry(self._endpoints, self._timeout)
                self._closed.wait(retry.delay_after(self._address, failure))
        raise StopIteration

    def _receive(self) -> Failure | None:
        """Buffers the changes of one response."""
        try:
            self._ensure_open()
            response = v1.WatchResponse.FromString(next(self._stream))
        except grpc.RpcError as error:
            self._stream = None
            return Failure.from_grpc(error)
        except StopIteration:
            self._stream = None
            return Failure(grpc.StatusCode.UNAVAILABLE, "the replica ended the watch")
        self._changes.extend(response.changes)
        self._request.after_index = max(self._request.after_index, response.applied_index)
        return None

    def _ensure_open(self) -> None:
        if self._stream is not None:
            return
        self._address, channel = self._endpoints.current()
        start = channel.unary_stream("/blixard.v1.Placement/Watch")
        self._stream = start(self._request.SerializeToString(), metadata=self._endpoints.metadata())
        if self._closed.is_set():  # a concurrent close() may not have seen this stream
            self._stream.cancel()
