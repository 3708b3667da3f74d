// The methods of ClusterState that add, change and remove VMs.
#include <glog/logging.h>

#include <cstdint>
#include <optional>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "memory_optimization/scratch.h"
#include "scheduler/replicated/store/change_details.h"
#include "scheduler/replicated/store/cluster_state.h"
#include "scheduler/replicated/store/state_elements.h"

namespace blixard::scheduler {

void ClusterState::AddNodeDigest(NodeId node) {
  digests_.nodes.Add(NodeElement(ledger_.fleet(), node).bytes());
}

void ClusterState::RemoveNodeDigest(NodeId node) {
  digests_.nodes.Remove(NodeElement(ledger_.fleet(), node).bytes());
}

void ClusterState::AddVmRow(uint32_t slot, StateDigest& digest) const {
  const Vm& vm = vms_.at(slot);
  digest.Add(VmElement(slot, vm).bytes());
  if (HasMore(vm)) digest.Add(MoreOfVmElement(vm, texts_).bytes());
}

void ClusterState::RemoveVmRow(uint32_t slot) {
  const Vm& vm = vms_.at(slot);
  digests_.vms.Remove(VmElement(slot, vm).bytes());
  if (HasMore(vm)) digests_.vms.Remove(MoreOfVmElement(vm, texts_).bytes());
}

bool ClusterState::Book(const VmKey& key, const NewVm& texts, const VmPlacement& placement) {
  const std::optional<DecodedVm> vm = specs_.Decode(placement.resources, texts.needs);
  if (!vm || vm->config().resources != placement.resources) return false;
  const absl::StatusOr<Claim> claim = ledger_.Resolve(vm->For(key.tenant, placement.until));
  if (!claim.ok()) return false;
  if (!ledger_.fleet().CanRestore(claim->demand, placement.holding())) {
    ledger_.Drop(*claim);
    return false;
  }
  return ChangeOn(placement.node, [&] {
    ledger_.Restore(*claim, placement.holding());
    return true;
  });
}

bool ClusterState::BookVm(const VmKey& key, const NewVm& texts, const VmPlacement& placement) {
  if (!texts.storage_pool.empty()) {
    const memory::Scratch<std::string> needs;
    return specs_.EncodeInPool(placement.resources, texts, *needs) &&
           BookVm(key, {.needs = *needs, .labels = texts.labels}, placement);
  }
  if (!Book(key, texts, placement)) return false;
  InsertVm(key, texts, placement);
  return true;
}

bool ClusterState::RebookVm(const VmKey& key, const VmPlacement& vm, const VmPlacement& placement,
                            std::optional<absl::string_view> needs) {
  if (placement == vm && !needs) return true;
  const DecodedVm before(vm.resources, NeedsAt(SlotOf(key)));
  const std::optional<DecodedVm> after = needs ? specs_.Decode(placement.resources, *needs)
                                               : DecodedVm(placement.resources, before.needs());
  if (!after || after->config().resources != placement.resources) return false;
  const bool is_booked = ChangeOn(vm.node, [&] {
    Transaction transaction(journal_);
    transaction.Release(ledger_.Resolve(before.For(key.tenant, vm.until)).value(), vm.holding());
    const absl::StatusOr<Claim> claim =
        transaction.Resolve(after->For(key.tenant, placement.until));
    if (!claim.ok() || !ledger_.fleet().CanRestore(claim->demand, placement.holding()))
      return false;
    transaction.Allocate(*claim, placement.holding());
    transaction.Commit();
    return true;
  });
  if (is_booked) SetPlacement(key, placement, needs);
  return is_booked;
}

bool ClusterState::MoveVm(const VmKey& key, const VmPlacement& vm, const Holding& to) {
  const DecodedVm decoded(vm.resources, NeedsAt(SlotOf(key)));
  const Claim claim = ledger_.Resolve(decoded.For(key.tenant, vm.until)).value();
  if (!ledger_.fleet().CanRestore(claim.demand, to)) return false;
  ChangeOn(to.node, [&] {
    ledger_.Restore(claim, to);
    return true;
  });
  ChangeOn(vm.node, [&] {
    ledger_.Leave(claim, vm.holding());
    return true;
  });
  TellOfVm(StateChange::Kind::kVmLeft, key, vm);
  VmPlacement placement = vm;
  placement.node = to.node;
  placement.devices = to.devices;
  placement.cells = to.cells;
  const uint32_t slot = SlotOf(key);
  RemoveVmRow(slot);
  vms_.Change(slot, placement, VmTexts(vms_.at(slot).texts));
  AddVmRow(slot, digests_.vms);
  TellOfVm(StateChange::Kind::kVm, key, placement);
  return true;
}

void ClusterState::InsertVm(const VmKey& key, const NewVm& vm, const VmPlacement& placement) {
  const VmTexts texts = {.tenant = texts_.Hold(key.tenant),
                         .needs = texts_.Hold(vm.needs),
                         .labels = texts_.Hold(vm.labels)};
  AddVmRow(vms_.Insert(key.name, placement, texts), digests_.vms);
  next_vm_id_ = std::max(next_vm_id_, VmId{static_cast<uint64_t>(placement.id) + 1});
  TellOfVm(StateChange::Kind::kVm, key, placement, StateChange::kAdded);
}

void ClusterState::RemoveVm(const VmKey& key, const VmPlacement& placement,
                            StateChange::Details why) {
  const uint32_t slot = SlotOf(key);
  CHECK(slot != VmTable::kNoSlot && vms_.at(slot).placement == placement) << "VM " << key.name;
  const DecodedVm decoded(placement.resources, NeedsAt(slot));
  const Claim claim = ledger_.Resolve(decoded.For(key.tenant, placement.until)).value();
  TellOfVm(StateChange::Kind::kVmGone, key, placement, why);
  RemoveVmRow(slot);
  const VmTexts texts = vms_.at(slot).texts;
  vms_.Erase(slot);
  ChangeOn(placement.node, [&] {
    ledger_.Leave(claim, placement.holding());
    return 0;
  });
  for (const TextNumber text : {texts.tenant, texts.needs, texts.labels}) texts_.Release(text);
}

void ClusterState::SetPlacement(const VmKey& key, const VmPlacement& placement,
                                std::optional<absl::string_view> needs) {
  const uint32_t slot = SlotOf(key);
  RemoveVmRow(slot);
  VmTexts texts = vms_.at(slot).texts;
  texts_.Read(texts.needs, text_);
  const Resources before = vms_.at(slot).placement.resources;
  const StateChange::Details details =
      needs ? DiffNeeds(StoredNeeds(before, text_), StoredNeeds(placement.resources, *needs))
            : StateChange::kResources;
  if (!text_.empty()) SetEncodedResources(placement.resources, text_);
  texts_.Release(std::exchange(texts.needs, texts_.Hold(needs.value_or(text_))));
  vms_.Change(slot, placement, texts);
  AddVmRow(slot, digests_.vms);
  TellOfVm(StateChange::Kind::kVm, key, placement, details);
}

void ClusterState::RelabelVm(const VmKey& key, absl::string_view labels) {
  const uint32_t slot = SlotOf(key);
  CHECK(slot != VmTable::kNoSlot) << "VM " << key.name;
  RemoveVmRow(slot);
  VmTexts texts = vms_.at(slot).texts;
  const TextNumber before = std::exchange(texts.labels, texts_.Hold(labels));
  texts_.Release(before);
  vms_.Change(slot, vms_.at(slot).placement, texts);
  AddVmRow(slot, digests_.vms);
  TellOfVm(StateChange::Kind::kVm, key, vms_.at(slot).placement,
           before == texts.labels ? 0 : StateChange::kLabels);
}

}  // namespace blixard::scheduler
