"""cc_binary, cc_library and cc_test of this project.

They are Bazel's own. Where .bazelrc asks for it, the headers that most files include are
parsed once for all of them, which halves the time that the whole project takes to compile; tests are
not optimized there, which halves theirs once more, while what they test is, but for command lines.
Programs that embed the project get the plain rules, unless they ask for it, too.
`is_small_work` is for what takes far longer to optimize than it will ever run.
"""

load("@rules_cc//cc:defs.bzl", _cc_binary = "cc_binary", _cc_library = "cc_library", _cc_test = "cc_test")

_TEST_FOLDERS = ["bench", "examples", "tests"]

# Tests that compute for longer than it takes to optimize them.
_OPTIMIZED_TESTS = (
    "tests/mutation",
    "tests/raft/core",
    "tests/scheduler",
    "tests/simulation",
)

# Packages in which most targets include gRPC through the headers of other targets.
_INDIRECT_GRPC = ["rpc/server", "tests/integration", "tests/rpc/server", "tests/rpc/service"]

# Packages above the project headers that are precompiled for them. Their tests use the same.
_LAYERS = {
    "replicated": ["scheduler/replicated/" + name for name in ["legacy", "machine", "commands", "lifecycle", "leader"]] +
                  ["scheduler/replicated", "scheduler/lifecycle", "scheduler/simulation"],
    "scheduler": ["scheduler/" + name for name in ["planners", "operations", "core", "replicated/store"]] + ["scheduler"],
    "service": ["rpc/service", "rpc/operations", "rpc/dashboard", "rpc/daemon", "rpc/backup"],
}

def _uses_grpc(package, deps):
    """Whether a target probably includes gRPC or protobuf. Their precompiled header costs g++ 2 s per file."""
    folders = package.split("/")
    if package in _INDIRECT_GRPC:
        return True
    if package == "rpc/proto" or ("rpc" not in folders and "agent" not in folders):
        return False  # the precompiled header is built from rpc/proto
    return type(deps) != "list" or any(["grpc" in dep or "proto" in dep for dep in deps])

def _headers_of(deps, is_small_work):
    """Which of //tools/cc:BUILD.bazel's precompiled headers serve a target of this package best."""
    package = native.package_name()
    folders = package.split("/")
    if (is_small_work and folders[0] == "rpc") or (type(deps) == "list" and "//third_party/system:cli11" in deps):
        return "programs"
    uses_grpc = _uses_grpc(package, deps)
    headers = "grpc" if uses_grpc else "system"
    for layer, packages in _LAYERS.items():
        if "/".join(folders[1:] if folders[0] == "tests" else folders) in packages and (uses_grpc or layer != "service"):
            headers = layer
    return headers + "_tests" if folders[0] in _TEST_FOLDERS else headers

def _is_optimized(headers):
    """Whether it runs for longer than it takes to optimize it: neither most tests nor what reads a command line."""
    package = native.package_name()
    is_test = package.split("/")[0] in _TEST_FOLDERS and not package.startswith(_OPTIMIZED_TESTS)
    return not is_test and headers != "programs"

def gcc_copts(headers):
    """g++ silently ignores a precompiled header that was made with other macros."""
    return ["-DGLOG_USE_GLOG_EXPORT"] + (["-O1"] if headers == "programs" else [])

def _with_precompiled_headers(arguments):
    """The arguments of a rule and, where headers are precompiled, what makes it use them."""
    is_small_work = arguments.pop("is_small_work", False)
    if arguments.get("copts") or not arguments.get("srcs"):
        return arguments  # they serve only who is compiled with the same flags
    deps = arguments.get("deps", [])
    headers = _headers_of(deps, is_small_work)
    repository = native.repository_name()[1:]  # empty in this workspace, else what embeds us calls us
    home = ""
    if repository.endswith("planted_bugs"):  # a copy of this one, which takes what is made here
        home = "@blixard"
        repository = ""
    folder = "$(BINDIR)/%stools/cc" % ("external/%s/" % repository if repository else "")

    # g++ builds the programs. Its precompiled headers are too large to be worth making for tests.
    gcc_options, gcc_deps = [], []
    if native.package_name().split("/")[0] not in _TEST_FOLDERS and not is_small_work:
        gcc_options = ["-include", "%s/%s_gcc.flat.h" % (folder, headers), "-include", "%s/%s_gcc.stamp.h" % (folder, headers)]
        gcc_options += gcc_copts(headers)
        gcc_deps = ["%s//tools/cc:%s_gcc" % (home, headers)]
    options = []
    if is_small_work or not _is_optimized(headers):
        headers += "_unoptimized"
        options = ["-O0"]
    if not headers.startswith("system"):
        options += ["-include", "%s/%s.stamp.h" % (folder, headers)]
    return dict(
        arguments,
        copts = select({
            "//tools/cc:headers_are_precompiled": ["-include-pch", "%s/%s.pch" % (folder, headers)] + options,
            "//tools/cc:headers_are_precompiled_by_gcc": gcc_options,
            "//conditions:default": [],
        }),
        deps = deps + select({
            "//tools/cc:headers_are_precompiled": [home + "//tools/cc:" + headers],
            "//tools/cc:headers_are_precompiled_by_gcc": gcc_deps,
            "//conditions:default": [],
        }),
    )

def cc_binary(**arguments):
    _cc_binary(**_with_precompiled_headers(arguments))

def cc_library(**arguments):
    _cc_library(**_with_precompiled_headers(arguments))

def cc_test(**arguments):
    _cc_test(**_with_precompiled_headers(arguments))
