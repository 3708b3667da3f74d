// A rebalancing plan under construction, with the cluster as its moves leave it.
#ifndef BLIXARD_SCHEDULER_OPERATIONS_DRAFT_H_
#define BLIXARD_SCHEDULER_OPERATIONS_DRAFT_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/types/span.h"
#include "scheduler/operations/amounts.h"
#include "scheduler/operations/load_term.h"
#include "scheduler/operations/resident_vm.h"
#include "scheduler/operations/rule_excess.h"
#include "scheduler/operations/ties.h"
#include "scheduler/search/engine.h"
#include "scheduler/search/query.h"
#include "scheduler/state/node_parts.h"
#include "scheduler/state/transaction.h"

namespace blixard::scheduler {

// The searches decide which moves are useful; this class decides which are allowed. VMs are
// identified by their position in the list, and nodes by their row. Not thread-safe.
class Draft {
 public:
  static constexpr uint32_t kNoIndex = UINT32_MAX;
  // Counting with cells takes one step per slot, and a VM that fits this often is not large.
  static constexpr uint16_t kMaxSlots = 1024;

  struct Resident {
    Amounts size{};
    uint32_t vm = 0;
    uint32_t shape = 0;  // equal for VMs that fit the same nodes
  };
  struct Node {
    Amounts usable{};  // free, less the protected slots
    std::array<float, Amounts::kSize> per_unit{};
    uint32_t protected_slots = 0;  // for large VMs; no move may use them up
    uint32_t closures = 0;         // takes VMs only while this is 0
    uint32_t arrivals = 0;
    std::vector<Resident> residents{};  // the VMs that can still move, largest first

    float LoadOf(const Amounts& size) const {
      return (static_cast<float>(size.of[0]) * per_unit[0] +
              static_cast<float>(size.of[1]) * per_unit[1]) /
             2;
    }
  };
  struct Entry {
    uint32_t vm = 0;
    Holding to{};
    bool with_previous = false;
  };

  // Copies the ledger. The other arguments must outlive the draft.
  //
  // With `balancing`, measured load is a score, and resting replaces ResidentVm::previous_node as
  // the guard against thrashing. Without it, only a repair may take a node past the thresholds of
  // PolicyState::load.
  Draft(const Engine& engine, absl::Span<const ResidentVm> vms,
        absl::FunctionRef<bool()> is_cancelled, const LoadOptions* balancing = nullptr);

  Engine& engine() { return engine_; }
  const Fleet& fleet() const { return ledger_.fleet(); }
  const Ledger& ledger() const { return ledger_; }
  const GroupTable& groups() const { return ledger_.groups(); }
  const Ties& ties() const { return ties_; }
  absl::Span<const Node> nodes() const { return nodes_; }
  absl::Span<const uint32_t> schedulable_rows() const { return schedulable_rows_; }
  absl::Span<const ResidentVm> vms() const { return vms_; }
  const Resident& resident(uint32_t vm) const { return residents_[vm]; }
  size_t source(uint32_t vm) const { return Fleet::RowOf(vms_[vm].holding.node); }
  size_t shape_count() const { return shape_count_; }
  bool CanMove(uint32_t vm) const {
    return vms_[vm].can_move_unnoticed() && !has_moved_[vm] && !(load_ && vms_[vm].is_resting);
  }
  LoadTerm* load() const { return load_.get(); }  // null unless it is balancing

  // Whether the VM may move to the row on its own, now.
  bool Accepts(uint32_t vm, size_t row) { return AcceptsClaim(vm, vms_[vm].claim, row); }
  // The same for capacity alone.
  bool HasRoom(uint32_t vm, size_t row) const;
  // The same if the row had enough capacity.
  bool RulesAccept(uint32_t vm, size_t row);
  // Whether a recovery would pass the memory limit once `leaving` have left too. True for other
  // VMs.
  bool HasMemoryForLostVm(const Claim& claim, size_t row, absl::Span<const uint32_t> leaving) const;
  // The parts of Accepts, for a caller that has released several VMs in a transaction.
  bool AcceptsReleased(uint32_t vm, const Claim& claim, size_t row);
  RuleExcess Excess(uint32_t vm);
  bool AcceptsExcess(uint32_t vm, const RuleExcess& before);
  void Refresh(size_t row);

