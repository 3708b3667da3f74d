// Sizes of nodes and VMs as a person types them.
#ifndef BLIXARD_RPC_CLI_RESOURCE_FLAGS_H_
#define BLIXARD_RPC_CLI_RESOURCE_FLAGS_H_

#include <CLI/CLI.hpp>
#include <cstdint>
#include <optional>

#include "absl/status/status.h"
#include "rpc/proto/placement.pb.h"

namespace blixard::rpc {

// Returns `resources` with the amounts that `patch` sets.
v1::Resources Patched(v1::Resources resources, const v1::ResourcesPatch& patch);

// Errors are kInvalidArgument and name the flag, its range and its value.
struct ResourceFlags {
  std::optional<double> vcpu{};  // 0.5 = half a vCPU
  std::optional<double> memory_gib{};
  std::optional<uint32_t> disk_gib{};
  bool is_reservation = false;  // the flags are --reserved-*, and may be 0

  enum class Asked { kAlways, kIfWanted };
  void AddTo(CLI::App& command, Asked asked = Asked::kAlways);

  bool any() const { return vcpu || memory_gib || disk_gib; }
  // For vm explain, in which 0 means "not given".
  ResourceFlags WithoutZeros() const;

  // An omitted flag counts as 0.
  absl::Status FillIn(v1::Resources* resources) const;
  // Sets only the amounts that were given.
  absl::Status FillIn(v1::ResourcesPatch* patch) const;
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_CLI_RESOURCE_FLAGS_H_
