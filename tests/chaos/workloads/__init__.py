"""Importing this package registers every workload."""
from . import manifests, operator, register, tenants

__all__ = ["manifests", "operator", "register", "tenants"]
