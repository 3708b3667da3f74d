"""The public headers. The Bazel targets, the package libblixard-dev and //tests/api follow from this list.

docs/building.md says what is promised about them.
"""

# The headers of each public library //:NAME, by directory and without ".h".
LIBRARIES = {
    # Runs a node's VMs on a hypervisor of your own.
    "agent": {
        "agent": ["embedded_agent"],
        "agent/reconcile": ["assignment", "host", "hypervisor", "templates"],
    },
    # Programs that call the placement service.
    "client": {
        "rpc/client": [
            "backup_client", "membership_client", "operations_client", "placement_client", "preconditions",
            "replica_client",
        ],
        "rpc/proto": ["cluster.pb", "membership.pb", "operations.pb", "placement.pb"],
    },
    # Pools, strings, caches, arenas, bytes and the allocation tracker.
    "memory_optimization": {
        "memory_optimization": [
            "allocation_counts", "allocation_denial", "allocation_failures", "allocation_report", "allocation_switch",
            "allocation_tracker", "allocation_tracking", "arc_cache", "arc_cache_weak", "arena", "arena_resource",
            "array_vec", "buffer_pool", "byte_reader", "byte_writer", "bytes", "bytes_format", "bytes_mut",
            "bytes_reader", "bytes_writer", "cache_line", "chunk_reader", "column_kernels", "columns",
            "compressed_cache", "counted_string_pool", "cow", "epoch_domain", "epoch_string_pool", "flags", "flat_map",
            "headroom", "inline_string", "intern", "interned_constant", "interned_string", "mapped_file",
            "no_destructor", "object_pool", "per_thread_counter", "pool_budget", "pool_checks", "pool_config",
            "pool_registry", "scratch", "slab", "small_vec", "split_mix", "stable_list", "string_namespace",
            "string_pool", "typed_arena", "vector_pool",
        ],
    },
    # State of your own on several replicas. :tcp and :transport connect them over a network.
    "raft": {
        "raft/core": [
            "checksum", "configuration", "configuration_change", "configuration_codec", "entry", "feature_level",
            "message", "message_codec", "node_status", "raft_log", "raw_node", "raw_node_config", "ready_batch",
            "replica_role", "snapshot_meta", "types",
        ],
        "raft/runtime": [
            "blocking_calls", "durable_state_machine", "found_group", "group_hub", "latency_histogram",
            "leadership_listener", "local_transport", "log_clock", "message_receiver", "pass_through_planner",
            "planner", "pool_budgets", "raft_proposal", "read_listener", "remembered_requests", "repeat_terms",
            "replica", "replica_config", "replica_on_disk", "replica_request", "replica_status", "request_id",
            "session_planner", "session_request", "session_state_machine", "session_table", "snapshot_bytes",
            "snapshot_stream", "stage_clock", "stage_latencies", "state_machine", "string_state_machine", "transport",
        ],
        "raft/storage": [
            "byte_budget", "directory_path", "file", "log_storage", "membership_recovery", "posix_file",
            "snapshot_directory", "snapshot_reader", "snapshot_receiver", "snapshot_sender", "snapshot_store",
            "snapshot_transfer", "snapshot_transfer_codec", "snapshot_writer", "wal", "wal_inspection", "wal_options",
        ],
    },
    # Checks a state machine of your own, in your tests.
    "raft_testing": {
        "raft/testing": ["state_machine_checker"],
    },
    # Finds a node for a VM.
    "scheduler": {
        "scheduler/core": ["codec", "fleet", "names", "plugin", "scheduler", "vm_config"],
    },
    # Runs a replica of the placement service in your own process.
    "service": {
        "rpc/daemon": ["embedded_service", "service_options"],
    },
    # Connects replicas over plain TCP, without gRPC, protobuf or OpenSSL.
    "tcp": {
        "rpc/transport": ["raft_server", "tcp_transport"],
    },
    # Connects replicas over gRPC or plain TCP.
    "transport": {
        "rpc/transport": [
            "grpc_transport", "multi_raft", "peer_service", "peer_transport", "raft_server", "tcp_transport",
        ],
    },
}

# In no library, because they need GoogleTest or gRPC. A program depends on their own targets.
_SEPARATE = {"memory_optimization": ["expect_allocations", "grpc_slice"]}

def _paths(directories):
    return ["%s/%s.h" % (directory, name) for directory, names in directories.items() for name in names]

def library_headers(library):
    """Returns the paths of a public library's headers."""
    return _paths(LIBRARIES[library])

PUBLIC_HEADERS = sorted({path: None for each in LIBRARIES.values() + [_SEPARATE] for path in _paths(each)})

def header_label(path):
    """Returns the label of a public header's own target."""
    directory, _, file = path.rpartition("/")
    return "//%s:%s" % (directory, file.replace(".pb.h", "_cc_proto.h")[:-len(".h")])