  // While set, preferences do not count, and `vm` moves only to reduce a violation or if it is
  // lost.
  void SetRepairing(uint32_t vm) { repairing_ = vm; }
  // While set, preferences are a cost instead of a veto, because guests are about to be killed.
  void SetUrgent(bool is_urgent) { is_urgent_ = is_urgent; }
  // The cost of what would otherwise reject an accepted target: PolicyState::load for a repair, and
  // preferences for an urgent move.
  float ComputeWaivedPenalty(uint32_t vm, size_t row);
  void Close(size_t row) { ++nodes_[row].closures; }
  void Reopen(size_t row) { --nodes_[row].closures; }

  void SetLargeVm(const Demand& demand) { large_ = demand; }
  const Demand& large_vm() const { return large_; }
  // Protects as many slots as the row has now, and returns their number.
  uint32_t ProtectSlots(size_t row);
  // Whether the row could have fewer slots, even if all its residents left, once the VM is there.
  // No VM moves twice, so that loss is final.
  bool SpoilsSlot(uint32_t vm, size_t row);
  // The cells, GPUs and extended resources of the row after some residents have left.
  NodeParts PartsWithout(size_t row, absl::Span<const uint32_t> leaving);
  // Whether these parts of the row hold `demand` in addition to the protected slots.
  bool PartsHold(size_t row, const NodeParts& parts, const Demand& demand) const {
    return FindParts(row, parts, demand).has_value();
  }

  const std::vector<Entry>& moves() const { return moves_; }
  Holding PickHolding(uint32_t vm, size_t row) const;
  void Append(const Entry& move);  // checks nothing
  void Truncate(size_t moves);

  // In the units of work_costs.h.
  void Charge(uint64_t work) { work_ += work; }
  uint64_t work() const { return work_; }
  void SetWorkLimit(uint64_t limit) { work_limit_ = limit; }
  uint64_t work_limit() const { return work_limit_; }
  bool MustStop();
  // Records that a search has given up with candidates left.
  void NoteCut() { ++cuts_; }
  uint64_t cuts() const { return cuts_; }
  bool was_cancelled() const { return was_cancelled_; }
  absl::Status plugin_status() const { return plugins_.status(); }

 private:
  void ClassifyVms();
  void CopyLoadSummary(const Engine& engine);
  void MoveLoad(const Entry& move, int32_t sign);
  Penalties Penalty(const Claim& claim, size_t row);
  bool AcceptsClaim(uint32_t vm, const Claim& claim, size_t row);
  std::optional<Holding> FindParts(size_t row, const NodeParts& parts, const Demand& demand) const;
  uint32_t CountSlots(NodeParts parts, uint32_t at_most) const;
  void Rebook(uint32_t vm, const Holding& from, const Holding& to);
  void AddResident(uint32_t vm);

  Ledger ledger_;
  Engine engine_;
  const PluginWatch plugins_;
  const absl::Span<const ResidentVm> vms_;
  const absl::FunctionRef<bool()> is_cancelled_;
  const Ties ties_;

  std::vector<Node> nodes_;
  std::vector<uint32_t> schedulable_rows_;
  std::vector<Resident> residents_;
  std::vector<bool> has_moved_;
  size_t shape_count_ = 0;
  Demand large_;
  uint32_t repairing_ = kNoIndex;
  bool is_urgent_ = false;
  std::vector<Entry> moves_;

  uint64_t work_ = 0;
  uint64_t work_limit_ = 0;
  uint64_t next_poll_ = 0;
  uint64_t cuts_ = 0;
  bool was_cancelled_ = false;

  // At most one of these is set.
  std::unique_ptr<LoadTerm> load_;
  std::shared_ptr<LoadSummary> summary_;  // the engine's
};

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_OPERATIONS_DRAFT_H_
