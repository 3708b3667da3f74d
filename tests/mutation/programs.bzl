"""Test programs that are linked against the mutated libraries of @planted_bugs.

Only those libraries are compiled again. Their objects come first in the link and define every symbol of the originals,
so the linker takes nothing from the originals. A mutant in a header therefore reaches only the mutated libraries, and
must not change the layout of a type.
"""

load("//tools/cc:defs.bzl", "cc_binary")

def mutated_program(name, code, libraries):
    """Links `code`, a program_code target, with the mutated copies of `libraries`."""

    # The program uses this target's twin in @planted_bugs, where the labels name the mutated copies.
    native.filegroup(
        name = name + "_objects",
        srcs = libraries,
        output_group = "compilation_outputs",
        tags = ["manual"],
        visibility = ["//visibility:public"],
    )
    cc_binary(
        name = name,
        srcs = ["@planted_bugs//tests/mutation:%s_objects" % name],
        tags = ["manual"],
        visibility = ["//tests/tools:__pkg__"],
        deps = [code] + libraries,
    )

def _program_directory_impl(ctx):
    outputs = []
    for program, names in ctx.attr.programs.items():
        for name in names.split(" "):
            output = ctx.actions.declare_file(ctx.label.name + "/" + name)
            ctx.actions.symlink(output = output, target_file = program.files_to_run.executable, is_executable = True)
            outputs.append(output)
    return [DefaultInfo(files = depset(outputs), runfiles = ctx.runfiles(files = outputs))]

_program_directory = rule(implementation = _program_directory_impl, attrs = {"programs": attr.label_keyed_string_dict()})

def program_directory(name, programs):
    """A directory of symbolic links. `programs` maps each program to the names of its links."""
    _program_directory(
        name = name,
        programs = {program: " ".join(names) for program, names in programs.items()},
        tags = ["manual"],
    )
