"""Importing this package registers every fault."""
from . import clients, hosts, neighbour, replicas, rewinds

__all__ = ["clients", "hosts", "neighbour", "replicas", "rewinds"]
