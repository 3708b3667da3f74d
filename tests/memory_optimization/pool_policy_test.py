#!/usr/bin/env python3
"""A pool whose default policy cannot reset its objects does not compile, and the error names both cures."""

import subprocess
import unittest

PROGRAM = """
#include <sstream>
#include <vector>
#include "memory_optimization/object_pool.h"
#include "memory_optimization/vector_pool.h"
using namespace blixard::memory;
using Bytes = std::vector<char>;
struct Plain { bool is_admin; };
struct Tagged : Bytes { bool is_admin; };
struct EmptyReset { void Reset() {} };
class PrivateReset { void Reset(); };
Bytes MakeBytes();
"""


def compile_pools(*pools: str) -> subprocess.CompletedProcess[str]:
    uses = "".join(f"{pool}.Acquire().Reset();" for pool in pools)
    command = ["g++", "-std=c++23", "-DBLIXARD_NO_GLOG_MACROS", "-fsyntax-only", "-I.", "-xc++", "-"]
    return subprocess.run(command, input=f"{PROGRAM} void Use() {{ {uses} }}", capture_output=True, text=True,
                          check=False)


class PoolPolicyTest(unittest.TestCase):
    def assert_each_is_refused(self, *pools: str) -> None:
        errors = [line for line in compile_pools(*pools).stderr.splitlines() if "error:" in line]
        self.assertEqual(len(errors), len(pools), errors)
        for error in errors:
            self.assertRegex(error, r"static assertion failed.*Reset\(\).*KeepContent")

    def test_types_that_would_keep_their_content_are_refused(self) -> None:
        types = ["int", "Plain", "Tagged", "PrivateReset", "std::stringstream"]
        self.assert_each_is_refused(*(f'ObjectPool<{each}>("pool")' for each in types))

    def test_a_container_from_a_factory_is_refused(self) -> None:
        self.assert_each_is_refused('ObjectPool<Bytes>("pool", {}, MakeBytes)')

    def test_a_stream_is_not_cleared_like_a_container(self) -> None:
        self.assert_each_is_refused('ObjectPool<std::ostringstream, ClearKeepingCapacity<>>("pool")')

    def test_both_cures_compile(self) -> None:
        result = compile_pools('ObjectPool<EmptyReset>("pool")', 'ObjectPool<Plain, KeepContent>("pool")',
                               'ObjectPool<Bytes, KeepContent>("pool", {}, MakeBytes)')
        self.assertEqual(result.returncode, 0, result.stderr)


if __name__ == "__main__":
    unittest.main()
