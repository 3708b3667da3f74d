#!/usr/bin/env bash
# The package libblixard-dev in a Debian 12 that has only the toolchain: the headers compile, every library links, the
# programs of examples/ are built and run, one against the installed daemon, and nothing is left behind.
# It needs --config=pic, which tools/test --outside adds.
set -euo pipefail
# shellcheck source=tests/outside/new_debian.sh
. "$TEST_SRCDIR/$TEST_WORKSPACE/tests/outside/new_debian.sh"
root_options=(--customize-hook="$TEST_SRCDIR/$TEST_WORKSPACE/tests/outside/install_toolchain.sh")
run_in_new_debian "$TEST_SRCDIR/$TEST_WORKSPACE/tests/outside/development_steps.sh" \
  "$(build_package)" "$(build_package --development)" "$TEST_SRCDIR/$TEST_WORKSPACE"/packaging/*.headers \
  "$TEST_SRCDIR/$TEST_WORKSPACE"/tests/outside/{shared_object*,core/own_abseil/open_file.cc}
