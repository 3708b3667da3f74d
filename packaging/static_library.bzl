"""static_library: one archive of a part, and what links it into programs that are not built with Bazel."""

StaticLibraryInfo = provider(fields = {"archives": "Bazel's archives whose objects this library or one of its deps has."})

def _insert_system_flags(ctx, draft, response_files, output):
    """Replaces @SYSTEM_FLAGS@ with the flags from pkg-config in the compiler's syntax, keeping the last of each."""
    ctx.actions.run_shell(
        command = """
            flags=$(cat /dev/null "${@:3}" | tac | awk '!seen[$0]++' | tac |
                sed '/^-[^lL]/ { s/ /,/g; s/^/-Wl,/ }' | paste -sd' ')
            sed "s|@SYSTEM_FLAGS@|$flags|" "$1" >"$2"
        """,
        arguments = [file.path for file in [draft, output] + response_files],
        inputs = [draft] + response_files,
        outputs = [output],
        use_default_shell_env = True,
    )

def _static_library_impl(ctx):
    infos = [door[CcInfo] for door in ctx.attr.doors]
    context = cc_common.merge_cc_infos(direct_cc_infos = infos)
    in_deps = depset(transitive = [dep[StaticLibraryInfo].archives for dep in ctx.attr.deps])
    taken = {archive: True for archive in in_deps.to_list()}

    flags = []
    response_files = []
    libraries = []
    for linked in context.linking_context.linker_inputs.to_list():
        flags += [flag for flag in linked.user_link_flags if not flag.startswith("-Wl,@")]
        response_files += linked.additional_inputs
        libraries += [library for library in linked.libraries if library.static_library not in taken]

    for library in libraries:
        if not library.objects:
            fail("want the objects of each archive, got none of %s" % library.static_library)

    # q appends: objects of different folders may have the same name.
    archive = ctx.actions.declare_file("libblixard_%s.a" % ctx.label.name)
    objects = [object for library in libraries for object in library.objects]
    ctx.actions.run(
        executable = "ar",
        use_default_shell_env = True,
        arguments = [ctx.actions.args().add("qcsD").add(archive).add_all(objects)],
        inputs = objects,
        outputs = [archive],
    )

    # Linkers take from an archive what somebody asks for, unless they are told otherwise.
    whole = [library for library in libraries if library.alwayslink]
    outputs = [archive]
    for template in ctx.files._templates:
        output = ctx.actions.declare_file("blixard_%s.%s" % (ctx.label.name, template.extension))
        draft = ctx.actions.declare_file(output.basename + ".in")
        ctx.actions.expand_template(
            template = template,
            output = draft,
            substitutions = {
                "@DESCRIPTION@": ctx.attr.description,
                "@FLAGS@": " ".join(depset(flags).to_list() + ["@SYSTEM_FLAGS@"]),
                "@NAME@": ctx.label.name,
                "@REQUIRES@": " ".join(["blixard_" + dep.label.name for dep in ctx.attr.deps]),
                "@TARGETS@": " ".join(["blixard::" + dep.label.name for dep in ctx.attr.deps]),
                "@WHOLE@": "-Wl,--whole-archive,${libdir}/%s,--no-whole-archive" % archive.basename if whole else "",
            },
        )
        _insert_system_flags(ctx, draft, response_files, output)
        outputs.append(output)

    # What users may include, by the path under which they do.
    headers = ctx.actions.declare_file(ctx.label.name + ".headers")
    public = [header.short_path for info in infos for header in info.compilation_context.direct_public_headers]
    ctx.actions.write(headers, "\n".join(public + [""]))
    outputs.append(headers)

    return [
        DefaultInfo(files = depset(outputs, transitive = [context.compilation_context.headers])),
        StaticLibraryInfo(archives = depset([library.static_library for library in libraries], transitive = [in_deps])),
    ]

static_library = rule(
    implementation = _static_library_impl,
    attrs = {
        "deps": attr.label_list(providers = [StaticLibraryInfo]),
        "description": attr.string(mandatory = True),
        "doors": attr.label_list(providers = [CcInfo], mandatory = True),
        "_templates": attr.label_list(
            allow_files = True,
            default = ["library.cmake", "library.pc"],
        ),
    },
)
