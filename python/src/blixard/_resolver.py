"""Looks names up with the system's resolver. gRPC's own waits for the name server even if /etc/hosts has the name."""
import ipaddress
import socket
import threading
from concurrent.futures import Future


def is_name(address: str) -> bool:
    try:
        ipaddress.ip_address(address.rpartition(":")[0].strip("[]"))
    except ValueError:
        return True
    return False


def begin_lookup(address: str) -> "Future[str]":
    """The result is a gRPC target. The thread is a daemon, since getaddrinfo has no timeout."""
    future: Future[str] = Future()

    def run() -> None:
        try:
            future.set_result(_find_target(address))
        except (OSError, UnicodeError) as error:
            future.set_exception(error)
    threading.Thread(target=run, name="blixard-lookup", daemon=True).start()
    return future


def _find_target(address: str) -> str:
    name, _, port = address.rpartition(":")
    hosts = [str(found[4][0]) for found in socket.getaddrinfo(name, None, type=socket.SOCK_STREAM)]
    if not any(":" in host for host in hosts):
        return "ipv4:" + ",".join(f"{host}:{port}" for host in hosts)
    # A target has one address family, so IPv4 addresses are mapped.
    return "ipv6:" + ",".join(f"[{'' if ':' in host else '::ffff:'}{host}]:{port}" for host in hosts)
