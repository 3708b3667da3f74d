"""Unity builds: several source files are compiled as one translation unit.

Our files are short, and each would parse and instantiate the same templates of Abseil, protobuf and GoogleTest. A unit
does that once. --config=per-file compiles every file alone instead.

A unit is the concatenation of its files, with #line directives so that diagnostics and __FILE__ name the original.
A file of #include lines would make the sources headers of their library, and so inputs of everything above it.
"""

# g++ takes the files after a #line directive for headers, and would warn about members whose types are file-local.
_CONCATENATE = r"""
    awk 'BEGIN { print "#ifndef __clang__\n#pragma GCC diagnostic ignored \"-Wsubobject-linkage\"\n#endif" }
         FNR == 1 { print "#line 1 \"" FILENAME "\"" } { print }' $(SRCS) >$@
"""

def find_files(patterns, extension, exclude = []):
    """Returns the package's files that match. Patterns are globs without the extension."""
    return native.glob(
        [pattern + extension for pattern in patterns],
        exclude = [pattern + extension for pattern in exclude],
        allow_empty = True,
    )

def _partition(sources, units):
    """Returns the sources of each unit. A file joins the first unit that matches it, or else the default unit."""
    groups = []
    for patterns in units:
        for pattern in patterns:
            if not [file for file in find_files([pattern], ".cc") if file in sources]:
                fail('units: "%s" matches no remaining source file of this target' % pattern)
        group = [file for file in find_files(patterns, ".cc") if file in sources]
        sources = [file for file in sources if file not in group]
        groups.append(group)
    return ([sources] if sources else []) + groups

def unity_sources(name, sources, units):
    """Declares the units of a target.

    Args:
      name: the target's name.
      sources: its .cc files.
      units: a list of patterns for each unit besides the default one.

    Returns:
      The value for the target's `srcs`.
    """
    if not sources:
        return []
    compiled = []
    for number, group in enumerate(_partition(sources, units)):
        if len(group) == 1:
            compiled += group
            continue
        unit = "%s_unit%d" % (name, number)
        native.genrule(
            name = unit,
            srcs = group,
            outs = [unit + ".cc"],
            cmd = _CONCATENATE,
            tags = ["manual"],
            visibility = ["//visibility:private"],
        )
        compiled.append(unit + ".cc")
    return select({"//tools/cc:per_file": sources, "//conditions:default": compiled})
