#include "rpc/cli/node/cpu_features.h"

#include "rpc/cli/list_flag.h"

namespace blixard::rpc {

void CpuFeatureFlags::AddTo(CLI::App& set) {
  AddList(set, "--cpu-features", features,
          "Replace the CPU features, e.g. avx,avx2,aes, where no agent reports them. A running VM "
          "migrates only to a node that has all of its features. Repeatable")
      ->delimiter(',');
  set.add_flag("--remove-cpu-features", remove,
               "Make the CPU features unknown, which restricts no migration")
      ->excludes("--cpu-features");
}

void CpuFeatureFlags::AddWrite(v1::SetCpuFeaturesRequest request, ExtraWrites& writes) const {
  if (features.empty() && !remove) return;
  AppendTo(request.mutable_features(), features);
  writes.Add(remove ? "--remove-cpu-features" : "--cpu-features", request);
}

}  // namespace blixard::rpc
