// The methods of Scheduler that read and restore what is booked for one VM.
#include <cstddef>
#include <string>
#include <vector>

#include "absl/container/inlined_vector.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/string_view.h"
#include "scheduler/core/scheduler.h"
#include "scheduler/core/scheduler_parts.h"

namespace blixard::scheduler {
namespace {

// Keeps the memory of the strings that `names` has already.
void AssignNames(std::vector<std::string>& names, const auto& from) {
  size_t count = 0;
  for (const absl::string_view name : from) {
    if (count == names.size()) names.emplace_back();
    names[count++].assign(name.data(), name.size());
  }
  names.resize(count);
}

absl::Status CheckRestorable(const Fleet& fleet, const Demand& demand, const Holding& holding,
                             absl::string_view node) {
  if (holding.node == kNoNode) {
    return absl::NotFoundError(absl::StrCat("node \"", node, "\" not found"));
  }
  if (fleet.CanRestore(demand, holding)) return absl::OkStatus();
  return absl::FailedPreconditionError(
      absl::StrCat("cannot restore the VM: its NUMA cells, GPUs or extended resources do not match "
                   "node \"",
                   node, "\", or usage of a resource would exceed ", kMaxAmount));
}

}  // namespace

absl::Status Scheduler::GetRecord(const PlacedVm& vm, VmRecord& record) const {
  if (absl::Status found = parts_->CheckLive(vm); !found.ok()) return found;
  const auto assign = [](std::string& to, absl::string_view text) {
    to.assign(text.data(), text.size());
  };
  const PlacedVm& own = parts_->vms[vm.slot];
  PlaceRequest& request = record.request;
  request.vm = parts_->specs.at(own.shape);
  assign(request.tenant, tenants().at(own.tenant).name);
  assign(request.node, fleet().name(own.node()));
  request.until = own.until;
  request.devices = own.holding.devices;
  request.cells = own.holding.cells;
  request.id = own.id;

  absl::InlinedVector<absl::string_view, kMaxGroupsOfAVm> groups;
  for (size_t i = 0; i < own.group_count; ++i) {
    const absl::string_view name = parts_->ledger->groups().name(own.groups[i]);
    if (!Parts::IsPolicyGroup(name)) groups.push_back(name);  // the policy implies the other
  }
  AssignNames(request.groups, groups);

  const internal::VmMetadata::View metadata = parts_->metadata.Find(own.slot);
  assign(request.name, metadata.name);
  request.labels.resize(metadata.labels.size());
  for (size_t i = 0; i < metadata.labels.size(); ++i) {
    assign(request.labels[i].key, metadata.labels[i].key);
    assign(request.labels[i].value, metadata.labels[i].value);
  }

  const Parts::Mobility none;
  const auto found = parts_->mobility.find(own.slot);
  const Parts::Mobility& state = found == parts_->mobility.end() ? none : found->second;
  assign(record.target_node, state.is_moving() ? fleet().name(state.target.node) : "");
  record.target_devices = state.target.devices;
  record.target_cells = state.target.cells;
  Parts::CopyWithoutFeatures(state.options, record.options);
  AssignNames(record.options.cpu_features,
              absl::StrSplit(state.cpu_features.view(), ',', absl::SkipEmpty()));
  return absl::OkStatus();
}

absl::StatusOr<PlacedVm> Scheduler::Restore(const VmRecord& record) {
  const PlaceRequest& request = record.request;
  Transaction transaction(parts_->engine.journal);
  absl::StatusOr<Parts::Resolved> resolved =
      parts_->ResolveNew(transaction, request.view(), request.id);
  if (!resolved.ok()) return resolved.status();
  Claim& claim = resolved->vm.claim;
  claim.demand = fleet().Count(request.vm);  // its disk is not new, so it joins no default pool

  const Holding holding = {resolved->vm.node, request.devices, request.cells};
  absl::Status status = CheckRestorable(fleet(), claim.demand, holding, request.node);
  if (!status.ok()) return status;
  transaction.Allocate(claim, holding);
  const PlacedVm vm =
      *parts_->Record(transaction, request.view(), request.id, resolved->vm, resolved->shape,
                      {.verdict = Decision::Verdict::kPlaced, .holding = holding});
  if (record.options != VmOptions{}) status = SetOptions(vm, record.options);
  if (!status.ok()) return status;

  if (!record.target_node.empty()) {
    const Holding target = {fleet().Find(record.target_node), record.target_devices,
                            record.target_cells};
    status = CheckRestorable(fleet(), claim.demand, target, record.target_node);
    if (!status.ok()) return status;
    parts_->BookTarget(vm.slot, target);
  }
  transaction.Commit();
  return vm;
}

}  // namespace blixard::scheduler
