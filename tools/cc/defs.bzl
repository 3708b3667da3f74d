"""cc_binary, cc_library and cc_test of this project.

They are Bazel's own rules, with these additions:

- Floating-point operations are never fused, so that scores and plans do not depend on the machine.
- Under --config=opt and --config=quick they use a precompiled header (header_sets.bzl). Under the latter, only
  _HOT_CODE is optimized. Targets with their own `copts` are left alone, because the header needs matching flags.
- `is_small_work = True` marks code that takes far longer to optimize than to run. It is compiled at -O1 instead of -O2.
- `is_vectorized = True` marks loops over columns. They are compiled at -O3, except under --config=quick.
"""

load("@rules_cc//cc:defs.bzl", _cc_binary = "cc_binary", _cc_library = "cc_library", _cc_test = "cc_test")
load(":header_sets.bzl", "choose_header_sets")

_WITH_CLANG = "//tools/cc:headers_are_precompiled"
_WITH_GCC = "//tools/cc:headers_are_precompiled_by_gcc"

# What .bazelrc sets in this workspace. Another workspace need not set it for our sources.
_LANGUAGE = ["-std=c++23", "-Wno-cpp", "-D_GLIBCXX_USE_PTHREAD_COND_CLOCKWAIT=1"]

# g++ ignores a precompiled header that was made with other macros, and by default does so silently.
GCC_HEADER_OPTIONS = ["-DGLOG_USE_GLOG_EXPORT", "-Winvalid-pch", "-ffp-contract=off"]

# In a large unit, g++ folds identical functions of different template instances, and then reports -Warray-bounds
# with the wrong instance's size.
_GCC_OPTIONS = GCC_HEADER_OPTIONS + ["-fno-ipa-icf"]

# The dependency file must list the sources of a precompiled header. Otherwise Bazel would not compile its users again
# after one of them has changed.
_GCC_DEPENDENCIES = ["-fpch-deps"]

# At -O0, clang would reject a header that was precompiled at -O1, although only __OPTIMIZE__ and
# __NO_INLINE__ differ. Bazel already ensures that the header is up to date.
_CLANG_OPTIONS = ["-Xclang", "-fno-validate-pch"]

# g++ vectorizes comparisons only without floating-point traps.
_VECTORIZED = ["-fno-trapping-math"]

# The quick build has this flag from .bazelrc, which also reaches its precompiled headers.
_UNFUSED = select({_WITH_CLANG: [], "//conditions:default": ["-ffp-contract=off"]})

# Prefixes of the targets in which the tests and simulators spend more time than it takes to optimize them.
_HOT_CODE = (
    "memory_optimization",
    "raft/",
    "rpc/cli:blixardctl",  # first in the link, so its copy of CLI11 is used; tests start it thousands of times
    "rpc/net:net",
    "rpc/net:sockets",
    "rpc/proto:placement_cc_proto",
    "rpc/proto:server_messages",
    "rpc/server:",
    "rpc/service:",
    "rpc/transport:",
    "scheduler/",
    "tests/raft/core:fixtures",
    "tests/scheduler:",
    "tests/scheduler/guarantees:fixtures",
    "tests/scheduler/lifecycle:fixtures",
    "tests/scheduler/lifecycle:operations_simulation_test",
    "tests/scheduler/simulation:",
    "tests/simulation:fixtures",
)

def _with_options(arguments):
    """Returns a rule's arguments with the compiler options and dependencies that the configuration asks for."""
    is_small_work = arguments.pop("is_small_work", False)
    is_vectorized = arguments.pop("is_vectorized", False)
    repository = native.repository_name()[1:]  # empty in this workspace
    if repository:
        # An outside project may enable this check for all targets, but ours do not list every direct dependency.
        arguments["features"] = arguments.get("features", []) + ["-layering_check"]
    if not arguments.get("srcs"):
        return arguments
    language = _LANGUAGE if repository else []
    if arguments.get("copts"):
        return dict(arguments, copts = language + arguments["copts"] + _UNFUSED)
    package = native.package_name()
    deps = arguments.get("deps", [])
    is_hot = ("%s:%s" % (package, arguments["name"])).startswith(_HOT_CODE)

    sets = choose_header_sets(package, deps if type(deps) == "list" else [])
    gcc = sets.gcc + "_gcc"
    clang = sets.clang

    home = "//tools/cc:"
    if repository.endswith("planted_bugs"):  # a copy of this workspace, which shares its precompiled headers
        home = "@blixard" + home
        repository = ""

    directory = "$(BINDIR)/%stools/cc/" % ("external/%s/" % repository if repository else "")
    clang_options = ["-include-pch", directory + clang + ".pch"] + _CLANG_OPTIONS + ([] if is_hot else ["-O0"])
    gcc_options = ["-include", directory + gcc + ".flat.h"] + _GCC_OPTIONS + _GCC_DEPENDENCIES
    level = []
    if is_vectorized:
        level = ["-O3"]
        gcc_options = []  # g++ needs matching flags for a precompiled header
    elif is_small_work:
        level = ["-O1"]

        # g++ rejects a header of -O2 at -O1, because of -munroll-only-small-loops, and parses its text instead.
        gcc_options.append("-Wno-invalid-pch")
    return dict(
        arguments,
        copts = language + (_VECTORIZED if is_vectorized else []) + _UNFUSED +
                select({"//tools/cc:optimized": level, "//tools/cc:quick": [], "//conditions:default": []}) +
                select({_WITH_CLANG: clang_options, _WITH_GCC: gcc_options, "//conditions:default": []}),
        deps = deps + select({_WITH_CLANG: [home + clang], _WITH_GCC: [home + gcc], "//conditions:default": []}),
    )

def cc_binary(**arguments):
    _cc_binary(**_with_options(arguments))

def cc_library(**arguments):
    _cc_library(**_with_options(arguments))

def cc_test(**arguments):
    _cc_test(**_with_options(arguments))
