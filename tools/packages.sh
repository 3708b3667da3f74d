# shellcheck shell=bash
# The project's dependencies. Sourced by the commands in tools/.
#   ensure_packages install|refuse [programs|clang|agent|vms|browser|all|outside|test|chaos|lint]
# Installs missing packages on Debian 12 and 13, unless told to refuse. On other systems it only checks. "programs" is
# the subset that blixardd and blixardctl need, "agent" adds what blixard-agent needs, and "vms" also libvirtd and QEMU.
# "clang" adds only the tests' compiler and linker to "programs", and "outside" adds RocksDB to "all".
# Writes to standard error; exits with 2 if something is still missing. Debian has no GCC 16, so that is only checked.
# shellcheck source=tools/search_paths.sh
. "$(dirname "${BASH_SOURCE[0]}")/search_paths.sh"

# blixard_packages [programs|clang|agent|vms|browser|all|outside|test|chaos|lint]
# Prints: Debian package, how to detect it elsewhere (see is_available), purpose.
blixard_packages() {
  cat <<'LIST'
patchelf                 program:patchelf            the library path of packaged programs
pkgconf                  program:pkg-config          linker flags of the libraries
bazel-bootstrap          program:bazel               build system
bazel-rules-java         -                           rules that Bazel looks for even without Java code
bazel-rules-proto        -                           rules for protobuf
bazel-platforms          -                           platform definitions of Bazel
bazel-skylib             -                           Starlark library of the rules
protobuf-compiler        program:protoc              protoc
protobuf-compiler-grpc   program:grpc_cpp_plugin     protoc's plugin for service stubs
libprotobuf-dev          module:protobuf             messages of the service, JSON output
libgrpc++-dev            module:grpc++               the service and its client
libnghttp2-dev           module:libnghttp2           HTTP/2 for the service
libssl-dev               module:openssl              TLS
zlib1g-dev               module:zlib                 compressed requests
libabsl-dev              module:absl_base            Status, strings, hash maps, time
libgoogle-glog-dev       header:glog/logging.h       LOG and CHECK
libisal-dev              module:libisal              CRC32C
libxxhash-dev            module:libxxhash            string hashes, state digests
libboost-dev             header:boost/version.hpp    static_vector, Asio, Beast and UTF-8
valgrind                 header:valgrind/memcheck.h  Memcheck annotations in pools, instruction counts
libmimalloc-dev          header:mimalloc.h           allocator of the binaries
libcli11-dev             header:CLI/CLI.hpp          command lines
prometheus-cpp-dev       module:prometheus-cpp-core  metrics
libfmt-dev               module:fmt                  formatting
libhwy-dev               module:libhwy               SIMD column kernels
libzip-dev               module:libzip               .xlsx workbooks
libyaml-dev              module:yaml-0.1             manifests
libxml2-dev              module:libxml-2.0           XML
libicu-dev               module:icu-uc               text encodings
nlohmann-json3-dev       header:nlohmann/json.hpp    JSON inventories
LIST
  [[ ${1:-all} == @(programs|clang) ]] || cat <<'LIST'
libvirt-dev              module:libvirt              the node agent
LIST
  [[ ${1:-all} != @(clang|all|outside|test|chaos|lint) ]] || cat <<'LIST'
clang-22                 program:clang-22            compiler for the demo, tests and sanitizers
lld-22                   -                           linker for clang
LIST
  [[ ${1:-all} != @(all|outside|test|chaos|lint) ]] || cat <<'LIST'
libclang-rt-22-dev       -                           sanitizer runtimes and libFuzzer
llvm-22                  -                           symbols in sanitizer reports
libzstd-dev              module:libzstd              compression of cold cache values
liblz4-dev               module:liblz4               compression of hot cache values
libsqlite3-dev           module:sqlite3              examples/sqlite_kv
libjemalloc-dev          module:jemalloc             --config=jemalloc
libgoogle-perftools-dev  module:libtcmalloc_minimal  --config=tcmalloc
libtbb-dev               module:tbb                  benchmark baseline
libraft-dev              module:raft                 benchmark baseline
libuv1-dev               module:libuv                event loop for libraft
libgtest-dev             module:gtest_main           tests
libgmock-dev             module:gmock                tests
libbenchmark-dev         module:benchmark            benchmarks
clang-format-22          program:clang-format-22     tools/format
clang-tidy-22            program:clang-tidy-22       tools/lint
shellcheck               program:shellcheck          tools/lint
LIST
  [[ ${1:-all} != @(test|chaos) ]] || cat <<'LIST'
make                     program:make                tools/check_cmake
python3-grpcio           python:grpc                 tests of the Python client
python3-protobuf         python:google.protobuf      tests of the Python client
python3-cryptography     python:cryptography         blixard-setup, and short-lived test certificates
openssl                  program:openssl             test certificates
qemu-utils               program:qemu-img            the shipped template programs
genisoimage              program:genisoimage         the shipped template programs
LIST
  [ "${1:-all}" != test ] || cat <<'LIST'
fence-agents             -                           tests of blixard-fence
git                      program:git                 tests of tools/qualify
zstd                     program:zstd                the archives of tests/stored_data
LIST
  [ "${1:-all}" != chaos ] || cat <<'LIST'
iproute2                 program:ip                  the network of tools/chaos
util-linux               program:unshare             its namespaces
mount                    program:mount               its volumes
LIST
  [ "${1:-all}" != lint ] || cat <<'LIST'
git                      program:git                 tools/lint
python3                  program:python3             tools/lint
flake8                   program:flake8              tools/lint
mypy                     program:mypy                tools/lint
python3-cryptography     python:cryptography         types for mypy
LIST
  [[ ${1:-all} != @(outside|lint) ]] || cat <<'LIST'
librocksdb-dev           module:rocksdb              examples/rocksdb_kv
LIST
  [ "${1:-all}" != browser ] || cat <<'LIST'
chromium                 program:chromium            tests of the dashboard
chromium-driver          program:chromedriver        tests of the dashboard
python3-selenium         python:selenium             tests of the dashboard
LIST
  [ "${1:-all}" != vms ] || cat <<'LIST'
libvirt-daemon           program:libvirtd            emulated hosts
libvirt-daemon-driver-qemu -                         libvirt's QEMU driver
libvirt-clients          program:virsh               inspecting emulated hosts
qemu-system-x86          program:qemu-system-x86_64  guests
python3                  program:python3             tools/vm_lab
qemu-utils               program:qemu-img            disks of the Linux guest
genisoimage              program:genisoimage         its cloud-init seed
adduser                  program:adduser             the users of the packages
busybox-static           program:busybox             its initramfs
iproute2                 program:ip                  the network between its hosts
openssl                  program:openssl             certificates for its migration
bindfs                   program:bindfs              shared storage that hangs or fails
LIST
}

