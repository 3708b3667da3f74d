// Rolls the planned state back after a dry run or a refused change.
#ifndef BLIXARD_SCHEDULER_REPLICATED_PLANNED_SAVEPOINT_H_
#define BLIXARD_SCHEDULER_REPLICATED_PLANNED_SAVEPOINT_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "scheduler/replicated/planned/planned_state.h"
#include "scheduler/state/transaction.h"

namespace blixard::scheduler {

// On destruction, it undoes every change of VMs and lifecycle records, and every transaction on the
// ledger. Its cost is that of the changes. Nodes, groups and quotas must not change meanwhile.
// Savepoints nest like transactions.
class Savepoint {
 public:
  // Only kTentative can be committed. It must not change the labels of a placed VM.
  enum class Kind : uint8_t { kDryRun, kTentative };
  Savepoint(PlannedState& state, Kind kind);
  Savepoint(const Savepoint&) = delete;
  Savepoint& operator=(const Savepoint&) = delete;
  ~Savepoint();

  // Keeps the changes so far.
  void Commit();

  // Each placement, move and removal so far, in order.
  struct VmChange {
    std::string tenant{};
    std::string name{};
    std::optional<KnownVm> before{};
  };
  const std::vector<VmChange>& vm_changes() const { return vms_; }

  // The VMs whose records have changed so far, and the nodes that had or have them.
  struct Touched {
    std::set<uint64_t> vms{};
    std::set<NodeId> nodes{};  // also those whose own records have changed
  };
  Touched ListTouched() const;

 private:
  friend class PlannedState;

  struct RecordChange {
    uint32_t kind = 0;
    uint64_t id = 0;
    std::shared_ptr<const LifecycleRecord> before{};
  };

  PlannedState& state_;
  Savepoint* const outer_;
  const bool is_dry_run_;    // or within one
  Transaction transaction_;  // encloses those that commit meanwhile
  size_t vm_count_;
  VmId next_vm_id_;
  std::vector<VmChange> vms_;
  std::vector<RecordChange> records_;
};

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_REPLICATED_PLANNED_SAVEPOINT_H_
