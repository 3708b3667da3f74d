#!/bin/sh
# Links the installed libraries into a shared object, with pkg-config and with CMake, then loads and uses it.
# Usage: shared_object_steps.sh PREFIX   PREFIX is /usr, or the absolute path of usr in an unpacked libblixard-dev
# shellcheck disable=SC2046,SC2086  # flags are words
set -eux
sources=$(dirname "$(readlink -f "$0")")
PKG_CONFIG_PATH=$(dirname "$1"/lib/*/pkgconfig/blixard_service.pc)
export PKG_CONFIG_PATH
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"

g++ "$sources/shared_object_host.cc" -o host

# Every object of every library, except the allocation hook.
archives=$(find "$PKG_CONFIG_PATH/.." -maxdepth 1 -name 'libblixard_*.a' ! -name '*allocation_hook*')
g++ -shared -fPIC -Wl,-z,defs,-z,text "$sources/shared_object.cc" -o whole.so \
  -Wl,--whole-archive $archives -Wl,--no-whole-archive $(pkg-config --cflags --libs blixard_service blixard_agent)
./host ./whole.so whole-data

cat >CMakeLists.txt <<TEXT
cmake_minimum_required(VERSION 4.4)
project(plugin LANGUAGES CXX)
find_package(blixard REQUIRED)
add_library(plugin MODULE "$sources/shared_object.cc")
target_link_libraries(plugin PRIVATE blixard::service blixard::agent)
TEXT
cmake -B build -D CMAKE_PREFIX_PATH="$1"
cmake --build build
./host build/libplugin.so cmake-data
