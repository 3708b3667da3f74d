#!/usr/bin/env bash
# install_test.sh debian|current
# Installs the package of the HEAD commit from a git URL and from a wheel, then tests and type-checks it.
# "debian" uses Debian's Python and libraries, and "current" the newest ones from conda-forge.
set -euo pipefail
# shellcheck source=tests/outside/platforms/platform.sh
. tests/outside/platforms/platform.sh

python=/usr/bin/python3
if [ "$1" = current ]; then
  conda_environment "$cache/python" python 'grpcio>=1.70' 'protobuf>=6' pip setuptools wheel mypy types-protobuf
  python=$cache/python/bin/python
fi
"$python" -m venv --system-site-packages --without-pip "$TEST_TMPDIR/venv"
python=$TEST_TMPDIR/venv/bin/python
"$python" -c 'import sys, grpc, google.protobuf as pb; print(sys.version, grpc.__version__, pb.__version__)'

# pip gets no package index and no program but git, so it cannot depend on protoc.
mkdir "$TEST_TMPDIR/bin"
ln -s "$(command -v git)" "$TEST_TMPDIR/bin"
offline_pip() { PATH=$TEST_TMPDIR/bin "$python" -m pip "$@" --quiet --no-index --no-build-isolation --no-cache-dir; }
run_tests() { "$python" -B -m unittest discover --start-directory tests/python "$@"; }

clone_into "$TEST_TMPDIR/clone"
offline_pip install "git+file://$TEST_TMPDIR/clone#subdirectory=python"
run_tests --pattern '*_test.py' -k examples_in_the_manual
"$python" -m pip uninstall --quiet --yes blixard

offline_pip wheel --no-deps --wheel-dir "$TEST_TMPDIR" "$TEST_TMPDIR/clone/python"
rm -rf "$TEST_TMPDIR/clone"
offline_pip install "$TEST_TMPDIR"/blixard-*.whl
# A process for each module, because some of them restart theirs in a private network.
status=0
for module in tests/python/*_test.py; do run_tests --pattern "${module##*/}" || status=1; done
[ "$status" -eq 0 ] || fail "the tests above failed"
"$python" -m mypy --strict --cache-dir=/dev/null tests/python/typed_usage.py
if [ "$1" = current ]; then
  "$python" -m mypy --strict --cache-dir=/dev/null --ignore-missing-imports --package blixard
fi
