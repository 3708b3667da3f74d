"""Headers that are parsed once, with the flags of the build, for many files."""

load("@bazel_tools//tools/build_defs/cc:action_names.bzl", "CPP_COMPILE_ACTION_NAME")
load("@bazel_tools//tools/cpp:toolchain_utils.bzl", "find_cpp_toolchain")

def _precompiled_headers_impl(ctx):
    toolchain = find_cpp_toolchain(ctx)
    features = cc_common.configure_features(
        ctx = ctx,
        cc_toolchain = toolchain,
        requested_features = ctx.features,
        unsupported_features = ctx.disabled_features,
    )
    deps = ctx.attr.deps + ([ctx.attr.base] if ctx.attr.base else [])
    included = cc_common.merge_cc_infos(cc_infos = [dep[CcInfo] for dep in deps]).compilation_context
    variables = cc_common.create_compile_variables(
        feature_configuration = features,
        cc_toolchain = toolchain,
        quote_include_directories = included.quote_includes,
        user_compile_flags = ctx.fragments.cpp.copts + ctx.fragments.cpp.cxxopts + ctx.attr.copts,
    )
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

    header = ctx.actions.declare_file(ctx.label.name + ".flat.h")
    if ctx.attr.for_gcc:
        output = ctx.actions.declare_file(header.basename + ".gch")
        arguments.add_all(["-MD", "-MF", "/dev/null"])  # records the included files for -fpch-deps
        arguments.add_all(["-xc++-header", header, "-o", output])
    else:
        # Templates are instantiated here rather than in each file. The output is reproducible, and has no path of this
        # build: clang reads standard input, and records our headers below /proc/self/cwd.
        output = ctx.actions.declare_file(ctx.label.name + ".pch")
        arguments.add_all(["-fpch-instantiate-templates", "-Xclang", "-fno-pch-timestamp"])
        arguments.add_all(ctx.files.base, before_each = "-include-pch")
        arguments.add_all(["-xc++-header", "-", "-o", output])

    # The libraries' versions are in their defines. As flags, g++ would demand them of every user of the output.
    versions = included.defines.to_list()
    ctx.actions.run_shell(
        command = 'cat {parts} >{header} && PWD=/proc/self/cwd "$@" <{header}  # {versions}'.format(
            header = header.path,
            parts = " ".join([part.path for part in ctx.files.headers]),
            versions = " ".join(versions),
        ),
        arguments = [arguments],
        use_default_shell_env = True,
        inputs = depset(ctx.files.headers, transitive = [included.headers, toolchain.all_files]),
        outputs = [header, output],
        mnemonic = "PrecompileHeaders",
    )
    headers = depset([header, output], transitive = [included.headers])
    return [
        DefaultInfo(files = depset([output])),
        CcInfo(compilation_context = cc_common.create_compilation_context(headers = headers)),
    ]

precompiled_headers = rule(
    implementation = _precompiled_headers_impl,
    attrs = {
        "base": attr.label(doc = "The precompiled header that this one extends. Only for clang."),
        "copts": attr.string_list(doc = "The options of the files that use the result."),
        "deps": attr.label_list(doc = "The libraries that the headers belong to.", providers = [CcInfo]),
        "for_gcc": attr.bool(),
        "headers": attr.label_list(
            allow_files = [".h"],
            doc = "Files of #include lines, in order.",
            mandatory = True,
        ),
        "_cc_toolchain": attr.label(default = "@bazel_tools//tools/cpp:current_cc_toolchain"),
    },
    fragments = ["cpp"],
    toolchains = ["@bazel_tools//tools/cpp:toolchain_type"],
)
