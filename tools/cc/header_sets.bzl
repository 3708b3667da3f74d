"""The precompiled headers, and the choice of one for each target.

A name lists files of this directory: "system_grpc" holds system.h and grpc.h. With clang, it extends the precompiled
header whose name lacks the last part, so each file is parsed only once per chain. Keep chains to five parts: clang 19
has crashed on one of six (https://github.com/llvm/llvm-project/issues/122285).
"""

# The libraries whose headers each file includes.
LIBRARIES = {
    "api": [
        "//rpc/proto:cluster_cc_proto",
        "//rpc/proto:membership_cc_proto",
        "//rpc/proto:operations_cc_proto",
        "//rpc/proto:output_cc_proto",
        "//rpc/proto:placement_cc_grpc",
    ],
    "cli": ["//third_party/system:cli11"],
    "gmock": ["//third_party/system:gmock"],
    "grpc": ["//third_party/system:grpc++"],
    "leader": ["//scheduler/replicated/leader"],
    "ledger": ["//scheduler/state"],
    "replica": ["//raft/runtime"],
    "state": ["//scheduler/replicated/machine"],
    "system": ["//third_party/system:absl_base", "//third_party/system:fmt", "//third_party/system:glog"],
}

# g++ cannot chain them, and its files are too large to be worth more variants.
GCC_SETS = ["system", "system_grpc", "system_grpc_api"]

# Prefixes of the labels whose users include the headers. They already depend on the directories above, so a precompiled
# header cannot break the layering.
_SERVICE = ("//rpc/dashboard:dashboard.", "//rpc/daemon:daemon.", "//rpc/operations:", "//rpc/service:service.", "//:service.")
_API = _SERVICE + ("//rpc/client:", "//rpc/proto:operations_", "//rpc/proto:placement_", "//:client.")

# With clang, a target also gets the first of these layers that it uses.
_LAYERS = {
    "leader": list(_SERVICE) + ["//scheduler/replicated/leader:"] +
              ["//tests/scheduler/%s:" % name for name in ["lifecycle", "replicated", "simulation"]],
    "state": ["//scheduler/replicated/" + name for name in ["commands:", "lifecycle/", "machine:", "planned:"]],
    "replica": ["//raft/runtime:runtime.", "//:raft."],
    "ledger": ["//scheduler/state:", "//scheduler/core:core.", "//:scheduler."],
}

CLANG_SETS = [
    base + layer + last
    for base in GCC_SETS
    for layer in [""] + ["_" + name for name in _LAYERS]
    for last in ["", "_cli", "_gmock"]
]

def _full_label(package, label):
    """Spells out the package and the name. A final dot lets a prefix match a whole name."""
    if not label.startswith("//"):
        return "//%s:%s." % (package, label.lstrip(":"))
    return label + ("." if ":" in label else ":%s." % label.split("/")[-1])

def choose_header_sets(package, deps):
    """Guesses from a target's direct dependencies what it includes. A wrong guess costs only time.

    Args:
      package: the target's package.
      deps: a list of labels.

    Returns:
      A struct with a member of GCC_SETS in `gcc`, and a member of CLANG_SETS in `clang`.
    """
    labels = [_full_label(package, dep) for dep in deps]
    base = "system"
    if package != "rpc/proto" and any([label.startswith(_API) for label in labels]):
        base += "_grpc_api"
    elif any(["grpc" in label or "proto" in label for label in labels]):
        # These libraries must build without gRPC.
        base += "" if "scheduler" in package or "memory" in package else "_grpc"
    layers = [name for name, prefixes in _LAYERS.items() for label in labels if label.startswith(tuple(prefixes))]
    clang = "_".join([base] + layers[:1])
    if "//third_party/system:cli11" in deps and "//tests:test_main" not in deps:
        clang += "_cli"
    elif package.split("/")[0] == "tests":
        clang += "_gmock"
    return struct(gcc = base, clang = clang)
