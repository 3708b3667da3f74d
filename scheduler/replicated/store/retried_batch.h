// Rebuilds the response to a retried batch from the deduplication table.
#ifndef BLIXARD_SCHEDULER_REPLICATED_STORE_RETRIED_BATCH_H_
#define BLIXARD_SCHEDULER_REPLICATED_STORE_RETRIED_BATCH_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include "scheduler/replicated/format/batch_results.h"
#include "scheduler/replicated/format/command.h"
#include "scheduler/replicated/format/vm_batch.h"
#include "scheduler/replicated/store/cluster_state.h"
#include "scheduler/replicated/store/shown_node.h"
#include "scheduler/replicated/store/vm_key.h"

namespace blixard::scheduler {

// Keeps its room from one command to the next.
struct BodyScratch {
  VmBatchReader batch{};
  std::string details{};  // batch_results.h; empty for all that is no batch
  std::string placed{};   // a bit for each VM of the batch that has its place
};

// What came of a batch whose request is repeated: why VMs got no place is not remembered.
inline void DescribeAgain(const Command& command, const Outcome& known, const ClusterState& state,
                          BodyScratch& scratch) {
  if (known.code != OutcomeCode::kOk && known.code != OutcomeCode::kNoFit) return;
  if (!scratch.batch.Open(command.body)) return;
  const std::string placed = state.PlacedBefore(command.request_id);
  const OutcomeCode unplaced =
      known.batch_stop() == BatchStop::kDeferred ? OutcomeCode::kConflict : OutcomeCode::kNoFit;
  VmId next = known.vm_id;
  for (size_t i = 0; i < scratch.batch.size(); ++i) {
    const std::optional<NewVm> vm = scratch.batch.Next();
    const bool was_placed = i / 8 < placed.size() && (placed[i / 8] >> i % 8 & 1) != 0;
    VmResult result = {.code = was_placed ? OutcomeCode::kOk : unplaced};
    if (was_placed && vm) {
      result.vm = std::exchange(next, VmId{static_cast<uint64_t>(next) + 1});
      const auto there = state.FindVm(VmKey(command.tenant, vm->name));
      if (there && there->id == result.vm) result.node = ShownNode(state, there->node);
    }
    AppendResult(result, scratch.details);
  }
  AppendReasons({}, scratch.details);
}

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_REPLICATED_STORE_RETRIED_BATCH_H_
