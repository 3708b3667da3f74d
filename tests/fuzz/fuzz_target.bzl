"""Programs for fuzzing one decoder."""

load("//tools/cc:defs.bzl", "cc_binary", "cc_library", "cc_test")

def fuzz_target(name, deps, size = "small", tags = []):
    """NAME for libFuzzer and NAME_test for the tests, both of NAME_fuzzer.cc.

    Args:
      name: of the decoder; its corpus is corpus/NAME.
      deps: what NAME_fuzzer.cc needs.
      size: of NAME_test.
      tags: of NAME_test.
    """
    cc_library(
        name = name + "_fuzzer",
        testonly = True,
        srcs = [name + "_fuzzer.cc"],
        alwayslink = True,
        deps = [
            ":fuzz_target",
            "//third_party/system:absl_strings",
        ] + deps,
    )

    # Has no main() but libFuzzer's: for --config=fuzz only.
    cc_binary(
        name = name,
        testonly = True,
        srcs = ["libfuzzer_entry.cc"],
        tags = ["manual"],
        deps = [
            ":fuzz_target",
            ":" + name + "_fuzzer",
        ],
    )
    cc_test(
        name = name + "_test",
        size = size,
        data = native.glob(["corpus/" + name + "/*"]),
        tags = tags,
        deps = [
            ":" + name + "_fuzzer",
            ":replay",
        ],
    )
