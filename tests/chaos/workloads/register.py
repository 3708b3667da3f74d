"""A compare-and-swap register in a node's label. Each value is unique, and starts with its position in the chain."""
from ..activity import Workload
from ..history import Kind
from ..lab.clients import Client, operation
from ..lab.cluster import REGISTER, Cluster


def successor(cluster: Cluster, value: str) -> str:
    return cluster.unique_name(str(int(value.partition("-")[0]) + 1))


def increment(cluster: Cluster, client: Client) -> None:
    with operation(cluster.history, Kind.READ, client.name) as read:
        node = client.api.get_node(name=REGISTER)
        read.detail["value"] = node.traits.labels["value"]
    value = successor(cluster, read["value"])
    with operation(cluster.history, Kind.SWAP, client.name, value=value):
        client.api.patch_node(name=REGISTER, if_version=node.version, labels={"value": value})


class Register(Workload):
    """Reads a label, and replaces it if its version is unchanged."""

    pause_s = (0.2, 1)
    chance = 1

    def step(self) -> None:
        increment(self.cluster, self.client)
