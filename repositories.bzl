"""What Bazel needs to build Blixard from Debian's packages, without a network."""

load("@bazel_tools//tools/build_defs/repo:utils.bzl", "maybe")

def _third_party_impl(ctx):
    third_party = ctx.path(Label("//third_party/system:BUILD.bazel")).dirname.dirname
    folder = third_party.get_child(ctx.name)
    for file in folder.readdir():
        ctx.symlink(file, file.basename)

_third_party = repository_rule(implementation = _third_party_impl, local = True)

def blixard_repositories():
    """The repositories that Bazel 4 would fetch if they had no name. One that your WORKSPACE named before stays yours."""

    # Later versions bring rule sets of their own, and cannot use these.
    if native.bazel_version and not native.bazel_version.startswith("4."):
        return

    # Debian's own bazel-rules-cc is newer than its Bazel, so rules_cc is a shim over the native rules.
    for name in ["com_google_protobuf", "remote_coverage_tools", "rules_cc"]:
        maybe(_third_party, name = name)
    for name, folder in {
        "platforms": "platforms",
        "rules_java": "rules/java",
        "rules_proto": "rules/proto",
    }.items():
        maybe(native.local_repository, name = name, path = "/usr/share/bazel/" + folder)
