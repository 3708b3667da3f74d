"""Runs clang-tidy on C++ files, each header on its own, and caches passes by content."""
import hashlib
import os
import re
import subprocess
import time
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from functools import cache
from pathlib import Path

TIDY = "clang-tidy-19"
INCLUDE = re.compile(r'^\s*#\s*include\s*["<]([^">]+)[">]', re.MULTILINE)
# Precompiling costs about as much as parsing the same headers for two files.
MIN_FILES_TO_PRECOMPILE = 3
# Files in tools/cc that list project headers. Each is precompiled for the files that include one of its headers.
PROJECT_PARTS = ("api", "scheduler", "replicated")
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
    inputs = [Path(".clang-tidy"), Path(__file__), *sorted(Path("tools/cc").glob("*.h"))]
    return hashlib.sha256(versions + b"".join(map(digest_of, inputs))).digest()


class ClangTidy:
    def __init__(self, scratch: Path, deadline: float) -> None:
        """`deadline` is on the monotonic clock."""
        self.scratch = scratch
        self.deadline = deadline
        self.flags = ["-std=c++20", "-I.", "-isystem", str(scratch), "-isystem", "/usr/include/libxml2"]
        self.toolchain = toolchain_digest()
        self.passes = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "blixard-lint"
        self.passes.mkdir(parents=True, exist_ok=True)

    def run(self, files: list[str], protos: list[str]) -> bool:
        """Returns whether every file was analyzed, now or earlier, without a finding."""
        self.trim_cache()
        for proto in protos:
            subprocess.check_call(["protoc", f"--cpp_out={self.scratch}", f"--grpc_out={self.scratch}",
                                   "--plugin=protoc-gen-grpc=/usr/bin/grpc_cpp_plugin", proto])
        pending = [name for name in files if not self.cache_entry(name).exists()]
        users = Counter(map(self.precompiled_header, pending))
        with ThreadPoolExecutor(len(os.sched_getaffinity(0))) as pool:
            list(pool.map(self.precompile, [pch for pch in users if users[pch] >= MIN_FILES_TO_PRECOMPILE]))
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

    def precompiled_header(self, name: str) -> Path:
        """Named after the headers in tools/cc that it combines."""
        inputs = self.inputs(name)
        includes = {include for path in inputs for include in includes_of(path)}
        libraries = {include.split("/")[0] for include in includes}
        optional = {"grpc": {"grpcpp", "google"}, "gmock": {"gtest", "gmock"}, "cli11": {"CLI"}}
        parts = ["system", *(part for part in optional if libraries & optional[part])]
        for part in PROJECT_PARTS:
            header = Path(f"tools/cc/{part}.h")
            if not header.exists():
                continue
            listed = {include.replace(".grpc.pb", ".pb") for include in includes_of(header)}
            # The include guard would skip a header that is itself precompiled.
            if includes & listed and inputs[0] not in self.inputs(str(header)):
                parts.append(part)
        return self.scratch / ("-".join(parts) + ".pch")

    def precompile(self, pch: Path) -> None:
        source = pch.with_suffix(".h")
        source.write_text("".join(f'#include "tools/cc/{part}.h"\n' for part in pch.stem.split("-")))
        subprocess.check_call(["clang++-19", *self.flags, "-w", "-fpch-instantiate-templates", "-xc++-header", source,
                               "-o", pch])

    def analyze(self, name: str) -> bool:
        language = "-xc++-header" if name.endswith(".h") else "-xc++"
        command = [TIDY, "--quiet", "--config-file=.clang-tidy", name, "--", language, *self.flags]
        if (pch := self.precompiled_header(name)).exists():
            command += ["-include-pch", str(pch)]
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
