// The operations on the applied state that only the rules of feature levels 0 and 1 use.
#ifndef BLIXARD_SCHEDULER_REPLICATED_LEGACY_MUTATORS_H_
#define BLIXARD_SCHEDULER_REPLICATED_LEGACY_MUTATORS_H_

#include <cstddef>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "scheduler/replicated/format/command.h"
#include "scheduler/replicated/format/vm_batch.h"
#include "scheduler/replicated/store/cluster_state.h"

namespace blixard::scheduler {

// Unlike ClusterState::BookVm and RebookVm, these choose a VM's NUMA cells and GPUs themselves.
// They CHECK that judge.h has allowed the change.
class LegacyMutators {
 public:
  explicit LegacyMutators(ClusterState& state) : state_(state) {}

  // The leader's, which are stored in the command.
  static VmDecision DecisionOn(const Command& command, size_t position, const NewVm& /*vm*/,
                               const Claim& /*claim*/) {
    return VmDecisions::Get(position, command.decisions);
  }
  static NodeReasons ReasonsOf(const Command& command) {
    return VmDecisions::GetReasons(command.decisions);
  }

  SpecCache& specs() const { return state_.specs_; }
  SharedNeeds NeedsOf(const VmKey& key) const { return state_.NeedsAt(state_.SlotOf(key)); }
  absl::StatusOr<Claim> Resolve(const VmRequest& request) const {
    return state_.ledger_.Resolve(request);
  }
  void Drop(const Claim& claim) const { state_.ledger_.Drop(claim); }

  NodeId AddNode(absl::string_view name, const Resources& capacity) const;
  void PutVm(const VmKey& key, const Claim& claim, const NewVm& vm, VmPlacement placement) const;
  void CreateVm(const VmKey& key, const VmPlacement& placement) const;  // without constraints
  Ledger::Changed ResizeVm(const VmKey& key, const Claim& from, const Claim& to) const;

 private:
  ClusterState& state_;
};

// The templates of judge.h call this on the applied and on the planned state.
inline LegacyMutators Legacy(ClusterState& state) { return LegacyMutators(state); }

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_REPLICATED_LEGACY_MUTATORS_H_
