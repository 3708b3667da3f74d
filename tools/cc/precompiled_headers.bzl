"""Headers that are parsed once, with the flags of the build, for many files."""

load("@bazel_tools//tools/build_defs/cc:action_names.bzl", "CPP_COMPILE_ACTION_NAME")
load("@bazel_tools//tools/cpp:toolchain_utils.bzl", "find_cpp_toolchain")

def _find_generated(ctx):
    """The files of `generated`, in that order."""
    offered = depset(transitive = [dep[CcInfo].compilation_context.headers for dep in ctx.attr.deps]).to_list()
    found = []
    for name in ctx.attr.generated:
        matching = [header for header in offered if header.path.endswith("/" + name)]
        if not matching:
            fail("want %s among the headers of deps" % name)
        found.append(matching[0])
    return found

def _precompiled_headers_impl(ctx):
    headers = ctx.files.headers + _find_generated(ctx)
    toolchain = find_cpp_toolchain(ctx)
    features = cc_common.configure_features(
        ctx = ctx,
        cc_toolchain = toolchain,
        requested_features = ctx.features,
        unsupported_features = ctx.disabled_features,
    )
    variables = cc_common.create_compile_variables(
        feature_configuration = features,
        cc_toolchain = toolchain,
        user_compile_flags = ctx.fragments.cpp.copts + ctx.fragments.cpp.cxxopts + ctx.attr.copts,
    )
    output = ctx.actions.declare_file(ctx.label.name + ".pch")
    arguments = ctx.actions.args()
    arguments.add(cc_common.get_tool_for_action(
        feature_configuration = features,
        action_name = CPP_COMPILE_ACTION_NAME,
    ))
    arguments.add_all(cc_common.get_memory_inefficient_command_line(
        feature_configuration = features,
        action_name = CPP_COMPILE_ACTION_NAME,
        variables = variables,
    ))

    # What the headers' templates need is instantiated here, too, and not in each file.
    arguments.add("-fpch-instantiate-templates")

    # The same bytes whenever it is made, and valid wherever they are taken from a cache.
    arguments.add_all(["-Xclang", "-fno-pch-timestamp"])
    arguments.add_all(["-xc++-header", "-", "-o", output])

    # From standard input, so that no path of this build is in the output. Generated headers stand there whole, after
    # those that they include.
    ctx.actions.run_shell(
        command = "cat %s | grep -v '^#include \"rpc/' | PWD=/proc/self/cwd \"$@\"" %
                  " ".join([header.path for header in headers]),
        arguments = [arguments],
        use_default_shell_env = True,
        inputs = depset(headers, transitive = [toolchain.all_files]),
        outputs = [output],
        mnemonic = "PrecompileHeaders",
    )
    return [
        DefaultInfo(files = depset([output])),
        CcInfo(compilation_context = cc_common.create_compilation_context(headers = depset([output]))),
    ]

precompiled_headers = rule(
    implementation = _precompiled_headers_impl,
    attrs = {
        "copts": attr.string_list(doc = "Those of the files that include the headers."),
        "deps": attr.label_list(doc = "Whose headers `generated` are.", providers = [CcInfo]),
        "generated": attr.string_list(doc = "As they are included; each after those that it includes."),
        "headers": attr.label_list(
            allow_files = [".h"],
            doc = "Nothing but #include of the system's headers; one after the other.",
            mandatory = True,
        ),
        "_cc_toolchain": attr.label(default = "@bazel_tools//tools/cpp:current_cc_toolchain"),
    },
    fragments = ["cpp"],
    toolchains = ["@bazel_tools//tools/cpp:toolchain_type"],
)
