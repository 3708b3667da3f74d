"""The library and the tests of a directory. They find their files, so a new file needs no change to a BUILD file.

Files are named by globs without the extension, e.g. "wal_*" for the headers and sources that begin with wal_.
"""

load("//:public_headers.bzl", "PUBLIC_HEADERS")
load("//memory_optimization:allocation_test.bzl", "WITH_HOOK")
load(":defs.bzl", "cc_binary", "cc_library", "cc_test")
load(":units.bzl", "find_files", "unity_sources")

def directory_library(name, files = ["*"], exclude = [], units = [], exports = [], srcs = [], **kwargs):
    """A cc_library of the directory's headers and sources, apart from *_test.cc.

    Each of its headers that //:public_headers.bzl lists gets a public target of its name, which links the library. A
    target that has that name already takes its place.

    Args:
      name: the target's name, by convention the directory's.
      files: the files to take, if not all.
      exclude: files that belong to another target.
      units: a list of files for each extra translation unit. All other sources are compiled as one.
      exports: files of a library in `deps` whose headers this library's users may include too.
      srcs: generated sources, which are compiled alone.
      **kwargs: passed to cc_library.
    """
    headers = find_files(files, ".h", exclude)
    cc_library(
        name = name,
        srcs = srcs + unity_sources(name, find_files(files, ".cc", exclude + ["*_test"]), units),
        hdrs = depset(headers + find_files(exports, ".h")).to_list(),
        **kwargs
    )
    for header in headers:
        target = header[:-len(".h")]
        if "%s/%s" % (native.package_name(), header) not in PUBLIC_HEADERS or native.existing_rule(target):
            continue
        cc_library(
            name = target,
            hdrs = [header],
            visibility = ["//visibility:public"],
            deps = [name],
        )

def program_code(name, **kwargs):
    """Declares the library NAME_code for the sources of a program, so that //tests/mutation can link them again."""
    cc_library(
        name = name + "_code",
        testonly = True,
        alwayslink = True,
        tags = ["manual"],
        visibility = ["//tests/mutation:__pkg__"],
        **kwargs
    )
    return name + "_code"

def _test_program(name, tests, units, deps, is_small_work, **kwargs):
    if tests:
        srcs = unity_sources(name, [test + ".cc" for test in tests], units)
        cc_binary(
            name = name,
            testonly = True,
            tags = ["manual"],  # built for the tests that a run selects
            visibility = ["//tests:__subpackages__"],
            deps = [program_code(name, srcs = srcs, deps = deps + ["//tests:test_main"], is_small_work = is_small_work)],
            **kwargs
        )

def directory_tests(
        name,
        deps,
        exclude = [],
        units = [],
        allocation_tests = [],
        allocation_units = [],
        standalone = [],
        slow = [],
        attributes = {},
        is_small_work = False,
        **defaults):
    """One program of the directory's *_test.cc files, and a test target for each file.

    A target runs only its file's tests, so each file has its own process, time limit, tags and log.

    The directory's other sources and headers form the library `fixtures`. To share it with other directories, declare
    it before this call, with fewer dependencies.

    Args:
      name: the program's name, by convention the directory's with "_tests".
      deps: the dependencies of all files. GoogleTest is implied.
      exclude: files that belong to another target.
      units: as for directory_library.
      allocation_tests: files that count allocations. They form a second program, which links the allocation hook.
      allocation_units: the `units` of that program.
      standalone: files that need a program of their own, because they define main() or replace a function of libc.
        Their `attributes` may add `deps`.
      slow: files whose targets get the tag "slow", which `tools/test --quick` leaves out.
      attributes: test attributes such as size, tags and data, by target name. They replace the defaults.
      is_small_work: see defs.bzl. It applies to the shared programs.
      **defaults: test attributes of all targets. The size is "small" unless given.
    """
    tests = [file[:-len(".cc")] for file in find_files(["*_test"], ".cc", exclude)]
    for test in allocation_tests + standalone + slow + attributes.keys():
        if test not in tests:
            fail("test file %s.cc not found" % test)
    if not native.existing_rule("fixtures"):
        directory_library("fixtures", exclude = exclude, testonly = True, deps = deps + ["//third_party/system:gmock"])
    deps = deps + [":fixtures"]
    plain = [test for test in tests if test not in allocation_tests + standalone]
    hooked = name + "_with_hook"
    _test_program(name, plain, units, deps, is_small_work = is_small_work)
    _test_program(
        hooked,
        allocation_tests,
        allocation_units,
        deps,
        is_small_work = is_small_work,
        malloc = "//memory_optimization:allocation_hook",
        target_compatible_with = WITH_HOOK,
    )
    for test in tests:
        settings = dict({"size": "small"}, **defaults)
        settings.update(attributes.get(test, {}))
        if test in slow:
            settings["tags"] = settings.get("tags", []) + ["slow"]
        if test in standalone:
            libraries = deps + settings.pop("deps", []) + ["//third_party/system:gtest_main"]
            options = {key: settings.pop(key) for key in ["copts", "defines", "local_defines"] if key in settings}
            code = program_code(test, srcs = [test + ".cc"], deps = libraries, **options)
            cc_test(name = test, deps = [code], **settings)
        else:
            native.sh_test(
                name = test,
                srcs = [name if test in plain else hooked],
                args = ["--test_file=%s.cc" % test],
                **settings
            )
