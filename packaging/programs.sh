# shellcheck shell=bash
# Shared by the packages that contain programs.

# install_manual_page TREE VERSION PROGRAM HELP_FLAG   installs its help as a manual page.
install_manual_page() {
  local tree=$1 version=$2 program=$3 name=${3##*/}
  mkdir -p "$tree/usr/share/man/man1"
  {
    printf '.TH %s 1 "" "blixard %s"\n.SH NAME\n%s \\- ' "${name^^}" "$version" "$name"
    "$program" --help | sed '/^usage:/,/^$/d' | sed -n 1p
    printf '.SH DESCRIPTION\n.nf\n'
    "$program" "$4" | sed 's/\\/\\e/g; s/-/\\-/g; s/^\([.'"'"']\)/\\\&\1/'
    printf '.fi\n'
  } | gzip -9n >"$tree/usr/share/man/man1/$name.1.gz"
}

# install_runtime TREE PROGRAM   gives an installed program its own copy of GCC's runtime, since Debian's is too old.
install_runtime() {
  local library
  for library in libstdc++.so.6 libgcc_s.so.1; do
    install -D -s -m 0644 -t "$1/usr/lib/blixard/$2" "$(g++ -print-file-name=$library)"
  done
  patchelf --set-rpath "\$ORIGIN/../lib/blixard/$2" "$1/usr/bin/$2"
}

# Prints the notice that a package with a copy of GCC's runtime must carry.
print_runtime_notice() {
  local version
  version=$(g++ -dumpfullversion)
  cat <<TEXT

The files libstdc++.so.6 and libgcc_s.so.1 below /usr/lib/blixard are not part of Blixard. They are
the runtime libraries of GCC $version, with their symbols stripped.

Copyright: Free Software Foundation, Inc.
License:   GNU General Public License, version 3 or later, with the GCC Runtime Library Exception,
           version 3.1. See /usr/share/common-licenses/GPL-3 and
           https://www.gnu.org/licenses/gcc-exception-3.1.html.
Source:    https://ftp.gnu.org/gnu/gcc/gcc-$version/, with any patches of the distributor that built
           $(g++ --version | sed -n 1p)
TEXT
}

# install_programs TREE VERSION PROGRAM...   installs them stripped, each with its manual page.
install_programs() {
  local tree=$1 version=$2 program
  shift 2
  for program in "$@"; do
    install -D -s -m 0755 -t "$tree/usr/bin" "$program"
    install_runtime "$tree" "${program##*/}"
    install_manual_page "$tree" "$version" "$program" --help-all
  done
}

# install_client TREE VERSION BLIXARDCTL   installs it with its shell completion.
install_client() {
  local share=$1/usr/share
  install_programs "$@"
  "$3" completion bash | install -D -m 0644 /dev/stdin "$share/bash-completion/completions/blixardctl"
  "$3" completion zsh | install -D -m 0644 /dev/stdin "$share/zsh/vendor-completions/_blixardctl"
  "$3" completion fish | install -D -m 0644 /dev/stdin "$share/fish/vendor_completions.d/blixardctl.fish"
}

# install_setup TREE VERSION   installs blixard-setup beside its modules.
install_setup() {
  local source=${BASH_SOURCE[0]%/*}/setup target=$1/usr/share/blixard/setup
  install -D -m 0644 -t "$target" "$source"/*.py
  install -m 0755 -t "$target" "$source"/{blixard-setup,install}
  ln -sr "$target/blixard-setup" "$1/usr/bin"
  install_manual_page "$1" "$2" "$source/blixard-setup" --help
}

# install_protos TREE   installs the .proto files of the API. dpkg would refuse the paths that libblixard-dev has.
install_protos() (
  target=$1/usr/share/blixard/proto/rpc/proto
  cd "${BASH_SOURCE[0]%/*}/../rpc/proto" || exit
  grep -lx 'package blixard\.v1;' ./*.proto | xargs install -D -m 0644 -t "$target"
)

# print_depends TREE   prints the Debian packages that the programs and the postinst script need.
print_depends() (
  work=$(mktemp -d)
  trap 'rm -rf "$work"' EXIT
  mkdir -p "$work/debian" "$1/DEBIAN" # dpkg-shlibdeps finds the package's own libraries by the latter
  printf 'Source: blixard\n\nPackage: blixard\nArchitecture: any\n' >"$work/debian/control"
  libraries=$(cd "$work" && dpkg-shlibdeps -O "$1"/usr/bin/* 2>/dev/null | sed -n 's/^shlibs:Depends=//p')
  [ -n "$libraries" ] || { echo "tools/package: dpkg-shlibdeps finds no package of the libraries" >&2; exit 1; }
  if [ -e "$1/DEBIAN/postinst" ]; then echo "adduser, $libraries"; else echo "$libraries"; fi
)
