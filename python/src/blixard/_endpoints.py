"""Channels and credentials for the replicas of one cluster."""
import os
import re
import threading
from pathlib import Path

import grpc

from ._config import Config, FilePath
from .errors import BlixardError, ConfigError

_CHANNEL_OPTIONS = (
    ("grpc.enable_retries", 0),
    ("grpc.max_receive_message_length", -1),
    ("grpc.use_local_subchannel_pool", 1),
    ("grpc.service_config_disable_resolution", 1),
    # By default, gRPC can take two minutes to notice that a replica is back.
    ("grpc.initial_reconnect_backoff_ms", 100),
    ("grpc.max_reconnect_backoff_ms", 500),
    ("grpc.dns_min_time_between_resolutions_ms", 500),
    ("grpc.min_reconnect_backoff_ms", 3_000),  # despite its name, the connect timeout
    # A watch has no deadline and sends no data, so only pings reveal that its replica has vanished.
    ("grpc.keepalive_time_ms", 10_000),
    ("grpc.keepalive_timeout_ms", 5_000),
    ("grpc.http2.ping_timeout_ms", 5_000),
    ("grpc.http2.max_pings_without_data", 0),
)


class Endpoints:
    """Sticks to one replica until it fails or names the leader. Connects lazily. Thread-safe."""

    def __init__(self, config: Config) -> None:
        self._addresses = list(dict.fromkeys(config.addresses))
        self._current = self._addresses[0]
        self._cursor = 0
        self._channels: dict[str, grpc.Channel] = {}
        self._closed = False
        self._lock = threading.Lock()
        self._credentials = None
        if config.tls_ca:
            files = (config.tls_ca, config.tls_key, config.tls_cert)
            self._credentials = grpc.ssl_channel_credentials(*(_read_pem(path) if path else None for path in files))
        self._token_file = os.path.abspath(config.token_file) if config.token_file else None
        self.metadata()  # reports a bad token file now instead of at the first call

    def metadata(self) -> tuple[tuple[str, str], ...]:
        """Returns the headers for a call. Rereads the token, so that it can be rotated."""
        if not self._token_file:
            return ()
        token = _read(self._token_file).strip()
        if not re.fullmatch(rb"[!-~]+", token):
            raise ConfigError(f"{self._token_file} must contain one token of printable ASCII characters")
        return (("authorization", f"Bearer {token.decode()}"),)

    def current(self) -> tuple[str, grpc.Channel]:
        with self._lock:
            if self._closed:
                raise BlixardError("the client is closed")
            if self._current not in self._channels:
                self._channels[self._current] = self._connect(self._current)
            return self._current, self._channels[self._current]

    def fail_over(self, failed: str, leader: str) -> None:
        """Switches to `leader`, or to the next endpoint if that is empty, unless another call has already switched."""
        with self._lock:
            if self._current != failed:
                return
            # A redirect leaves the cursor alone, so a stale one cannot keep the client from trying every endpoint.
            if not leader:
                self._cursor = (self._cursor + 1) % len(self._addresses)
            self._current = leader or self._addresses[self._cursor]

    def close(self) -> None:
        with self._lock:
            self._closed = True
        for channel in self._channels.values():
            channel.close()

    def _connect(self, address: str) -> grpc.Channel:
        target = "dns:///" + address.replace("%", "%25")
        # Like blixardctl, ignore http_proxy, which is usually meant for the internet.
        options = (*_CHANNEL_OPTIONS, ("grpc.enable_http_proxy", int("grpc_proxy" in os.environ)))
        if self._credentials:
            return grpc.secure_channel(target, self._credentials, options)
        return grpc.insecure_channel(target, options)


def _read(path: FilePath) -> bytes:
    try:
        return Path(path).read_bytes()
    except OSError as error:
        raise ConfigError(f"cannot read {path}: {error.strerror}") from error


def _read_pem(path: FilePath) -> bytes:
    contents = _read(path)
    if b"-----BEGIN " not in contents:
        raise ConfigError(f"{path} is not a PEM file")
    return contents
