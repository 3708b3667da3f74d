"""Importing this package registers every workload."""
from . import operator, register, tenants

__all__ = ["operator", "register", "tenants"]
