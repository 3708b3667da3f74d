#!/usr/bin/env python3
"""Public headers that exchange Abseil's types with compiled code have the guard, and the guard works."""

import functools
import re
import subprocess
import tempfile
import unittest
from pathlib import Path

GUARD = "memory_optimization/linking/abseil_guard.h"

# They use Abseil only in inline code, so they must not bring the guard into a program with another Abseil.
UNGUARDED = {
    "memory_optimization/columns.h",
    "memory_optimization/cow.h",
    "memory_optimization/flat_map.h",
    "memory_optimization/inline_string.h",
    "memory_optimization/interned_constant.h",
    "memory_optimization/interned_string.h",
    "memory_optimization/small_vec.h",
    "raft/core/checksum.h",
    "raft/core/replica_role.h",
    "raft/runtime/stage_latencies.h",
    # But for PoolRegistry::ForEach, whose symbol already names the Abseil of its parameter.
    "memory_optimization/object_pool.h",
    "memory_optimization/pool_registry.h",
    "memory_optimization/vector_pool.h",
}


@functools.cache
def code(header: str) -> str:
    return re.sub(r"//.*", "", Path(header).read_text())


@functools.cache
def reached(header: str) -> frozenset[str]:
    """The header, and those of this project that it includes at any depth."""
    included = [each for each in re.findall(r'#include "(.*)"', code(header)) if Path(each).exists()]
    return frozenset([header]).union(*map(reached, included))


class CoverageTest(unittest.TestCase):
    def test_headers_that_use_abseil_include_the_guard(self) -> None:
        listed = re.findall(r'"(.*)"', code("tests/public_headers/all_headers_with_agent.inc"))
        public = [header for header in listed if not Path(header).match("memory_optimization/*/*")]
        users = {header for header in public
                 if Path(header).exists() and any("absl::" in code(each) for each in reached(header))}
        self.assertIn("raft/runtime/replica.h", users)
        self.assertEqual({header for header in users if GUARD not in reached(header)}, UNGUARDED)


class LinkTest(unittest.TestCase):
    def setUp(self) -> None:
        self.work = Path(self.enterContext(tempfile.TemporaryDirectory()))
        # All that the guard reads of another Abseil.
        (self.work / "other/absl/base").mkdir(parents=True)
        (self.work / "other/absl/base/config.h").write_text("#define ABSL_OPTION_INLINE_NAMESPACE_NAME other\n")
        self.other = f"-I{self.work}/other"

    def compile(self, source: str, *flags: str) -> subprocess.CompletedProcess[str]:
        warnings = ["-Wall", "-Wextra", "-Werror", "-Wno-cpp"]  # Debian's Abseil causes a #warning
        command = ["g++", "-std=c++23", "-O2", "-fPIC", *warnings, "-I.", "-xc++", "-", "-xnone"]
        return subprocess.run([*command, *flags], input=f'#include "{GUARD}"\n{source}', capture_output=True,
                              text=True, check=False)

    def test_only_the_same_abseil_links(self) -> None:
        library = f"{self.work}/library.o"
        self.assertEqual(self.compile("int Call() { return 0; }", "-c", "-o", library).returncode, 0)
        program = "int Call(); int main() { return Call(); }"
        for flags in [[], ["-ffunction-sections", "-Wl,--gc-sections"], ["-flto"], ["-shared"]]:
            with self.subTest(flags=flags):
                flags += [library, "-o", f"{self.work}/program"]
                same = self.compile(program, *flags)
                self.assertEqual(same.returncode, 0, same.stderr)
                other = self.compile(program, self.other, *flags)
                self.assertNotEqual(other.returncode, 0)
                self.assertIn("must_use_the_same_Abseil", other.stderr)

    def test_a_header_alone_needs_no_library(self) -> None:
        result = self.compile("int main() {}", self.other, "-o", f"{self.work}/program")
        self.assertEqual(result.returncode, 0, result.stderr)


if __name__ == "__main__":
    unittest.main()
