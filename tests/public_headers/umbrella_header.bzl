"""umbrella_header: a header that includes every public header of its deps. Its runfiles are what that may include."""

def _umbrella_header_impl(ctx):
    headers = [header for dep in ctx.attr.deps for header in dep[CcInfo].compilation_context.direct_public_headers]
    ctx.actions.write(ctx.outputs.out, "".join(['#include "%s"\n' % header.short_path for header in headers]))
    reached = depset(transitive = [dep[CcInfo].compilation_context.headers for dep in ctx.attr.deps])
    sources = [header for header in reached.to_list() if header.is_source]
    return [DefaultInfo(runfiles = ctx.runfiles(files = [ctx.outputs.out] + sources))]

umbrella_header = rule(
    implementation = _umbrella_header_impl,
    attrs = {
        "deps": attr.label_list(providers = [CcInfo]),
        "out": attr.output(mandatory = True),
    },
)
