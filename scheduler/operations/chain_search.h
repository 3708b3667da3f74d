// Moves VMs off a node of a draft, making room for them elsewhere where necessary.
#ifndef BLIXARD_SCHEDULER_OPERATIONS_CHAIN_SEARCH_H_
#define BLIXARD_SCHEDULER_OPERATIONS_CHAIN_SEARCH_H_

#include <cstddef>
#include <cstdint>
#include <vector>

#include "absl/types/span.h"
#include "scheduler/operations/draft.h"
#include "scheduler/operations/ejections.h"
#include "scheduler/operations/target_search.h"

namespace blixard::scheduler {

// An ejection chain: a VM that fits nowhere takes the place of other VMs, which move away first
// and may eject further ones.
//
// Most attempts fail in a full cluster, so the search learns an estimate of the moves that each
// shape needs. An estimate is dropped when the moves that preceded it are undone.
class ChainSearch {
 public:
  ChainSearch(Draft& draft, const TargetWeights& weights);

  // Moves all of `vms`, which are on one node, in at most `max_moves` moves, or changes nothing.
  bool MoveAll(const VmList& vms, size_t max_moves);
  // Moves the VM to a node that other VMs leave first, or changes nothing. When balancing, the
  // estimated costs of all moves, and the prices of the other VMs, are below `limit`.
  bool MoveByChain(uint32_t vm, size_t max_moves, float limit = kAnyCost);
  TargetSearch& targets() { return targets_; }

  // At least this many moves, as far as the search has learned.
  size_t Estimate(const Draft::Resident& resident) const;
  // Chains also leave gaps, so estimates become too high over time.
  void ForgetEstimates();

 private:
  struct Chain {
    size_t row = kNoRow;
    Ejection ejection{};
    float score = 0;
  };
  struct Revision {
    size_t moves = 0;  // of the draft at that time
    uint32_t shape = 0;
    uint32_t previous_cost = 0;
  };

  bool MoveOne(uint32_t vm, size_t max_moves);
  Chain FindChain(uint32_t vm, size_t max_cost, float limit, absl::Span<const size_t> tried_rows);
  bool LacksOnlyRoom(uint32_t vm, const LoadTerm::Arrival& arrival, size_t row, float limit);
  float EstimateLoadCost(const Ejection& ejection);
  bool ConfirmEstimates(const Ejection& ejection, size_t row);
  void Learn(uint32_t shape, size_t cost);
  void Undo(size_t moves);
  void DropRevision();

  Draft& draft_;
  TargetSearch targets_;
  std::vector<uint32_t> cost_;       // by shape, without moving tied VMs
  std::vector<size_t> last_target_;  // by shape
  std::vector<Revision> revisions_;
};

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_OPERATIONS_CHAIN_SEARCH_H_
