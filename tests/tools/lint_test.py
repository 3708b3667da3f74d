#!/usr/bin/python3
"""Runs tools/lint on small repositories. tools/qualify starts it, since it needs git and the linters."""
import os
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
BUG = "inline int Read() {\n  int* pointer = nullptr;\n  return *pointer;\n}\n"
CLEAN = "int One() { return 1; }\n"
REWRITTEN = "".join(f"int Get{i}() {{ return {i}; }}\n" for i in range(50)) + BUG


class LintTest(unittest.TestCase):
    def setUp(self):
        self.scratch = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.repo = self.scratch / "repo"
        shutil.copytree(ROOT / "tools/linter", self.repo / "tools/linter")
        for name in (".clang-tidy", "tools/lint", "tools/packages.sh"):
            shutil.copy(ROOT / name, self.repo / name)
        scripts = "".join(f"{path.relative_to(ROOT)}\n" for path in ROOT.glob("tools/linter/*.py"))
        self.write("tools/linter/exempt.txt", scripts + "old.cc\n")
        self.write("old.cc", BUG)
        self.git("init")
        self.commit()

    def write(self, name, text):
        (self.repo / name).parent.mkdir(exist_ok=True)
        (self.repo / name).write_text(text)

    def git(self, *arguments):
        subprocess.run(["git", "-c", "user.name=Test", "-c", "user.email=test@example.com", *arguments],
                       cwd=self.repo, check=True, capture_output=True)

    def commit(self):
        self.git("add", "--all")
        self.git("commit", "--message=change")

    def use_shallow_clone(self):
        self.git("clone", "--depth=1", self.repo.as_uri(), self.scratch / "clone")
        self.repo = self.scratch / "clone"

    def expect(self, code, text="", *arguments):
        result = subprocess.run(["tools/lint", *arguments], cwd=self.repo, capture_output=True, text=True,
                                env={**os.environ, "XDG_CACHE_HOME": str(self.scratch)})
        self.assertEqual(result.returncode, code, result.stdout + result.stderr)
        self.assertIn(text, result.stdout)

    def test_null_dereference_fails_in_every_kind_of_new_file(self):
        for name in ("new.cc", "new.h", "tests/new_test.cc", "copy/old.cc"):
            self.write(name, BUG)
        self.expect(1, "core.NullDereference")
        self.commit()
        self.expect(1, "4 files, 0 cached, 4 failed")

    def test_null_dereference_after_assertions_fails(self):
        self.write("new_test.cc", "#include <gtest/gtest.h>\nint Get();\nTEST(A, B) {\n" + "EXPECT_EQ(Get(), 1);\n" * 5
                   + "int* pointer = nullptr;\n*pointer = 1;\n}\n")
        self.expect(1, "core.NullDereference")

    def test_use_after_move_fails(self):
        self.write("new.cc", "#include <string>\nauto F(std::string a) { auto b = std::move(a); return a.size(); }\n")
        self.expect(1, "cplusplus.Move")

    def test_old_file_is_exempt_unless_named(self):
        self.expect(0)
        self.expect(1, "core.NullDereference", "old.cc")

    def test_renamed_file_stays_exempt_after_rewrite(self):
        self.git("mv", "old.cc", "renamed.cc")
        self.expect(0)
        self.commit()
        self.write("renamed.cc", REWRITTEN)
        self.commit()
        self.expect(0)
        self.expect(0, "", "--update-exempt")
        self.commit()
        self.use_shallow_clone()
        self.expect(0)

    def test_shallow_clone_tells_moved_from_new_files(self):
        self.git("rm", "old.cc")
        self.write("moved/old.cc", REWRITTEN)
        self.write("new.cc", "int Divide(int a) { int zero = 0; return a / zero; }\n")
        self.commit()
        self.expect(1, "1 files, 0 cached, 1 failed")
        self.use_shallow_clone()
        self.expect(1, "1 files, 0 cached, 1 failed")

    def test_new_file_at_deleted_path_is_not_exempt(self):
        self.git("rm", "old.cc")
        self.commit()
        self.write("old.cc", BUG)
        self.expect(1, "core.NullDereference")

    def test_cache_depends_on_configuration_and_indirect_headers(self):
        self.write("inner.h", "constexpr int kDivisor = 1;\n")
        self.write("outer.h", '#include "inner.h"\n')
        self.write("new.cc", '#include "outer.h"\nint Divide(int a) { return a / kDivisor; }\n')
        self.expect(0, "0 cached")
        self.expect(0, "3 cached")
        self.write(".clang-tidy", (ROOT / ".clang-tidy").read_text() + "# changed\n")
        self.expect(0, "0 cached")
        self.write("inner.h", "constexpr int kDivisor = 0;\n")
        self.expect(1, "core.DivideZero")

    def mark_as_fully_linted(self):
        self.commit()
        self.write("tools/linter/base.txt", subprocess.check_output(["git", "rev-parse", "HEAD"], cwd=self.repo,
                                                                    text=True))
        self.commit()

    def test_clang_tidy_gets_only_files_that_differ_from_the_base(self):
        for name in ("same.cc", "committed.cc", "edited.h", "moved.cc", "reverted.cc"):
            self.write(name, f"// {name}\n{BUG}")
        self.mark_as_fully_linted()
        self.expect(0)
        for name in ("committed.cc", "reverted.cc", "old.cc"):
            self.write(name, REWRITTEN)
        self.git("mv", "moved.cc", "renamed.cc")
        self.commit()
        self.write("reverted.cc", f"// reverted.cc\n{BUG}")
        self.write("edited.h", BUG)
        self.write("untracked.cc", BUG)
        self.expect(1, "4 files, 0 cached, 4 failed")
        self.expect(1, "6 files, 0 cached, 6 failed", "--all")
        self.expect(1, "1 files, 0 cached, 1 failed", "same.cc")
        self.expect(2, "", "--all", "same.cc")

    def test_clone_without_the_base_lints_every_file(self):
        self.write("same.cc", BUG)
        self.mark_as_fully_linted()
        self.use_shallow_clone()
        self.expect(1, "1 files, 0 cached, 1 failed")
        for text in ("", "--help\n", "not a commit\n"):
            self.write("tools/linter/base.txt", text)
            self.expect(1, "1 files, 0 cached, 1 failed")

    def test_other_linters_get_unchanged_files(self):
        self.write("same.py", "import os\n")
        self.write("same.sh", "#!/bin/sh\ncd missing\n")
        self.mark_as_fully_linted()
        self.expect(1, "F401")
        self.expect(1, "SC2164")

    def test_unparsable_file_fails(self):
        self.write("new.cc", '#include "missing.h"\n')
        self.expect(1, "file not found")

    def test_file_that_needs_the_rest_of_its_unit_fails(self):
        self.write("shared.h", "#pragma once\n#include <vector>\n")
        self.write("sibling.h", "#pragma once\nint Sibling();\n")
        includes = '#include <string>\n#include "shared.h"\n#include "sibling.h"\n'
        for name in "abc":
            self.write(f"{name}.cc", includes + "static int Local() { return 1; }\nint F() { return Local(); }\n")
        for name, use in {"system": "std::string().size()", "project": "Sibling()", "local": "Local()"}.items():
            self.write(f"{name}.cc", f'#include "shared.h"\nauto G() {{ return {use}; }}\n')
        self.expect(1, "8 files, 0 cached, 3 failed")

    def test_nested_precompiled_headers_hide_no_fault(self):
        self.write("buggy.h", "#pragma once\n#include <string>\n" + BUG)
        self.write("incomplete.h", "#pragma once\n#include <string>\nabsl::Status Get();\n")
        for name in "abcdefgh":
            self.write(f"outer_{name}.cc", '#include "buggy.h"\n')
        for name in "abc":
            self.write(f"inner_{name}.cc", '#include "buggy.h"\n#include "absl/status/status.h"\n')
        self.write("user.cc", '#include "absl/status/status.h"\n#include "buggy.h"\n#include "incomplete.h"\n')
        self.expect(1, "14 files, 0 cached, 2 failed")
        self.expect(1, "undeclared identifier 'absl'")

    def test_macro_survives_a_parameter_of_its_name_in_a_later_layer(self):
        self.write("outer.h", "#pragma once\n#include <string>\n#define SAME(x) x\n")
        self.write("inner.h", '#pragma once\n#include "absl/status/status.h"\nvoid Set(int SAME);\n')
        for name in "abcdefgh":
            self.write(f"outer_{name}.cc", '#include "outer.h"\n')
        for name in "abc":
            self.write(f"inner_{name}.cc", '#include "outer.h"\n#include "inner.h"\nint one = SAME(1);\n')
        self.expect(0, "13 files, 0 cached, 0 failed")

    def test_unreached_file_fails(self):
        self.write("new.cc", CLEAN)
        self.expect(1, "new.cc: not analyzed", "--seconds", "0")
        self.expect(0, "0 cached")

    def test_python_tests_get_flake8_but_not_mypy(self):
        self.write("tests/new_test.py", "import os\n")
        self.expect(1, "F401")
        self.write("tests/new_test.py", 'count: int = "one"\n')
        self.expect(0)
        self.write("new.py", 'count: int = "one"\n')
        self.expect(1, "Incompatible types")

    def test_generated_python_is_skipped_but_its_callers_are_not(self):
        self.write("messages_pb2.py", "import os\n")
        self.expect(0)
        self.write("new.py", "from google.protobuf.message import Message\n\nkinds: int = [Message]\n")
        self.expect(1, "Incompatible types")


if __name__ == "__main__":
    unittest.main()
