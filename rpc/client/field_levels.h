// Finds the feature level that the fields of a request need, in methods that are older than those.
// Older servers would ignore such fields, so neither clients nor followers may send them to one.
#ifndef BLIXARD_RPC_CLIENT_FIELD_LEVELS_H_
#define BLIXARD_RPC_CLIENT_FIELD_LEVELS_H_

#include <algorithm>
#include <cstdint>

#include "rpc/proto/operations.pb.h"
#include "rpc/proto/placement.pb.h"

namespace blixard::rpc {

// Each returns 0, 3, 5 or 6.
inline uint32_t LevelOfFields(const v1::NodeTraits& traits) {
  if (!traits.cell_resources().empty() || !traits.gpu_cells().empty()) return 5;
  const bool is_new = traits.reserved().ByteSizeLong() > 0 || !traits.failed_gpus().empty() ||
                      traits.disk_unknown() || !traits.tenants().empty();
  return is_new ? 3 : 0;
}

inline uint32_t LevelOfFields(const v1::VmNeeds& needs) {
  if (!needs.pools().empty() || !needs.storage_pool().empty() || needs.local_disks() ||
      needs.gpu_locality() != v1::GPU_LOCALITY_ANY || needs.huge_page_mib() != 0)
    return 5;
  const auto has_effect = [](const v1::Toleration& each) {
    return each.effect() != v1::Toleration::ANY_EFFECT;
  };
  return !needs.alternatives().empty() ||
                 std::any_of(needs.tolerations().begin(), needs.tolerations().end(), has_effect)
             ? 3
             : 0;
}

// A server that knows the method knows the fields of level 3.
inline uint32_t LevelOfFields(const v1::PatchNodeRequest& patch) {
  const bool is_new =
      !patch.cell_resources().empty() || !patch.gpu_cells().empty() || patch.remove_gpu_cells();
  return is_new || LevelOfFields(patch.replace_traits()) == 5 ? 5 : 0;
}

inline uint32_t LevelOfFields(const v1::PatchVmRequest& patch) {
  const bool is_new = !patch.pools().empty() || !patch.remove_pools().empty() ||
                      patch.has_storage_pool() || patch.has_local_disks() ||
                      patch.has_gpu_locality() || patch.has_huge_page_mib();
  return is_new ? 5 : 0;
}

inline uint32_t LevelOfFields(const v1::UpdateSettingsRequest& request) {
  const v1::ClusterSettings& settings = request.settings();
  if (settings.has_recovery_hold_seconds() || settings.has_host_settle_seconds() ||
      settings.has_guest_boot_seconds())
    return 6;
  const bool is_new = settings.has_failover_reserve_percent() || settings.has_balancer_mode() ||
                      settings.has_load_interval_seconds() ||
                      settings.has_load_threshold_percent() || settings.has_balancer_min_gain() ||
                      settings.has_balancer_rest_seconds() || settings.has_load_aware_placement();
  return is_new ? 5 : 0;
}

template <class Message>
uint32_t LevelOfFields(const Message& message) {
  uint32_t level = 0;
  [[maybe_unused]] const auto add = [&](const auto& part) {
    level = std::max(level, LevelOfFields(part));
  };
  if constexpr (requires { message.runs(); }) {
    if (!message.cells().empty() || !message.gpus().empty()) level = 3;
    add(message.needs());
  }
  if constexpr (requires { message.traits(); }) add(message.traits());
  if constexpr (requires { message.vm().needs(); }) add(message.vm());
  if constexpr (requires { message.slot(); }) add(message.slot());
  if constexpr (requires { message.large_vm(); }) add(message.large_vm());
  if constexpr (requires { message.on_nodes_like(); }) add(message.on_nodes_like());
  if constexpr (requires { message.like(); }) {
    add(message.like());
    for (const v1::NewVm& vm : message.vms()) add(vm);
  }
  if constexpr (requires { message.with_nodes(); }) {
    add(message.batch());
    for (const v1::NewNode& node : message.with_nodes()) add(node);
  }
  if constexpr (requires { message.options().has_eviction(); })
    level = message.options().has_eviction() ? 5 : level;
  if constexpr (requires { message.fallback(); })
    level = message.fallback() != v1::EVICTION_STRATEGY_MIGRATE ? 5 : level;
  if constexpr (requires { message.skip_finished(); }) level = message.skip_finished() ? 6 : level;
  return level;
}

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_CLIENT_FIELD_LEVELS_H_
