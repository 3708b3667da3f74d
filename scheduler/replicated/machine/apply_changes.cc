#include "scheduler/replicated/machine/apply_changes.h"

#include <glog/logging.h>

#include <algorithm>
#include <cstdint>
#include <optional>

#include "absl/strings/string_view.h"
#include "scheduler/model/names.h"
#include "scheduler/replicated/format/spec_codec.h"
#include "scheduler/replicated/store/record_fields.h"
#include "scheduler/state/tenants.h"

namespace blixard::scheduler {
namespace {

class ChangeApplier {
 public:
  ChangeApplier(const stored::Decision& decision, ClusterState& state)
      : decision_(decision), state_(state), fleet_(state.ledger().fleet()) {}

  bool Apply() {
    return ApplyChange() &&
           std::ranges::all_of(decision_.steps(),
                               [this](const stored::Step& step) { return ApplyStep(step); });
  }

 private:
  bool ApplyChange() {
    const int changes = !decision_.added_vms().empty() + decision_.changed_vms_size() +
                        decision_.removed_vms_size() + decision_.added_nodes_size() +
                        !decision_.changed_nodes().empty() + decision_.removed_nodes_size() +
                        decision_.definitions_size();
    if (changes > 1) return false;
    if (!decision_.changed_vms().empty()) return ChangeVm(decision_.changed_vms(0));
    if (!decision_.removed_vms().empty()) return RemoveVm(decision_.removed_vms(0));
    if (!decision_.added_nodes().empty()) return AddNode(decision_.added_nodes(0));
    if (!decision_.changed_nodes().empty()) {
      return std::ranges::all_of(decision_.changed_nodes(),
                                 [this](const stored::Node& node) { return ChangeNode(node); });
    }
    if (!decision_.removed_nodes().empty()) return RemoveNode(decision_.removed_nodes(0));
    if (!decision_.definitions().empty()) return Define(decision_.definitions(0));
    return AddVms();
  }

  bool ApplyStep(const stored::Step& step) {
    if (step.has_add_vm()) {
      const VmId id{step.add_vm().id()};
      return id != kNoVm && id <= state_.next_vm_id() &&
             BookVm(step.add_vm(), PlacementOf(step.add_vm()));
    }
    if (step.has_change_node()) return ChangeNode(step.change_node());
    if (step.has_move_vm()) return MoveVm(step.move_vm());
    // A deletion is never a step.
    if (step.has_remove_vm()) return RemoveVm(step.remove_vm(), StateChange::kPreempted);
    if (!step.put().empty()) return state_.PutRecord(step.put());
    state_.EraseRecord(step.erase_kind(), step.erase_id());
    return true;
  }

  bool MoveVm(const stored::Vm& record) {
    const std::optional<VmPlacement> vm =
        IsWellFormed(record) ? state_.FindVm(KeyOf(record)) : std::nullopt;
    return vm && state_.MoveVm(KeyOf(record), *vm, PlacementOf(record).holding());
  }

  bool HasText(uint32_t number) const {
    return number <= static_cast<uint32_t>(decision_.texts_size());
  }
  absl::string_view Text(uint32_t number) const { return TextOf(decision_, number); }
  VmKey KeyOf(const stored::Vm& vm) const { return {Text(vm.tenant()), vm.name()}; }

  bool IsRegistered(NodeId node, uint64_t registration) const {
    return fleet_.Contains(node) && fleet_.registration(node) == RegistrationId{registration};
  }

  bool IsWellFormed(const stored::Vm& vm) const {
    return HasText(vm.tenant()) && HasText(vm.needs()) && HasText(vm.labels()) &&
           IsTenantKey(Text(vm.tenant())) && IsValidName(vm.name()) &&
           IsValidResources(ResourcesOf(vm)) &&
           IsRegistered(NodeId{vm.node()}, vm.node_registration());
  }

  std::optional<VmPlacement> FindSame(const stored::Vm& record) const {
    if (!IsWellFormed(record)) return std::nullopt;
    std::optional<VmPlacement> vm = state_.FindVm(KeyOf(record));
    return vm && vm->node == NodeId{record.node()} ? vm : std::nullopt;
  }

