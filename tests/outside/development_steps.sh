#!/bin/sh
# What development_package_test.sh does in the new system.
# shellcheck disable=SC2046,SC2086  # flags are words
set -eux

# fails COMMAND...
fails() { if "$@"; then exit 1; fi; }

apt-get install --yes --no-install-recommends /packages/*.deb make pkg-config
examples=/usr/share/doc/libblixard-dev/examples
cd "$(mktemp -d)"

# Whoever compiles with warnings as errors can include all that a part offers.
for offered in /packages/*.headers; do
  test -s "$offered"
  part=$(basename "$offered" .headers)
  sed 's/.*/#include <&>/' "$offered" |
    g++ $(pkg-config --cflags "blixard_$part") -Wall -Wextra -Werror -Wno-cpp -fsyntax-only -x c++ -
done

# Nothing is missing in a library with what it names as its needs, nothing is in two of them.
echo 'int main() {}' >main.cc
all=
for library in /usr/lib/*/libblixard_*.a; do
  name=${library##*/lib}
  name=${name%.a}
  whole=$library
  [ "$name" != blixard_allocation_hook ] || whole= # is linked as a whole in any case
  all="$all $whole"
  g++ main.cc -Wl,--whole-archive $whole -Wl,--no-whole-archive $(pkg-config --libs "$name")
done
g++ main.cc -Wl,--whole-archive $all -Wl,--no-whole-archive \
  $(pkg-config --libs blixard_allocation_hook blixard_raft_testing blixard_service blixard_agent)

sh /packages/shared_object_steps.sh /usr

# A program of each kind, with CMake.
cmake -S $examples/embedding -B embedding
cmake --build embedding --parallel "$(nproc)"
# Bazel's variables name files to GoogleTest that this system does not have.
env --ignore-environment PATH="$PATH" ctest --test-dir embedding --output-on-failure

# The cluster daemon, which needs no gRPC.
cmake -S $examples/cluster_daemon -B cluster_daemon
cmake --build cluster_daemon --parallel "$(nproc)"
cluster_daemon/cluster_test
$examples/cluster_daemon/run.sh cluster_daemon/cluster_daemon
ldd cluster_daemon/cluster_daemon >loaded
fails grep -E 'lib(grpc|protobuf|ssl)' loaded

# Another Abseil, as far as a linker can tell, fails the link of a program and of a shared object.
mkdir -p other/absl/base
sed 's/\(define ABSL_OPTION_INLINE_NAMESPACE_NAME\).*/\1 other/' /usr/include/absl/base/options.h \
  >other/absl/base/options.h
flags="-fPIC /packages/open_file.cc $(pkg-config --cflags --libs blixard_memory_optimization)"
for kind in -pie -shared; do
  g++ $kind $flags
  fails g++ $kind -I other $flags 2>errors
  grep must_use_the_same_Abseil errors
done

# A part that there is, and its neighbours.
cat >CMakeLists.txt <<'TEXT'
cmake_minimum_required(VERSION 4.4)
project(wanted LANGUAGES CXX)
find_package(blixard ${version} REQUIRED COMPONENTS ${part})
TEXT
cmake -B wanted -D version=0.1 -D part=raft
fails cmake -B wanted -D version=0.1 -D part=rafts
fails cmake -B wanted -D version=999 -D part=raft

# The scheduler alone, with pkg-config.
g++ $examples/scheduler_embed/scheduler_embed.cc $(pkg-config --cflags --libs blixard_scheduler) -o scheduler_embed
./scheduler_embed | tee placed
grep -qx 'web runs on n1' placed
fails grep 'huge runs' placed

# The client and the installed daemon.
blixardd dev --data-dir cluster >said &
daemon=$!
until grep -q Ctrl-C said; do
  kill -0 $daemon
  sleep 0.1
done
eval "$(grep 'export BLIXARD_ENDPOINTS=' said)"
embedding/place_vm "$BLIXARD_ENDPOINTS" | grep 'is on node'
kill $daemon
wait

apt-get purge --yes libblixard-dev
test ! -e /usr/include/blixard
fails ls /usr/lib/*/libblixard_* /usr/lib/*/pkgconfig/blixard_* /usr/lib/*/cmake/blixard
