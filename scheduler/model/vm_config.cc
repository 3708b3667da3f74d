#include "scheduler/model/vm_config.h"

#include <tuple>
#include <utility>

namespace blixard::scheduler {
namespace {

constinit memory::internal::SettablePoolSize vm_config_pool_size(kVmConfigBudget);

constexpr size_t kMaxKeptConfigBytes = size_t{128} << 10;

// The heap memory that a value owns, including unused capacity.
struct HeapBytes {
  static size_t Sum(const auto&... values) { return (Of(values) + ...); }

  static size_t Of(const std::string& text) {
    return text.capacity() > std::string().capacity() ? text.capacity() : 0;
  }
  template <class T>
  static size_t Of(const std::vector<T>& elements) {
    size_t bytes = elements.capacity() * sizeof(T);
    for (const T& element : elements) bytes += Of(element);
    return bytes;
  }
  static size_t Of(const Label& label) { return Sum(label.key, label.value); }
  static size_t Of(const NamedAmount& amount) { return Of(amount.name); }
  static size_t Of(const LabelExpression& match) { return Sum(match.key, match.values); }
  static size_t Of(const Preference& preference) { return Of(preference.expression); }
  static size_t Of(const Toleration& toleration) { return Sum(toleration.key, toleration.value); }
  static size_t Of(const VmSpec& vm) {
    return Sum(vm.others, vm.devices.models, vm.required, vm.preferred, vm.tolerations, vm.policy,
               vm.alternatives, vm.pools, vm.storage_pool);
  }
  static size_t Of(const VmConfig& config) {
    return Sum(config.name, config.spec, config.tenant, config.groups, config.labels, config.node) +
           std::apply([](const auto&... spares) { return Sum(spares...); }, config.spare.lists);
  }
};

// Unlike a move, a copy keeps the capacity of strings and vectors.
template <class T>
void CopyDefault(T& value) {
  const T blank{};
  value = blank;
}

memory::ObjectPool<VmConfig>& VmConfigPool() {
  // Never destroyed: static objects of other files may hold some until the end.
  static auto& pool = *new memory::ObjectPool<VmConfig>(
      kVmConfigBudget.pool, vm_config_pool_size.Finalize(/*min_size=*/64));
  return pool;
}

}  // namespace

void VmConfig::Clear(Label& label) { CopyDefault(label); }

void VmConfig::Clear(NamedAmount& amount) { CopyDefault(amount); }

void VmConfig::Clear(Toleration& toleration) { CopyDefault(toleration); }

void VmConfig::Clear(LabelExpression& expression) {
  spare.ResizeForOverwrite(expression.values, 0);
  CopyDefault(expression);
}

void VmConfig::Clear(Preference& preference) {
  spare.ResizeForOverwrite(preference.expression.values, 0);
  CopyDefault(preference);
}

void VmConfig::SetSpec(const VmSpec& from) {
  internal::AssignSpec(from, spec, spare);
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
  // Plain assignment would keep the capacity of the strings.
  if (HeapBytes::Of(*this) > kMaxKeptConfigBytes) std::ignore = std::exchange(*this, VmConfig{});
}

memory::Pooled<VmConfig> internal::AcquireScratchVmConfig() {
  static auto& pool = *new memory::ObjectPool<VmConfig>("scratch_vm_config",
                                                        {.min_size = 4,
                                                         .max_size = 256,
                                                         .on_exhausted = memory::OnExhausted::kHeap,
                                                         .exempt_from_registry_seal = true});
  return pool.Acquire();
}

absl::Status SetVmConfigPoolSize(size_t objects) { return vm_config_pool_size.Set(objects); }

absl::Status SetVmConfigPoolMinSize(size_t objects) {
  absl::Status status = vm_config_pool_size.SetMinimum(objects);
  if (status.ok()) VmConfigPool().Warm();
  return status;
}

memory::Pooled<VmConfig> AcquireVmConfig() { return VmConfigPool().Acquire(); }

}  // namespace blixard::scheduler
