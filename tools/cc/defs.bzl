"""cc_binary, cc_library and cc_test of this project.

They are Bazel's own rules, with two additions:

- Under --config=opt and --config=quick they use a precompiled header (header_sets.bzl). Under the latter, most
  tests are not optimized. Targets with their own `copts` are left alone, because the header needs matching flags.
- `is_small_work = True` marks code that takes far longer to optimize than to run. It is compiled at -O1 instead of -O2,
  and at -O0 under --config=quick.
"""

load("@rules_cc//cc:defs.bzl", _cc_binary = "cc_binary", _cc_library = "cc_library", _cc_test = "cc_test")
load(":header_sets.bzl", "choose_header_sets")

_WITH_CLANG = "//tools/cc:headers_are_precompiled"
_WITH_GCC = "//tools/cc:headers_are_precompiled_by_gcc"

# g++ ignores a precompiled header that was made with other macros, and by default does so silently.
GCC_HEADER_OPTIONS = ["-DGLOG_USE_GLOG_EXPORT", "-Winvalid-pch"]

# In a large unit, g++ 12 folds identical functions of different template instances, and then reports -Warray-bounds
# with the wrong instance's size.
_GCC_OPTIONS = GCC_HEADER_OPTIONS + ["-fno-ipa-icf"]

# The dependency file must list the sources of a precompiled header, by relative paths. Otherwise Bazel would not
# compile its users again after one of them has changed.
_CLANG_DEPENDENCIES = ["-Xclang", "-isysroot", "-Xclang", "."]
_GCC_DEPENDENCIES = ["-fpch-deps"]

# clang would reject a header that was precompiled at -O1, although it differs only in the macros __OPTIMIZE__ and
# __NO_INLINE__. Bazel already ensures that the header is up to date.
_UNOPTIMIZED = ["-O0", "-Xclang", "-fno-validate-pch"]

_TEST_DIRECTORIES = ["bench", "examples", "tests"]

# Tests that compute for longer than it takes to optimize them.
_OPTIMIZED_TESTS = (
    "tests/mutation",
    "tests/raft/core",
    "tests/scheduler",
    "tests/simulation",
)

def _with_options(arguments):
    """Returns a rule's arguments with the compiler options and dependencies that the configuration asks for."""
    is_small_work = arguments.pop("is_small_work", False)
    if arguments.get("copts") or not arguments.get("srcs"):
        return arguments
    package = native.package_name()
    deps = arguments.get("deps", [])
    is_test = package.split("/")[0] in _TEST_DIRECTORIES
    parses_flags = type(deps) == "list" and "//third_party/system:cli11" in deps  # slow to optimize
    is_unoptimized = is_small_work or parses_flags or (is_test and not package.startswith(_OPTIMIZED_TESTS))

    sets = choose_header_sets(package, deps if type(deps) == "list" else [])
    gcc = sets.gcc + "_gcc"
    clang = sets.clang

    repository = native.repository_name()[1:]  # empty in this workspace
    home = "//tools/cc:"
    if repository.endswith("planted_bugs"):  # a copy of this workspace, which shares its precompiled headers
        home = "@blixard" + home
        repository = ""

    # g++ 14 rejects a header of -O2 at -O1, because of -munroll-only-small-loops, and parses its text instead.
    gcc_options = _GCC_OPTIONS + _GCC_DEPENDENCIES + (["-Wno-invalid-pch"] if is_small_work else [])
    clang_options = _CLANG_DEPENDENCIES + (_UNOPTIMIZED if is_unoptimized else [])
    directory = "$(BINDIR)/%stools/cc/" % ("external/%s/" % repository if repository else "")
    return dict(
        arguments,
        copts = select({
            "//tools/cc:optimized": ["-O1"] if is_small_work else [],
            "//conditions:default": [],
        }) + select({
            _WITH_CLANG: ["-include-pch", directory + clang + ".pch"] + clang_options,
            _WITH_GCC: ["-include", directory + gcc + ".flat.h"] + gcc_options,
            "//conditions:default": [],
        }),
        deps = deps + select({_WITH_CLANG: [home + clang], _WITH_GCC: [home + gcc], "//conditions:default": []}),
    )

def cc_binary(**arguments):
    _cc_binary(**_with_options(arguments))

def cc_library(**arguments):
    _cc_library(**_with_options(arguments))

def cc_test(**arguments):
    _cc_test(**_with_options(arguments))
