// Converts between the state's types and the fields of stored records.
#ifndef BLIXARD_SCHEDULER_REPLICATED_STORE_RECORD_FIELDS_H_
#define BLIXARD_SCHEDULER_REPLICATED_STORE_RECORD_FIELDS_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <numeric>
#include <string>

#include "absl/strings/string_view.h"
#include "scheduler/model/resources.h"
#include "scheduler/replicated/format/outcome.h"
#include "scheduler/replicated/format/records.pb.h"
#include "scheduler/replicated/format/vm_batch.h"
#include "scheduler/replicated/store/vm_table.h"

namespace blixard::scheduler {

template <class Record>
Resources ResourcesOf(const Record& record) {
  return {.vcpu_milli = record.vcpu_milli(),
          .memory_mib = record.memory_mib(),
          .disk_gib = record.disk_gib()};
}

template <class Record>
void SetResources(const Resources& resources, Record& record) {
  record.set_vcpu_milli(resources.vcpu_milli);
  record.set_memory_mib(resources.memory_mib);
  record.set_disk_gib(resources.disk_gib);
}

// The generated setters of protobuf 3.21 build a temporary string.
inline void SetText(absl::string_view text, std::string* field) {
  field->assign(text.data(), text.size());
}

inline absl::string_view TextOf(const stored::Decision& decision, uint32_t number) {
  return number == 0 ? absl::string_view() : decision.texts(static_cast<int>(number - 1));
}

inline VmPlacement PlacementOf(const stored::Vm& vm) {
  return {.id = VmId{vm.id()},
          .node = NodeId{vm.node()},
          .resources = ResourcesOf(vm),
          .until = vm.until(),
          .devices = static_cast<uint16_t>(vm.gpus()),
          .cells = static_cast<uint8_t>(vm.cells())};
}

inline void SetPlacement(const VmPlacement& placement, stored::Vm& vm) {
  vm.set_id(static_cast<uint64_t>(placement.id));
  vm.set_node(static_cast<uint32_t>(placement.node));
  SetResources(placement.resources, vm);
  vm.set_until(placement.until);
  vm.set_gpus(placement.devices);
  vm.set_cells(placement.cells);
}

inline NodeReasons ReasonsOf(const stored::Decision& decision) {
  NodeReasons reasons = {.nearest = NodeId{decision.nearest_node()}};
  const auto& counts = decision.nodes_by_reason();
  std::copy_n(counts.begin(), std::min<size_t>(counts.size(), kMisfits), reasons.reasons.begin());
  reasons.nodes = std::accumulate(counts.begin(), counts.end(), 0U);
  for (const stored::FilterCount& filter : decision.filters())
    reasons.filters.push_back(
        {filter.name(), filter.nodes(), static_cast<Misfit>(filter.reason())});
  return reasons;
}

inline Outcome OutcomeOf(const stored::Decision& decision) {
  const auto code = static_cast<OutcomeCode>(decision.code());
  return {.code = code,
          .node_id = NodeId{decision.node_id()},
          .vm_id = VmId{decision.vm_id()},
          .no_fit = code == OutcomeCode::kNoFit ? ToNoFit(ReasonsOf(decision)) : NoFit{}};
}

// Calls `visit(added, refusal)` for each VM of a batch, in order. Exactly one argument is not null.
template <class Visit>
void ForEachBatchVm(const stored::Decision& decision, const Visit& visit) {
  int added = 0;
  int refused = 0;
  while (added < decision.added_vms_size() || refused < decision.refusals_size()) {
    const bool is_refused = added == decision.added_vms_size() ||
                            (refused < decision.refusals_size() &&
                             decision.refusals(refused).position() == added + refused);
    if (is_refused) {
      visit(nullptr, &decision.refusals(refused++));
    } else {
      visit(&decision.added_vms(added++), nullptr);
    }
  }
}

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_REPLICATED_STORE_RECORD_FIELDS_H_
