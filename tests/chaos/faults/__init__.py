"""Importing this package registers every fault."""
from . import clients, hosts, replicas

__all__ = ["clients", "hosts", "replicas"]
