// The methods of Scheduler that read and restore what is booked for one VM.
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "absl/container/inlined_vector.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "absl/types/span.h"
#include "scheduler/core/change_journal.h"
#include "scheduler/core/change_scope.h"
#include "scheduler/core/scheduler.h"
#include "scheduler/core/scheduler_parts.h"
#include "scheduler/model/cpu_features.h"
#include "scheduler/state/pooled_name.h"

namespace blixard::scheduler {
namespace {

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
  parts_->ReadRecord(vm.slot, record, /*spare=*/nullptr);
  SplitCpuFeaturesInto(parts_->cpu_features.Find(vm.slot), record.options.cpu_features);
  return absl::OkStatus();
}

absl::StatusOr<PlacedVm> Scheduler::Restore(const VmRecord& record) {
  const std::vector<std::string>& names = record.options.cpu_features;
  const absl::StatusOr<PooledName> features =
      parts_->InternCpuFeatures(names, names.empty() ? kNoNode : fleet().Find(record.request.node));
  if (!features.ok()) return features.status();
  const Parts::ChangeScope change(*parts_);
  return parts_->Book(record, *features, nullptr);
}

void Scheduler::Parts::ReadRecord(uint32_t slot, VmRecord& record,
                                  internal::SpareElements* spare) const {
  const auto resize = [&](auto& elements, size_t size) {
    spare != nullptr ? spare->ResizeForOverwrite(elements, size) : elements.resize(size);
  };
  const auto assign = [](std::string& to, absl::string_view text) {
    to.assign(text.data(), text.size());
  };
  const PlacedVm& own = vms[slot];
  PlaceRequest& request = record.request;
  if (spare != nullptr) {
    internal::AssignSpec(specs.at(own.shape), request.vm, *spare);
  } else {
    request.vm = specs.at(own.shape);
  }
  assign(request.tenant, ledger->tenants().at(own.tenant).name);
  assign(request.node, fleet().name(own.node()));
  request.until = own.until;
  request.devices = own.holding.devices;
  request.cells = own.holding.cells;
  request.id = own.id;

  absl::InlinedVector<absl::string_view, kMaxGroupsOfAVm> groups;
  for (size_t i = 0; i < own.group_count; ++i) {
    const absl::string_view name = ledger->groups().name(own.groups[i]);
    if (!IsPolicyGroup(name)) groups.push_back(name);  // the policy implies the other
  }
  resize(request.groups, groups.size());
  for (size_t i = 0; i < groups.size(); ++i) assign(request.groups[i], groups[i]);

  const internal::VmMetadata::View view = metadata.Find(own.slot);
  assign(request.name, view.name);
  resize(request.labels, view.labels.size());
  for (size_t i = 0; i < view.labels.size(); ++i) {
    assign(request.labels[i].key, view.labels[i].key);
    assign(request.labels[i].value, view.labels[i].value);
  }

  const Mobility none;
  const auto found = mobility.find(own.slot);
  const Mobility& state = found == mobility.end() ? none : found->second;
  assign(record.target_node, state.is_moving() ? fleet().name(state.target.node) : "");
  record.target_devices = state.target.devices;
  record.target_cells = state.target.cells;
  CopyWithoutFeatures(state.options, record.options);
  record.restarts = state.restarts;
}

absl::StatusOr<PooledName> Scheduler::Parts::InternCpuFeatures(absl::Span<const std::string> names,
                                                               NodeId node) {
  if (names.empty()) return PooledName();
  if (node != kNoNode && IsSplitOf(names, fleet().cpu_features(Fleet::RowOf(node))))
    return fleet().shared_cpu_features(Fleet::RowOf(node));
  if (absl::Status valid = JoinCpuFeaturesInto(names, joined_features); !valid.ok()) return valid;
  return PooledName(joined_features);
}

absl::StatusOr<PlacedVm> Scheduler::Parts::Book(const VmRecord& record, const PooledName& features,
                                                const internal::LocalState* local) {
  const PlaceRequest& request = record.request;
  Transaction transaction(engine.journal);
  absl::StatusOr<Resolved> resolved = ResolveNew(transaction, request.view(), request.id);
  if (!resolved.ok()) return resolved.status();
  Claim& claim = resolved->vm.claim;
  claim.demand = fleet().Count(request.vm);  // its disk is not new, so it joins no default pool

  const Holding holding = {resolved->vm.node, request.devices, request.cells};
  absl::Status status = CheckRestorable(fleet(), claim.demand, holding, request.node);
  if (!status.ok()) return status;
  transaction.Allocate(claim, holding);
  const PlacedVm vm =
      *Record(transaction, request.view(), request.id, resolved->vm, resolved->shape,
              {.verdict = Decision::Verdict::kPlaced, .holding = holding}, local);
  cpu_features.Set(vm.slot, features);
  VmOptions own;
  CopyWithoutFeatures(record.options, own);
  if (own != VmOptions{}) {
    if (status = PutOptions(vm.slot, own); !status.ok()) return status;
    Reindex(vm.slot);
  }

  if (!record.target_node.empty()) {
    const Holding target = {fleet().Find(record.target_node), record.target_devices,
                            record.target_cells};
    status = CheckRestorable(fleet(), claim.demand, target, record.target_node);
    if (!status.ok()) return status;
    BookTarget(vm.slot, target, record.restarts);
  }
  transaction.Commit();
  return vm;
}

}  // namespace blixard::scheduler
