"""Runs clang-tidy on C++ files, and caches passes by content.

Each source file and header is compiled alone, so this also finds a file that compiles only as part of a unit.
"""
import hashlib
import os
import re
import subprocess
import time
from collections import defaultdict
from concurrent.futures import ThreadPoolExecutor
from functools import cache
from pathlib import Path

TIDY = "clang-tidy-19"
INCLUDE = re.compile(r'^\s*#\s*include\s*["<]([^">]+)[">]', re.MULTILINE)
# Precompiling costs about as much as parsing the same headers for two files.
MIN_FILES_TO_PRECOMPILE = 3
# System headers that no macro of the including file configures: the standard library's, and those of these libraries.
SELF_CONTAINED = re.compile(r"[a-z_]+|(absl|fmt|glog|gmock|gtest|google|grpcpp)/.*\.h|CLI/CLI\.hpp")
# Files that agree on which of these they include share a precompiled header.
EXPENSIVE = ("absl/status/statusor.h", "glog/logging.h", "gtest/gtest.h", "gmock/gmock.h", "grpcpp/grpcpp.h",
             "CLI/CLI.hpp", "placement.pb.h", "operations.pb.h", "lifecycle.pb.h", "scheduler/state/ledger.h")
CACHE_SECONDS = 30 * 24 * 3600


@cache
def includes_of(path: Path) -> list[str]:
    """Ignores #if, so it can only list too much."""
    return INCLUDE.findall(path.read_text(errors="replace"))


@cache
def headers_of(path: Path, generated: Path) -> list[Path]:
    """The project and generated headers that the file includes directly."""
    directories = (path.parent, Path(), generated)
    candidates = (directory / include for include in includes_of(path) for directory in directories)
    return [header.resolve() for header in candidates if header.is_file()]


@cache
def digest_of(path: Path) -> bytes:
    return hashlib.sha256(path.read_bytes()).digest()


def toolchain_digest() -> bytes:
    """Covers the configuration, this script, clang-tidy and the packages that provide system headers."""
    versions = subprocess.check_output([TIDY, "--version"])
    versions += subprocess.check_output(["dpkg-query", "--show", TIDY, "lib*-dev", "prometheus-cpp-dev"])
    inputs = [Path(".clang-tidy"), Path(__file__)]
    return hashlib.sha256(versions + b"".join(map(digest_of, inputs))).digest()


class ClangTidy:
    def __init__(self, scratch: Path, deadline: float) -> None:
        """`deadline` is on the monotonic clock."""
        self.scratch = scratch
        self.deadline = deadline
        self.flags = ["-std=c++20", "-I.", "-isystem", str(scratch), "-isystem", "/usr/include/libxml2"]
        self.toolchain = toolchain_digest()
        self.precompiled: dict[str, Path] = {}
        self.passes = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "blixard-lint"
        self.passes.mkdir(parents=True, exist_ok=True)

    def run(self, files: list[str], protos: list[str]) -> bool:
        """Returns whether every file was analyzed, now or earlier, without a finding."""
        self.trim_cache()
        for proto in protos:
            subprocess.check_call(["protoc", f"--cpp_out={self.scratch}", f"--grpc_out={self.scratch}",
                                   "--plugin=protoc-gen-grpc=/usr/bin/grpc_cpp_plugin", proto])
        pending = [name for name in files if not self.cache_entry(name).exists()]
        with ThreadPoolExecutor(len(os.sched_getaffinity(0))) as pool:
            list(pool.map(self.precompile, self.group(pending)))
            failed = list(pool.map(self.analyze, pending)).count(False)
        print(f"clang-tidy: {len(files)} files, {len(files) - len(pending)} cached, {failed} failed")
        return failed == 0

    def inputs(self, name: str) -> list[Path]:
        """The file, and all project and generated headers that it includes directly or indirectly."""
        found = [Path(name).resolve()]
        seen = set(found)
        for path in found:
            new = [header for header in headers_of(path, self.scratch) if header not in seen]
            found += new
            seen.update(new)
        return found

    def cache_entry(self, name: str) -> Path:
        key = self.toolchain + name.encode() + b"".join(map(digest_of, self.inputs(name)))
        return self.passes / hashlib.sha256(key).hexdigest()

    def trim_cache(self) -> None:
        for entry in self.passes.iterdir():
            if entry.stat().st_mtime < time.time() - CACHE_SECONDS:
                entry.unlink(missing_ok=True)

    def shareable_headers(self, name: str) -> set[str]:
        """The headers that the file includes, directly or indirectly, and that can be parsed ahead of it."""
        inputs = self.inputs(name)
        system = {include for path in inputs for include in includes_of(path) if SELF_CONTAINED.fullmatch(include)}
        return system | {str(path) for path in inputs[1:] if path.suffix == ".h"}

    def group(self, files: list[str]) -> list[list[str]]:
        """Groups files that include the same expensive headers."""
        groups = defaultdict(list)
        for name in files:
            headers = self.shareable_headers(name)
            groups[tuple(any(header.endswith(marker) for header in headers) for marker in EXPENSIVE)].append(name)
        return [group for group in groups.values() if len(group) >= MIN_FILES_TO_PRECOMPILE]

    def precompile(self, files: list[str]) -> None:
        """Precompiles only headers that all of the files include, so that it hides no missing #include."""
        headers = set.intersection(*map(self.shareable_headers, files))
        source = self.scratch / (hashlib.sha256(files[0].encode()).hexdigest() + ".h")
        source.write_text("".join(f'#include "{header}"\n' for header in sorted(headers)))
        pch = source.with_suffix(".pch")
        command = ["clang++-19", *self.flags, "-w", "-fpch-instantiate-templates", "-xc++-header", str(source)]
        # If a header is broken, the analysis of its users reports the error.
        if subprocess.run([*command, "-o", pch], capture_output=True).returncode == 0:
            self.precompiled.update(dict.fromkeys(files, pch))

    def analyze(self, name: str) -> bool:
        language = "-xc++-header" if name.endswith(".h") else "-xc++"
        command = [TIDY, "--quiet", "--config-file=.clang-tidy", name, "--", language, *self.flags]
        if name in self.precompiled:
            command += ["-include-pch", str(self.precompiled[name])]
        try:
            result = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, errors="replace",
                                    timeout=max(0, self.deadline - time.monotonic()))
        except subprocess.TimeoutExpired:
            print(f"{name}: not analyzed within the time limit", flush=True)
            return False
        if result.returncode != 0:
            print(f"{result.stdout}{name}: clang-tidy exited with {result.returncode}", flush=True)
            return False
        # The key describes the contents at the start of the run, which an editor may have changed since.
        if all(digest_of(path) == digest_of.__wrapped__(path) for path in self.inputs(name)):
            self.cache_entry(name).touch()
        return True
