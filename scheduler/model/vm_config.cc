#include "scheduler/model/vm_config.h"

namespace blixard::scheduler {
namespace {

constinit memory::internal::SettablePoolSize vm_config_pool_size(kVmConfigBudget);

}  // namespace

void VmConfig::SetSpec(const VmSpec& from) {
  // Once all vectors have the right sizes, copy assignment reuses every element.
  Resize(spec.others, from.others.size());
  Resize(spec.pools, from.pools.size());
  Resize(spec.devices.models, from.devices.models.size());
  const auto resize_expressions = [&](auto& expressions, const auto& like) {
    Resize(expressions, like.size());
    for (size_t i = 0; i < like.size(); ++i) Resize(expressions[i].values, like[i].values.size());
  };
  resize_expressions(spec.required, from.required);
  Resize(spec.alternatives, from.alternatives.size());
  for (size_t i = 0; i < from.alternatives.size(); ++i) {
    resize_expressions(spec.alternatives[i], from.alternatives[i]);
  }
  Resize(spec.preferred, from.preferred.size());
  for (size_t i = 0; i < from.preferred.size(); ++i) {
    Resize(spec.preferred[i].expression.values, from.preferred[i].expression.values.size());
  }
  Resize(spec.tolerations, from.tolerations.size());
  spec = from;
  resources = from.resources;
}

void VmConfig::Reset() noexcept {
  name.clear();
  tenant.clear();
  node.clear();
  lifetime_s = 0;
  Resize(labels, 0);
  Resize(groups, 0);
  resources = spec.resources = {};
  const VmSpec unconstrained;
  if (spec != unconstrained) SetSpec(unconstrained);
}

memory::Pooled<VmConfig> internal::AcquireScratchVmConfig() {
  static auto& pool = *new memory::ObjectPool<VmConfig>(
      "scratch_vm_config",
      {.min_size = 4, .max_size = 256, .on_exhausted = memory::OnExhausted::kHeap});
  return pool.Acquire();
}

absl::Status SetVmConfigPoolSize(size_t objects) { return vm_config_pool_size.Set(objects); }

memory::Pooled<VmConfig> AcquireVmConfig() {
  // Never destroyed: static objects of other files may hold some until the end.
  static auto& pool = *new memory::ObjectPool<VmConfig>(
      kVmConfigBudget.pool, vm_config_pool_size.Finalize(/*min_size=*/64));
  return pool.Acquire();
}

}  // namespace blixard::scheduler
