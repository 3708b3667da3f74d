"""Runs clang-tidy on C++ files, and caches passes by content.

Each source file and header is compiled alone, so this also finds a file that compiles only as part of a unit.
"""
import hashlib
import os
import re
import subprocess
import time
from concurrent.futures import Future, ThreadPoolExecutor
from functools import cache
from pathlib import Path

from header_tree import Layer, plan_layers

TIDY = "clang-tidy-22"
INCLUDE = re.compile(r'^\s*#\s*include\s*["<]([^">]+)[">]', re.MULTILINE)
# System headers that no macro of the including file configures: the standard library's, and those of these libraries.
SELF_CONTAINED = re.compile(r"[a-z_]+|(absl|fmt|glog|gmock|gtest|google|grpcpp)/.*\.h|(CLI|nlohmann)/.*\.hpp")
# In a chain, clang 19 loses an earlier layer's macro if a later layer declares its name, unless that layer also defines
# it again. libstdc++'s __N is a parameter in the x86 intrinsics.
KEEP_MACROS = '#pragma push_macro("__N")\n#pragma pop_macro("__N")\n'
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
    """Covers the configuration, these scripts, clang-tidy and the packages that provide system headers."""
    versions = subprocess.check_output([TIDY, "--version"])
    versions += subprocess.check_output(["dpkg-query", "--show", TIDY, "lib*-dev", "prometheus-cpp-dev"])
    inputs = [Path(".clang-tidy"), Path(__file__), Path(__file__).with_name("header_tree.py")]
    return hashlib.sha256(versions + b"".join(map(digest_of, inputs))).digest()


class ClangTidy:
    def __init__(self, scratch: Path, seconds: int | None) -> None:
        """`seconds` is the time limit from now on, or None for no limit."""
        self.scratch = scratch
        self.deadline = None if seconds is None else time.monotonic() + seconds
        self.flags = ["-std=c++23", "-I.", "-isystem", str(scratch), "-isystem", "/usr/include/libxml2"]
        self.toolchain = toolchain_digest()
        self.precompiled: dict[Layer, Future[list[str]]] = {}
        self.passes = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "blixard-lint"
        self.passes.mkdir(parents=True, exist_ok=True)

    def run(self, files: list[str], protos: list[str]) -> bool:
        """Returns whether every file was analyzed, now or earlier, without a finding."""
        self.trim_cache()
        for proto in protos:
            subprocess.check_call(["protoc", f"--cpp_out={self.scratch}", f"--grpc_out={self.scratch}",
                                   "--plugin=protoc-gen-grpc=/usr/bin/grpc_cpp_plugin", proto])
        pending = [name for name in files if not self.cache_entry(name).exists()]
        layers = plan_layers({name: self.shareable_headers(name) for name in pending})
        deepest = {name: layer for layer in layers for name in layer.files}
        # A task waits only for one that was submitted before it, so the pool cannot deadlock.
        with ThreadPoolExecutor(len(os.sched_getaffinity(0))) as pool:
            for number, layer in enumerate(layers):
                self.precompiled[layer] = pool.submit(self.precompile, layer, self.scratch / f"layer{number}.h")
            failed = list(pool.map(self.analyze, pending, map(deepest.get, pending))).count(False)
        print(f"clang-tidy: {len(files)} files, {len(files) - len(pending)} cached, {failed} failed")
        return failed == 0

    def seconds_left(self) -> float | None:
        return None if self.deadline is None else max(0, self.deadline - time.monotonic())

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

    def flags_of(self, layer: Layer | None) -> list[str]:
        """Waits until the layer is precompiled, and returns the compiler flags of its users."""
        return self.precompiled[layer].result() if layer else self.flags

    def precompile(self, layer: Layer, source: Path) -> list[str]:
        source.write_text("".join(f'#include "{header}"\n' for header in sorted(layer.headers)) + KEEP_MACROS)
        pch = str(source.with_suffix(".pch"))
        inherited = self.flags_of(layer.parent)
        command = ["clang++-22", *inherited, "-w", "-fpch-instantiate-templates", "-xc++-header", str(source)]
        # If a header is broken, the analysis of its users reports the error.
        if self.seconds_left() == 0 or subprocess.run([*command, "-o", pch], capture_output=True).returncode:
            return inherited
        return [*self.flags, "-include-pch", pch]

    def analyze(self, name: str, layer: Layer | None) -> bool:
        language = "-xc++-header" if name.endswith(".h") else "-xc++"
        command = [TIDY, "--quiet", "--config-file=.clang-tidy", name, "--", language, *self.flags_of(layer)]
        try:
            result = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, errors="replace",
                                    timeout=self.seconds_left())
        except subprocess.TimeoutExpired:
            print(f"{name}: not analyzed within the time limit", flush=True)
            return False
        # clang 19 misreads a few chains, so a crash or a compiler error counts only without any layer.
        if layer and (result.returncode < 0 or "[clang-diagnostic-error]" in result.stdout):
            return self.analyze(name, layer.parent)
        if result.returncode != 0:
            print(f"{result.stdout}{name}: clang-tidy exited with {result.returncode}", flush=True)
            return False
        # The key describes the contents at the start of the run, which an editor may have changed since.
        if all(digest_of(path) == digest_of.__wrapped__(path) for path in self.inputs(name)):
            self.cache_entry(name).touch()
        return True
