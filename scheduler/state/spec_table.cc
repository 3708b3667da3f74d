#include "scheduler/state/spec_table.h"

#include <glog/logging.h>

#include <string>
#include <utility>

#include "absl/status/status.h"
#include "memory_optimization/split_mix.h"
#include "scheduler/model/names.h"
#include "scheduler/model/policies.h"
#include "scheduler/model/policy_names.h"

namespace blixard::scheduler {
namespace {

uint32_t HashOf(const VmSpec& vm) {
  uint64_t hash = 0;
  const auto add = [&](uint64_t high, uint32_t low) {
    hash = memory::SplitMix(hash ^ (high << 32 | low)).Next();
  };
  const auto add_expression = [&](const LabelExpression& expression, uint32_t weight) {
    add(HashName(expression.key), weight << 8 | static_cast<uint32_t>(expression.op));
    for (const std::string& value : expression.values) add(HashName(value), 0);
  };
  add(vm.resources.vcpu_milli, vm.resources.memory_mib);
  add(vm.resources.disk_gib, vm.cells << 24 | vm.devices.count << 16 | vm.devices.share);
  if (!vm.policy.empty()) add(HashName(vm.policy), 0);
  for (const std::string& model : vm.devices.models) add(HashName(model), 0);
  for (const NamedAmount& other : vm.others) add(HashName(other.name), other.amount);
  for (const NamedAmount& pool : vm.pools) add(HashName(pool.name), pool.amount);
  if (!vm.storage_pool.empty()) add(HashName(vm.storage_pool), 0);
  for (const LabelExpression& expression : vm.required) add_expression(expression, 0);
  for (const auto& alternative : vm.alternatives) {
    for (const LabelExpression& expression : alternative) add_expression(expression, 0);
    add(alternative.size(), 0);
  }
  for (const Preference& each : vm.preferred) add_expression(each.expression, each.weight);
  for (const Toleration& each : vm.tolerations) add(HashName(each.key), HashName(each.value));
  return static_cast<uint32_t>(hash);
}

}  // namespace

absl::StatusOr<ShapeId> SpecTable::Acquire(const VmSpec& vm) {
  const uint32_t hash = HashOf(vm);
  uint32_t number = by_content_.Find(hash, [&](uint32_t at) { return entries_[at]->spec == vm; });
  if (number == PositionIndex::kNotFound) {
    if (absl::Status status = ValidateVm(vm); !status.ok()) return status;
    if (FindPolicy(vm.policy) == nullptr) return UnknownPolicyError(vm.policy);
    number = TakeEntry();
    entries_[number]->spec = vm;
    entries_[number]->hash = hash;
    by_content_.Insert({.hash = hash, .position = number});
  }
  ++entries_[number]->references;
  return ShapeId{number};
}

void SpecTable::Release(ShapeId id) {
  Entry& entry = *entries_[Index(id)];
  CHECK_GT(entry.references, 0u);
  if (--entry.references == 0 && !std::exchange(entry.is_queued, true)) idle_.push_back(Index(id));
}

uint32_t SpecTable::TakeEntry() {
  while (idle_.size() >= kMaxIdle) {
    const uint32_t number = idle_.front();
    idle_.pop_front();
    Entry& entry = *entries_[number];
    entry.is_queued = false;
    if (entry.references > 0) continue;
    by_content_.Erase({.hash = entry.hash, .position = number});
    return number;
  }
  entries_.emplace_back();
  return static_cast<uint32_t>(entries_.size() - 1);
}

}  // namespace blixard::scheduler