  bool AddVms() {
    const uint64_t mark = state_.MarkChanges();
    int added = 0;
    while (added < decision_.added_vms_size() && AddVm(decision_.added_vms(added))) ++added;
    if (added == decision_.added_vms_size()) return true;
    while (added > 0) CHECK(RemoveVm(decision_.added_vms(--added)));
    state_.UndoChanges(mark);
    return false;
  }

  bool AddVm(const stored::Vm& vm) {
    // The IDs differ only on a replica that has diverged. A conflict would make it reject every
    // later entry, and the others reject its entries if it led before the digest check stopped it.
    VmPlacement placement = PlacementOf(vm);
    placement.id = std::max(placement.id, state_.next_vm_id());
    return BookVm(vm, placement);
  }

  bool BookVm(const stored::Vm& vm, const VmPlacement& placement) {
    return IsWellFormed(vm) && state_.vm_count() < state_.limits().max_vms &&
           !state_.FindVm(KeyOf(vm)) &&
           state_.BookVm(KeyOf(vm),
                         {.needs = Text(vm.needs()),
                          .labels = Text(vm.labels()),
                          .storage_pool = vm.storage_pool()},
                         placement);
  }

  bool ChangeVm(const stored::Vm& record) {
    const std::optional<VmPlacement> vm = FindSame(record);
    if (!vm) return false;
    VmPlacement placement = PlacementOf(record);
    placement.id = vm->id;
    const auto needs = record.replaces_needs() ? std::optional(Text(record.needs())) : std::nullopt;
    if (!state_.RebookVm(KeyOf(record), *vm, placement, needs)) return false;
    if (record.has_labels()) state_.RelabelVm(KeyOf(record), Text(record.labels()));
    return true;
  }

  bool RemoveVm(const stored::Vm& record, StateChange::Details why = 0) {
    const std::optional<VmPlacement> vm = FindSame(record);
    if (vm) state_.RemoveVm(KeyOf(record), *vm, why);
    return vm.has_value();
  }

  std::optional<NodeSpec> SpecOf(const stored::Node& record) const {
    NodeSpec node = {.name = record.name(), .capacity = ResourcesOf(record)};
    if (!HasText(record.traits()) || !DecodeTraits(Text(record.traits()), node).ok())
      return std::nullopt;
    return node;
  }

  bool IsSame(const stored::Node& node) const {
    return IsRegistered(NodeId{node.id()}, node.registration()) &&
           fleet_.name(NodeId{node.id()}) == node.name();
  }

  bool AddNode(const stored::Node& record) {
    const std::optional<NodeSpec> node = SpecOf(record);
    return node && HasRoomForANode(state_) && NodeId{record.id()} == fleet_.next_node_id() &&
           RegistrationId{record.registration() - 1} == fleet_.last_registration() &&
           state_.AddNode(*node).ok();
  }

  bool ChangeNode(const stored::Node& record) {
    const std::optional<NodeSpec> node = SpecOf(record);
    return node && IsSame(record) && state_.UpdateNode(*node).ok();
  }

  bool RemoveNode(const stored::Node& record) {
    if (!IsSame(record) || fleet_.view(NodeId{record.id()}).vm_count > 0) return false;
    state_.RemoveNode(NodeId{record.id()});
    return true;
  }

  bool Define(const stored::Definition& record) {
    if (!IsValidKey({static_cast<DefinitionKind>(record.kind()), record.name()})) return false;
    if (record.replaces_rules()) return state_.SetGroupRules(record.name(), record.value()).ok();
    if (record.kind() == stored::Definition::GROUP)
      return state_.SetGroup(record.name(), record.value()).ok();
    if (record.kind() == stored::Definition::POOL)
      return state_.SetPool(record.name(), record.value()).ok();
    return record.kind() == stored::Definition::QUOTA &&
           state_.SetQuota(record.name(), record.value()).ok();
  }

  const stored::Decision& decision_;
  ClusterState& state_;
  const Fleet& fleet_;
};

}  // namespace

bool ApplyChanges(const stored::Decision& decision, ClusterState& state) {
  return ChangeApplier(decision, state).Apply();
}

}  // namespace blixard::scheduler
