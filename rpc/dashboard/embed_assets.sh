#!/bin/sh
# Prints the C++ source that defines Assets() (assets.h) for the text files given as arguments.
set -eu
echo '#include "rpc/dashboard/assets.h"'
echo 'absl::Span<const blixard::dashboard::Asset> blixard::dashboard::Assets() {'
echo '  static constexpr Asset kAssets[] = {'
for file in "$@"; do
  printf '{"%s", R"asset(' "${file##*/}"
  cat "$file"
  echo ')asset"},'
done
echo '  };'
echo '  return kAssets;'
echo '}'
