"""front_door: one dependency in place of many."""

def _front_door_impl(ctx):
    infos = [dep[CcInfo] for dep in ctx.attr.deps]

    # An outside project with layering_check may then include the headers of all these libraries.
    return [cc_common.merge_cc_infos(direct_cc_infos = infos)]

front_door = rule(
    implementation = _front_door_impl,
    attrs = {"deps": attr.label_list(providers = [CcInfo])},
    provides = [CcInfo],
)
