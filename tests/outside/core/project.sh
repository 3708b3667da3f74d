# shellcheck shell=bash
# Shared by these tests. They work in $work, on a clone of the HEAD commit in $blixard.
# shellcheck source=tests/outside/platforms/platform.sh
. "$TEST_SRCDIR/$TEST_WORKSPACE/tests/outside/platforms/platform.sh"

work=$cache/$(basename "${0%_test*}")
blixard=$work/blixard
mkdir -p "$work"
clone_into "$blixard"

# enter_project DIRECTORY...   makes a project of these directories' files, outside the clone.
enter_project() {
  local directory
  mkdir -p "$work/project"
  cd "$work/project" || exit 1
  for directory in "$@"; do cp -rp "$blixard/$directory/." .; done
  sed -i "s|/path/to/blixard|$blixard|" WORKSPACE
}

# Debian's Bazel, even if another lies beside g++. Without a server, so that `time` sees all of Bazel's work.
run_bazel() { in_clean_environment /usr/bin/bazel --batch --output_base="$work/output" "$@"; }

# timed COMMAND...
timed() {
  local TIMEFORMAT="$1 took %U s of user time and %S s of system time"
  time "$@"
}

# must_not_load PROGRAM EXPRESSION
must_not_load() {
  local libraries
  libraries=$(ldd "$1")
  if grep -E "$2" <<<"$libraries"; then fail "$1 loads the libraries above"; fi
}

must_not_load_grpc() { must_not_load "$1" 'lib(grpc|protobuf|ssl|crypto|nghttp2)'; }

# Installs conda-forge's Abseil in $abseil.
install_abseil() {
  abseil=$cache/abseil
  conda_environment "$abseil" libabseil=20260107
}

must_load_only_that_abseil() {
  ldd "$1" | grep -F "=> $abseil/lib/libabsl_status" || fail "$1 does not load the Abseil in $abseil"
  must_not_load "$1" '=> /(usr/)?lib/.*libabsl'
}

# must_not_link COMMAND...
must_not_link() {
  if "$@" >"$work/mismatch.log" 2>&1; then fail "two Abseils were linked by: $*"; fi
  grep -E '(multiple definition|undefined (reference|symbol)).*Abseil' "$work/mismatch.log" ||
    fail "the error does not name Abseil: $(cat "$work/mismatch.log")"
}
