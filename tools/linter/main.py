"""Lints C++ with clang-tidy, Python with flake8 and mypy (not tests), and shell scripts with shellcheck.

It checks all shell scripts, and the C++ and Python files added after release bb4beaa. Generated
*_pb2.py files are skipped. By default, clang-tidy gets only the files that differ from the commit
in tools/linter/base.txt, which has passed, or all of them if the clone lacks that commit.
clang-tidy passes are cached in ~/.cache/blixard-lint (or under $XDG_CACHE_HOME).

Exit codes: 0 no findings; 1 a finding, or a file was not analyzed; 2 wrong usage or a failed setup.
"""
import argparse
import os
import re
import subprocess
import sys
import tempfile
from pathlib import Path

import exemptions
from clang_tidy import ClangTidy

ROOT = Path(__file__).resolve().parents[2]
BASE = Path("tools/linter/base.txt")  # tools/qualify moves it
CPP = (".cc", ".h")


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser("tools/lint", description=__doc__, allow_abbrev=False,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("files", metavar="FILE", nargs="*", help="check only these files, even if they are exempt")
    parser.add_argument("--all", action="store_true", help="also give clang-tidy the files that have not changed")
    parser.add_argument("--seconds", metavar="N", type=int, help="time limit for clang-tidy; files that it does not "
                        "reach fail (default: 900 with FILE, otherwise none)")
    parser.add_argument("--update-exempt", action="store_true",
                        help=f"record moved and deleted files in {exemptions.LIST}, then exit")
    parser.add_argument("--no-install", action="store_true", help="fail instead of installing missing Debian packages")
    arguments = parser.parse_args()
    if arguments.all and arguments.files:
        parser.error("--all cannot be combined with FILE")
    if arguments.seconds is None and arguments.files:
        arguments.seconds = 900
    for name in arguments.files:
        if not Path(name).is_file():
            parser.error(f"file {name} not found")
    arguments.files = [os.path.relpath(Path(name).resolve(), ROOT) for name in arguments.files]
    return arguments


def is_script(name: str, suffix: str, interpreter: bytes) -> bool:
    with open(name, "rb") as file:
        return name.endswith(suffix) or re.match(rb"#!.*\b" + interpreter + rb"\b", file.readline(200)) is not None


def find_unchanged_cpp() -> set[str]:
    """The C++ files that are as in the base commit. Empty if the clone lacks that commit."""
    base = BASE.read_text().strip() if BASE.is_file() else ""
    if subprocess.run(["git", "cat-file", "-e", "--", f"{base}^{{commit}}"], capture_output=True).returncode:
        print(f"clang-tidy gets every file, because this clone lacks the commit in {BASE}", flush=True)
        return set()
    linted = set(exemptions.git("ls-tree", "-rz", "--name-only", base).split("\0"))
    changed = set(exemptions.git("diff", "-z", "--name-only", "--no-renames", base, "--").split("\0"))
    return {name for name in linted - changed if name.endswith(CPP)}


def select_files(project: set[str], arguments: argparse.Namespace) -> list[str]:
    if arguments.files:
        return list(arguments.files)
    files = project - exemptions.find_exempt(project)
    return sorted(files if arguments.all else files - find_unchanged_cpp())


def check(command: list[str], files: list[str]) -> bool:
    return not files or subprocess.call(command + files) == 0


def lint(files: list[str], protos: list[str], seconds: int | None, scratch: Path) -> bool:
    shell = [name for name in files if is_script(name, ".sh", rb"(ba)?sh")]
    python = [name for name in files if is_script(name, ".py", rb"python3?") and not name.endswith("_pb2.py")]
    typed = [name for name in python if not name.startswith("tests/")]
    cpp = [name for name in files if name.endswith(CPP)]
    mypy = [sys.executable, "-m", "mypy", "--strict", "--ignore-missing-imports", "--follow-imports=silent",
            "--scripts-are-modules", "--no-error-summary", f"--cache-dir={os.devnull}",
            "--config-file=tools/linter/mypy.ini"]
    return all([
        check(["shellcheck", "--external-sources", "--severity=warning"], shell),
        check([sys.executable, "-m", "flake8", "--max-line-length=120"], python),
        check(mypy, typed),
        not cpp or ClangTidy(scratch, seconds).run(cpp, protos),
    ])


def main() -> int:
    arguments = parse_arguments()
    os.chdir(ROOT)
    project = exemptions.project_files()
    if arguments.update_exempt:
        exemptions.save(exemptions.find_exempt(project))
        return 0
    files = select_files(project, arguments)
    protos = [name for name in project if name.endswith(".proto")]
    with tempfile.TemporaryDirectory() as scratch:
        return 0 if lint(files, protos, arguments.seconds, Path(scratch)) else 1


if __name__ == "__main__":
    try:
        sys.exit(main())
    except (OSError, subprocess.CalledProcessError) as error:
        print(f"tools/lint: {error}", file=sys.stderr)
        sys.exit(2)
