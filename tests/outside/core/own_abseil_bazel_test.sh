#!/usr/bin/env bash
# A Bazel project with conda-forge's Abseil: it does not link until a flag gives that Abseil to Blixard too.
set -euo pipefail
# shellcheck source=tests/outside/core/project.sh
. "$TEST_SRCDIR/$TEST_WORKSPACE/tests/outside/core/project.sh"

install_abseil
enter_project examples/cluster_daemon
mkdir -p own_abseil
cp -p "$blixard/tests/outside/core/own_abseil/open_file.cc" own_abseil
cat >>WORKSPACE <<TEXT
new_local_repository(name = "abseil", path = "$abseil", build_file_content = """
cc_library(
    name = "abseil",
    hdrs = glob(["include/absl/**"]),
    includes = ["include"],
    linkopts = ["-L$abseil/lib", "-Wl,-rpath,$abseil/lib"] + ["-l:" + file[4:] for file in glob(["lib/libabsl_*.so"])],
    visibility = ["//visibility:public"],
)""")
TEXT
cat >own_abseil/BUILD.bazel <<'TEXT'
[
    cc_binary(
        name = name,
        srcs = ["open_file.cc"],
        linkstatic = name == "static",
        deps = ["@abseil", "@blixard//memory_optimization:mapped_file"],
    )
    for name in ["dynamic", "static"]  # as Bazel links tests, and programs
]
TEXT

must_not_link run_bazel build //own_abseil:static
must_not_link run_bazel build //own_abseil:dynamic

run_bazel build --@blixard//third_party/system:abseil=@abseil //...
for program in bazel-bin/{own_abseil/{dynamic,static},cluster_daemon}; do must_load_only_that_abseil "$program"; done
bazel-bin/own_abseil/dynamic
bazel-bin/own_abseil/static
./run.sh bazel-bin/cluster_daemon
