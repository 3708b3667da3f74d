"""Headers that are parsed once, with the flags of the build, for many files."""

load("@bazel_tools//tools/build_defs/cc:action_names.bzl", "CPP_COMPILE_ACTION_NAME")
load("@bazel_tools//tools/cpp:toolchain_utils.bzl", "find_cpp_toolchain")

def _flatten(ctx):
    """Returns one header with the project's includes expanded, and a small header that changes with it."""
    offered = depset(transitive = [dep[CcInfo].compilation_context.headers for dep in ctx.attr.deps]).to_list()
    project = [header for header in offered if header.extension == "h" and header.owner.package != ctx.label.package]
    flat = ctx.actions.declare_file(ctx.label.name + ".flat.h")

    # Compilers do not report what a precompiled header was made from, so Bazel would miss a change to it.
    stamp = ctx.actions.declare_file(ctx.label.name + ".stamp.h")
    ctx.actions.run_shell(
        command = 'awk -v project="$1" -f $2 $3 >$4 && echo "// $(md5sum <$4)" >$5',
        arguments = [
            " ".join([header.path for header in project]),
            ctx.file._flatten.path,
            " ".join([header.path for header in ctx.files.headers]),
            flat.path,
            stamp.path,
        ],
        use_default_shell_env = True,
        inputs = project + ctx.files.headers + [ctx.file._flatten],
        outputs = [flat, stamp],
        mnemonic = "FlattenHeaders",
    )
    return flat, stamp

def _precompiled_headers_impl(ctx):
    flat, stamp = _flatten(ctx)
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
    output = ctx.actions.declare_file(flat.basename + ".gch" if ctx.attr.for_gcc else ctx.label.name + ".pch")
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

    if not ctx.attr.for_gcc:
        # Templates are instantiated here rather than in each file, and the output is reproducible.
        arguments.add_all(["-fpch-instantiate-templates", "-Xclang", "-fno-pch-timestamp"])
    arguments.add_all(["-xc++-header", flat if ctx.attr.for_gcc else "-", "-o", output])

    # clang reads standard input, so that no path of this build is in the output.
    ctx.actions.run_shell(
        command = 'cat %s | PWD=/proc/self/cwd "$@"' % flat.path,
        arguments = [arguments],
        use_default_shell_env = True,
        inputs = depset([flat], transitive = [toolchain.all_files]),
        outputs = [output],
        mnemonic = "PrecompileHeaders",
    )
    headers = [output] + ([flat] if ctx.attr.for_gcc else []) + ([stamp] if ctx.attr.deps or ctx.attr.for_gcc else [])
    return [
        DefaultInfo(files = depset([output])),
        CcInfo(compilation_context = cc_common.create_compilation_context(headers = depset(headers))),
    ]

precompiled_headers = rule(
    implementation = _precompiled_headers_impl,
    attrs = {
        "copts": attr.string_list(doc = "Those of the files that include the headers."),
        "deps": attr.label_list(doc = "The libraries of the project's headers that are included.", providers = [CcInfo]),
        "for_gcc": attr.bool(),
        "headers": attr.label_list(
            allow_files = [".h"],
            doc = "Files of #include lines, in order.",
            mandatory = True,
        ),
        "_flatten": attr.label(default = ":flatten.awk", allow_single_file = True),
        "_cc_toolchain": attr.label(default = "@bazel_tools//tools/cpp:current_cc_toolchain"),
    },
    fragments = ["cpp"],
    toolchains = ["@bazel_tools//tools/cpp:toolchain_type"],
)
