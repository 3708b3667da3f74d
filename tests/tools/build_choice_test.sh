#!/usr/bin/env bash
# Which build the demo, the lab and a plain `bazel test` select. Bazel, clang and dpkg are replaced by scripts.
set -euo pipefail
cd "$TEST_SRCDIR/$TEST_WORKSPACE"
fakes=$TEST_TMPDIR/bin
mkdir "$fakes"
export PATH=$fakes:$PATH XDG_CACHE_HOME=$TEST_TMPDIR BAZEL_REAL=$fakes/bazel-real

fake() {
  printf '#!/usr/bin/env bash\n%s\n' "$2" >"$fakes/$1"
  chmod +x "$fakes/$1"
}

# expect PATTERN COMMAND...   matches the command's output, joined into one line.
expect() {
  local output
  output=$("${@:2}" 2>&1 | paste -sd' ') || true
  # shellcheck disable=SC2053
  [[ $output == $1 ]] || { echo "${*:2}: want \"$1\", got \"$output\""; exit 1; }
}

fake bazel 'echo "bazel $*"; exit 1'
# shellcheck disable=SC2016
fake bazel-real '[ "$1" = --version ] || sed -n "s/^test //p" "${1#--bazelrc=}"'
fake clang-22 'echo /usr/bin/ld.lld'
fake dpkg-query 'echo install ok installed'
fake apt-get 'echo apt has failed; exit 100'
fake sudo '"$@"'
for program in libvirtd virsh qemu-system-x86_64 adduser busybox ip; do fake "$program" :; done

quick='making the quick build*bazel build --config=opt --config=quick --show*'
release='making the release build*bazel build --config=opt --show*'
expect "$quick" tools/demo
expect "$quick" tools/demo --nodes /dev/null
expect "$quick" tools/demo --vms
expect "$quick" tools/lab
expect "$release" tools/demo --release
expect "$release" tools/demo --trace=/dev/null
expect "$release" tools/demo --vms --release
expect "$release" tools/demo --vms --footprint
expect "$release" tools/lab --release

expect '--config=opt --config=quick' tools/bazel test //...
expect '--config=opt --config=quick' tools/bazel test //tests/tools:all
expect '--config=opt --config=quick --test_tag_filters=' tools/bazel test //tests/tools:help_test
expect '--config=opt --config=quick' tools/bazel test --target_pattern_file=targets
expect '' tools/bazel test --config=opt //...
expect '' tools/bazel test -c dbg //...

# Without the linker, and then without the compiler.
fake dpkg-query '[[ $* == *lld-22 ]] || echo install ok installed'
for clang in 'echo ld.lld' 'exit 127'; do
  fake clang-22 "$clang"
  expect "clang 22 or lld is unavailable*$release" tools/demo --no-install
  expect "*clang 22 or lld is unavailable*$release" tools/demo
  expect '--config=opt' tools/bazel test //...
done
