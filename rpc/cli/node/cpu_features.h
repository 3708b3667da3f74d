// The flags of node set and vm set for CPU features.
#ifndef BLIXARD_RPC_CLI_NODE_CPU_FEATURES_H_
#define BLIXARD_RPC_CLI_NODE_CPU_FEATURES_H_

#include <CLI/CLI.hpp>
#include <string>
#include <vector>

#include "rpc/cli/extra_writes.h"
#include "rpc/proto/operations.pb.h"

namespace blixard::rpc {

// A command must not outlive the flags that were added to it.
struct CpuFeatureFlags {
  std::vector<std::string> features;
  bool remove = false;

  void AddTo(CLI::App& set);
  // `request` names the node or VM. Adds nothing without a flag.
  void AddWrite(v1::SetCpuFeaturesRequest request, ExtraWrites& writes) const;
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_CLI_NODE_CPU_FEATURES_H_
