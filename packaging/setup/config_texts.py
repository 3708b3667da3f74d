"""The texts of a cluster's config files. inventory.py admits no name or address that would need escaping."""
import json
import math

from inventory import Inventory, Machine


def replica_config(cluster: Inventory, machine: Machine) -> str:
    # On an empty disk, a replica that was the only initial voter would bootstrap a second cluster.
    has_outgrown_one = len(cluster.initial_peers) == 1 and cluster.last_replica_id > 1
    joins = has_outgrown_one or machine.peer not in cluster.initial_peers
    peers = [each.peer for each in cluster.replicas] if joins else cluster.initial_peers
    role = 'fence-command = "/usr/bin/blixard-fence"' if machine.fences else "tie-breaker = true"
    return f"""\
# Setting names are the flags of blixardd serve. blixard-setup keeps this file once you have edited it.
id = {machine.replica_id}
peer = {json.dumps(peers)}
data-dir = "{machine.data_dir}"
tls = "only"
tls-ca = "authorities.pem"
tls-peer-ca = "replicas.pem"
tls-cert = "replica.pem"
tls-key = "replica.key"
{role}
""" + ("join = true\n" if joins else "")


def agent_config(cluster: Inventory, machine: Machine) -> str:
    return f"""\
# Setting names are the flags of blixard-agent. blixard-setup keeps this file once you have edited it.
node = "{machine.name}"
endpoints = {json.dumps(cluster.endpoints)}
tls-ca = "replicas.pem"
tls-cert = "agent.pem"
tls-key = "agent.key"
migration-uri = "qemu+tls://{machine.uri_host}/system"
"""


def fence_entry(host: Machine) -> str:
    advice = "  # use the IP address: while the lookup fails, the host is not fenced" if host.has_dns_name else ""
    return f"""
[nodes."{host.name}"]
probe = ["{host.probe}"]{advice}
# levels = [[{{agent = "fence_ipmilan", ip = "BMC", lanplus = 1, username = "USER", password = "PASSWORD"}}]]
"""


def fence_config(cluster: Inventory) -> str:
    return """\
# Fill in each host's power device. Then run blixard-setup again, and install the replicas' directories.
# A host without levels is not fenced automatically. See /usr/share/doc/blixard/host_failure.md.
""" + "".join(map(fence_entry, cluster.hosts))


def reserve_percent(host_count: int) -> int:
    return math.ceil(100 / host_count) if host_count > 1 else 0


def _manifest_node(host: Machine) -> str:
    labels = f', labels: {{blixard/replica: "{host.replica_id}"}}' if host.replica_id else ""
    return f'{{name: "{host.name}"{labels}}}'


def manifest(cluster: Inventory) -> str:
    hosts = cluster.hosts
    reserve = reserve_percent(len(hosts))
    # A first byte that ends in "a" is unicast and locally administered.
    mac_prefix = f"{cluster.random_id[0]}a:{cluster.random_id[1:3]}"
    nodes = "".join(f"\n  - {_manifest_node(host)}" for host in hosts) or " []"
    return f"""\
# Applying this file again resets the labels, taints and listed settings that were changed with commands.
# Apply it once, when the agents have registered their hosts. blixard-setup never changes it.
name: "{cluster.name}"
settings:
  default_policy: most_available  # spreads VMs, so that a host's failure affects few of them
  balancer_mode: apply  # moves VMs off overloaded hosts, and makes room for a blocked recovery
  failover_reserve_percent: {reserve}  # the largest host's share of the cluster, assuming equal hosts
  mac_prefix: "{mac_prefix}"  # must differ between the clusters of a network
  migration_timeout_seconds: 14400  # lets large or busy guests finish; a stalled transfer is aborted much sooner
pools:
  - {{name: shared, default_storage: true}}  # the storage that all hosts mount
nodes:{nodes}
"""
