"""Clients of the cluster. Each has a certificate of its own, and so its own rate limit."""
import contextlib
import http.client
import itertools
import json
import ssl
import subprocess
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import blixard
import grpc
from blixard import errors

from ..history import History, Kind, Outcome, Span
from .site import Site

# These come from the state machine, after deduplication, so the request has had no effect.
REJECTIONS = (errors.VersionMismatchError, errors.NotFoundError, errors.UnschedulableError, errors.UnsuitableError)


@contextlib.contextmanager
def operation(history: History, kind: Kind, subject: str = "", **detail: Any) -> Iterator[Span]:
    """Records the call in its body, with the outcome. Errors pass through."""
    with history.during(kind, subject, outcome=Outcome.UNKNOWN, **detail) as span:
        try:
            yield span
        except errors.BlixardError as error:
            if isinstance(error, REJECTIONS) and not getattr(error, "outcome_unknown", False):
                span.detail["outcome"] = Outcome.FAILED
            span.detail["error"] = str(error)
            raise
        span.detail["outcome"] = Outcome.OK


class Client:
    _numbers = itertools.count(1)

    def __init__(self, site: Site, role: str = "operator", timeout_s: float = 5,
                 endpoints: list[str] | None = None) -> None:
        self._endpoints = endpoints or site.endpoints
        self._site, self._timeout_s = site, timeout_s
        self._attempts = next(self._numbers)  # spreads the clients over the replicas
        self.name = f"client-{self._attempts}"
        stem = site.directory / self.name
        site.client_ca.issue(stem, self.name, f"blixard:{role}")
        self._ca, self._key, self._certificate = site.replica_ca.certificate, Path(f"{stem}.key"), Path(f"{stem}.pem")
        self.api = self._connect()

    @contextlib.contextmanager
    def attempt(self) -> Iterator[None]:
        """Swallows the cluster's errors, and then moves on to the next replica."""
        try:
            yield
        except REJECTIONS:
            pass
        except errors.BlixardError:
            self.api.close()
            self.api = self._connect()

    def channel(self, address: str) -> grpc.Channel:
        """A connection to one replica, without retries or failover."""
        files = (path.read_bytes() for path in (self._ca, self._key, self._certificate))
        return grpc.secure_channel(f"ipv4:{address}", grpc.ssl_channel_credentials(*files),
                                   [("grpc.use_local_subchannel_pool", 1), ("grpc.enable_retries", 0)])

    def metrics(self, address: str) -> str:
        """Returns a replica's metrics page, or nothing if it does not respond."""
        context = ssl.create_default_context(cafile=self._ca)
        context.load_cert_chain(self._certificate, self._key)
        connection = http.client.HTTPSConnection(address, timeout=self._timeout_s, context=context)
        with contextlib.closing(connection), contextlib.suppress(OSError, http.client.HTTPException):
            connection.request("GET", "/metrics")
            return connection.getresponse().read().decode()
        return ""

    def command(self, *arguments: str, program: str = "") -> list[str]:
        return [program or self._site.programs.blixardctl, f"--endpoints={','.join(self._endpoints)}",
                f"--tls-ca={self._ca}", f"--tls-cert={self._certificate}", f"--tls-key={self._key}",
                f"--timeout={self._timeout_s}", *arguments]

    def ctl(self, *arguments: str, program: str = "", codes: tuple[int, ...] = (0,)) -> Any:
        """Runs blixardctl, and returns its JSON output. Raises BlixardError unless it exits with one of `codes`."""
        try:
            done = subprocess.run(self.command("--output=json", *arguments, program=program), text=True,
                                  stdin=subprocess.DEVNULL, capture_output=True, timeout=4 * self._timeout_s,
                                  start_new_session=True)
        except subprocess.TimeoutExpired:
            raise errors.BlixardError("blixardctl has timed out") from None
        if done.returncode < 0:
            self._site.history.event(Kind.CRASH, "blixardctl", code=done.returncode, output=done.stderr.splitlines())
        if done.returncode not in codes:
            raise errors.BlixardError(done.stderr.strip())
        return json.loads(done.stdout or "{}")

    def _connect(self) -> blixard.Client:
        self._attempts += 1
        endpoints = self._endpoints
        first = self._attempts % len(endpoints)
        return blixard.Client(endpoints[first:] + endpoints[:first], tls_ca=self._ca, tls_cert=self._certificate,
                              tls_key=self._key, timeout=self._timeout_s)
