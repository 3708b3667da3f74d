# shellcheck shell=bash
# Shared by the platform tests, which build the checkout's HEAD commit. They start from scratch, unless
# BLIXARD_PLATFORM_CACHE names a directory in which to keep roots, environments and build caches between runs.
PATH=$PATH:/usr/sbin:${BLIXARD_USER_PATH:-/usr/local/bin}
checkout=$(dirname "$(dirname "$(readlink -f "$TEST_SRCDIR/$TEST_WORKSPACE/tools/test")")")
cache=${BLIXARD_PLATFORM_CACHE:-$TEST_TMPDIR}
mkdir -p "$cache/home"

# The PATH of nested builds: the directories of the user's GCC and CMake, and then Debian's.
clean_path=$(PATH=${BLIXARD_USER_PATH:-$PATH} command -v g++ cmake | xargs -d '\n' dirname | uniq | paste -sd:)
clean_path+=:/usr/sbin:/usr/bin:/sbin:/bin

fail() {
  echo "$1" >&2
  exit 1
}

require() {
  local program
  for program in "$@"; do
    command -v "$program" >/dev/null || fail "$program is not on PATH; see tests/README.md"
  done
}

# clone_into DIRECTORY   creates or updates a clone.
clone_into() {
  [ -d "$1/.git" ] || git init --quiet --initial-branch=main "$1"
  git -C "$1" fetch --quiet "$checkout" HEAD
  git -C "$1" reset --quiet --hard FETCH_HEAD
}

# Prints the Debian mirror that this machine uses.
debian_mirror() {
  # shellcheck disable=SC2016
  apt-get indextargets --format '$(REPO_URI)' 'Label: Debian' | sed -n 1p | grep . ||
    fail "apt knows no Debian mirror; run apt-get update"
}

# private_apt RELEASE ARCHITECTURE DIRECTORY ARGUMENT...
# Runs apt-get in DIRECTORY, as on a Debian RELEASE with nothing installed. Leaves this machine's apt state alone.
private_apt() {
  local apt=$3 mirror
  local options=(-qq -o APT::Architecture="$2" -o APT::Architectures="$2" -o APT::Sandbox::User="$(id -un)"
    -o Dir::Etc::sourcelist="$apt/sources.list" -o Dir::Etc::sourceparts="$apt/none" -o Debug::NoLocking=yes
    -o Dir::State::lists="$apt/lists" -o Dir::State::status=/dev/null -o Dir::Cache="$apt")
  mirror=$(debian_mirror)
  mkdir -p "$apt"/{lists/partial,archives/partial,none}
  echo "deb $mirror $1 main" >"$apt/sources.list"
  apt-get "${options[@]}" update
  env -C "$apt" apt-get "${options[@]}" "${@:4}"
}

# conda_environment DIRECTORY PACKAGE...   installs the packages from conda-forge, unless an earlier run did.
conda_environment() {
  local prefix=$1
  shift
  [ "$(cat "$prefix/packages" 2>/dev/null)" != "$*" ] || return 0
  require micromamba
  rm -rf "$prefix"
  HOME=$cache/home micromamba create --yes --quiet --prefix "$prefix" --override-channels --channel conda-forge "$@"
  echo "$*" >"$prefix/packages"
}

# in_clean_environment [NAME=VALUE...] COMMAND...   hides the outer Bazel's variables from a nested one.
in_clean_environment() {
  env -i HOME="$cache/home" USER="$(id -un)" PATH="$clean_path" "$@"
}
