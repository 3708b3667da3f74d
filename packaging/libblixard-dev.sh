#!/usr/bin/env bash
# The files of the package libblixard-dev: headers, static libraries, what CMake and pkg-config read, and examples. Prints
# what packages of Debian they need. For tools/package.
# Usage: packaging/libblixard-dev.sh BUILT TREE VERSION   BUILT has //packaging:libraries, TREE becomes the package
set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)
built=$1
tree=$2
version=$3
documents=$tree/usr/share/doc/libblixard-dev
include=$tree/usr/include/blixard
libraries=$tree/usr/lib/$(dpkg-architecture -qDEB_HOST_MULTIARCH)

# What users may include, and all that it includes in turn, of the project and of Debian's packages.
included=$(sed 's/.*/#include <&>/' "$built"/packaging/*.headers |
  g++ -std=c++23 -DBLIXARD_CHECKED_POOLS=0 -I "$root" -I "$built" -M -x c++ - | grep -o '/[^ ]*')
while read -r header; do
  case $header in
    "$root"/*) install -D -m 0644 "$header" "$include/${header#"$root"/}" ;;
    "$built"/*) install -D -m 0644 "$header" "$include/${header#"$built"/}" ;;
  esac
done <<<"$included"
install -m 0644 -t "$include/rpc/proto" "$root"/rpc/proto/*.proto

install -D -m 0644 -t "$libraries" "$built"/packaging/*.a
strip --strip-debug "$libraries"/*.a
install -D -m 0644 -t "$libraries/pkgconfig" "$built"/packaging/*.pc
install -D -m 0644 -t "$libraries/cmake/blixard" "$built"/packaging/*.cmake "$root"/packaging/blixard-config*.cmake
sed -i "s/@VERSION@/$version/" "$libraries"/{pkgconfig,cmake/blixard}/*

for example in cluster_daemon embedding place_vm scheduler_embed service_embed; do
  install -D -m 0644 -t "$documents/examples/$example" "$root/examples/$example"/*.cc
done
for example in cluster_daemon embedding; do
  install -m 0644 -t "$documents/examples/$example" "$root/examples/$example"/{CMakeLists.txt,*.h}
done
install -m 0755 -t "$documents/examples/cluster_daemon" "$root/examples/cluster_daemon/run.sh"

# Debian's packages that have what was included, and what is linked. GCC is not one of them.
{
  grep -v -e "^$root/" -e "^$built/" <<<"$included"
  sed -n 's/^Libs://p' "$libraries"/pkgconfig/*.pc | grep -o -- ' -l[^ ]*' | sort -u |
    sed 's/ -l\(.*\)/-print-file-name=lib\1.so\n-print-file-name=lib\1.a/' | xargs -n 1 g++
} | grep '^/' | xargs realpath --no-symlinks | sed 's|^/lib/|/usr/lib/|' | grep -E '^/usr/(include|lib)/' | sort -u |
  xargs dpkg-query --search | cut -d: -f1 | sort -u | paste -sd,