is_supported_debian() {
  [ -r /etc/os-release ] && (. /etc/os-release && [[ ${ID:-}-${VERSION_ID:-} == debian-1[23] ]])
}

is_installed() { [[ $(dpkg-query -W -f='${Status}' "$1" 2>/dev/null) == *' installed' ]]; }

# is_available program:NAME|module:NAME|header:PATH|python:MODULE|-   "-" marks what only Debian packages separately.
is_available() {
  local name=${1#*:}
  case $1 in
    program:*) command -v "$name" ;;
    module:*) query_module --exists "$name" ;;
    python:*) /usr/bin/python3 -c "import $name" ;;
    header:*) printf '#if !__has_include(<%s>)\n#error\n#endif\n' "$name" | g++ -E -x c++ - ;;
  esac >/dev/null 2>&1
}

# Whether the tests' configuration can compile and link. clang prints the linker's bare name if it finds none.
has_clang() { [[ $(clang-22 -print-prog-name=ld.lld 2>/dev/null) == /* ]]; }

# The pkg-config modules in the list.
blixard_modules() { blixard_packages outside | sed -n 's/.* module:\([^ ]*\).*/\1/p'; }

# missing_packages SET   prints the rows of blixard_packages SET that this system lacks.
missing_packages() {
  local package probe purpose debian=yes headers=
  is_supported_debian || { debian=no; headers=$(blixard_modules | header_search_path); }
  blixard_packages "$1" | while read -r package probe purpose; do
    case $debian in
      yes) is_installed "$package" || printf '  %-24s %s\n' "$package" "$purpose" ;;
      no) CPLUS_INCLUDE_PATH=$headers is_available "$probe" ||
        printf '  %-27s %s (Debian: %s)\n' "${probe/:/ }" "$purpose" "$package" ;;
    esac
  done
}

# run_apt COMMAND...   runs an apt command, and waits while another process holds one of apt's locks. apt's own
# DPkg::Lock::Timeout would not cover the lock of the package lists.
run_apt() {
  local errors status waiting=no
  while true; do
    status=0
    { errors=$("$@" 2>&1 >&3) || status=$?; } 3>&2
    if [ "$status" -eq 0 ] || [[ $errors != *'Could not get lock'* ]]; then
      [ -z "$errors" ] || echo "$errors" >&2
      return "$status"
    fi
    [ "$waiting" = yes ] || echo "Waiting for apt's lock; stop with Ctrl-C. $(grep -m1 'get lock' <<<"$errors")" >&2
    waiting=yes
    sleep 2
  done
}

require_gcc() {
  local version
  version=$(g++ -dumpversion 2>/dev/null) || version=0
  [ "${version%%.*}" -lt 16 ] || return 0
  echo "Blixard needs g++ 16 or later on PATH; see docs/building.md." >&2
  exit 2
}

ensure_packages() {
  local mode=$1 rows missing as_root=()
  require_gcc
  rows=$(missing_packages "${2:-all}")
  [ -n "$rows" ] || return 0
  printf 'Missing dependencies:\n%s\n' "$rows" >&2
  if ! is_supported_debian; then
    echo "Install them, or add them to PATH and PKG_CONFIG_PATH; see docs/building.md." >&2
    exit 2
  fi
  missing=$(awk '{ print $1 }' <<<"$rows")
  if [ "$mode" = refuse ]; then
    echo "Not installed because of --no-install. Run: apt-get install" $missing >&2
    exit 2
  fi
  if [ "$(id -u)" -ne 0 ]; then
    if ! command -v sudo >/dev/null; then
      echo "Neither root nor sudo. Run as root: apt-get install" $missing >&2
      exit 2
    fi
    as_root=(sudo)
  fi
  echo "Installing them with apt-get" >&2
  # In the C locale, because run_apt reads the messages.
  local apt=("${as_root[@]}" env LC_ALL=C DEBIAN_FRONTEND=noninteractive apt-get -qq)
  run_apt "${apt[@]}" update
  # shellcheck disable=SC2086
  run_apt "${apt[@]}" install -y --no-install-recommends -o Dpkg::Use-Pty=0 $missing
}
