"""This repository once more, under another name, with the bugs of bugs.bzl in its sources."""

load(":bugs.bzl", RAFT_BUGS = "BUGS")
load(":operations_mutants.bzl", "OPERATIONS_MUTANTS")

BUGS = RAFT_BUGS + OPERATIONS_MUTANTS

def _file_of(label):
    return label.replace(":", "/")

def _folders_of(files):
    """Every folder that one of them is in, at whatever depth; "" is the root."""
    folders = {"": True}
    for file in files:
        parts = file.split("/")[:-1]
        for depth in range(len(parts)):
            folders["/".join(parts[:depth + 1])] = True
    return folders

def _changed_sources(ctx):
    """The text of each source that has a bug, by its path."""
    sources = {}
    changed = {}
    for number, bug in enumerate(BUGS, 1):
        for label, text, instead in bug.edits:
            file = _file_of(label)
            if file not in sources:
                sources[file] = ctx.read(Label("//" + label))
                changed[file] = sources[file]
            for found in [sources[file].count(text), changed[file].count(text)]:
                if found != 1:
                    fail("%s of tests/mutation/bugs.bzl: want this text once in %s, got it %d times:\n%s" %
                         (bug.name, file, found, text))
            switch = "::blixard::mutation::IsActive(%d)" % number
            changed[file] = changed[file].replace(text, instead.replace("BUG", switch))
    return changed

def _planted_bugs_impl(ctx):
    root = ctx.path(Label("//:WORKSPACE")).dirname
    head = ctx.read(Label("//tests/mutation:active_bug.h"))
    changed = _changed_sources(ctx)
    for file, text in changed.items():
        ctx.file(file, '%s#line 1 "%s"\n%s' % (head, file, text), executable = False)

    # The rest is the same, and follows what becomes of it.
    folders = _folders_of(changed)
    for folder in folders:
        here = ctx.path("%s/%s" % (root, folder))
        for child in here.readdir():
            path = folder + "/" + child.basename if folder else child.basename
            generated = not folder and (path.startswith("bazel-") or path.startswith("."))
            if path not in folders and path not in changed and not generated:
                ctx.symlink(child, path)

planted_bugs = repository_rule(implementation = _planted_bugs_impl, local = True)

def _row(number, bug):
    part = "replicated" if number > len(RAFT_BUGS) else bug.edits[0][0].split(":")[0].split("/")[1]
    return '{.number = %d, .name = "%s", .part = MutatedPart::k%s, .bug = "%s", .tests = "%s", .hangs = %s},\n' % (
        number,
        bug.name,
        part.capitalize(),
        bug.says,
        " ".join(bug.tests),
        "true" if bug.hangs else "false",
    )

def _mutation_rows_impl(ctx):
    ctx.actions.write(ctx.outputs.out, "".join([_row(number, bug) for number, bug in enumerate(BUGS, 1)]))

# The table as C++, for mutation_table.cc.
mutation_rows = rule(implementation = _mutation_rows_impl, attrs = {"out": attr.output(mandatory = True)})
