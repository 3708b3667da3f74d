// How much of what is free on a node is of no use, because what is usually asked for does not fit
// into it: the measure of "Beware of Fragmentation" (Weng et al., USENIX ATC 2023). Here a request
// counts as often as it fits, and the mix of requests is learnt as they come.
#ifndef BLIXARD_SCHEDULER_SCORE_REQUEST_MIX_H_
#define BLIXARD_SCHEDULER_SCORE_REQUEST_MIX_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <vector>

#include "scheduler/model/demand.h"
#include "scheduler/score/mix_kernel.h"
#include "scheduler/state/fleet.h"
#include "scheduler/state/node_parts.h"

namespace blixard::scheduler {

// What is usually asked for: of requests that want devices, or of those that want none.
class RequestMix {
 public:
  static constexpr size_t kMaxParts = 64;

  struct Asked {
    Demand demand{};
    uint64_t times = 0;
  };
  // Forgets what it was, and keeps its room. All are of one kind; of more than kMaxParts those that
  // were asked for most often count. `asked` is left in another order.
  void Learn(std::vector<Asked>& asked);

  // Free devices, or thousandths of vCPUs where the mix wants no devices, that stay free however
  // often a request of the mix is placed there; on average over the mix. 0 until something is
  // learnt.
  float UnusableOf(const NodeRoom& room, const NodeParts& parts) const;
  // The same when a VM was placed there, which must fit.
  float UnusableAfter(const Demand& demand, const NodeRoom& room, const NodeParts& parts) const;

  // The NUMA cells that leave the least unusable, as in Holding::cells, and that amount. The
  // fullest cells win a tie. The VM must fit.
  struct CellChoice {
    uint8_t cells = 0;
    float unusable = 0;
  };
  CellChoice ChooseCells(const Demand& demand, const NodeRoom& room, const NodeParts& parts) const;
  // Whether any request is pinned to NUMA cells.
  bool wants_cells() const { return wants_cells_; }

 private:
  static constexpr size_t kLanes = internal::MixLanes::kLanes;

  void Add(const Demand& demand, float weight);
  float Unusable(const std::array<int32_t, 3>& free, const NodeParts& parts) const;

  std::array<internal::MixLanes, kMaxParts / kLanes> lanes_{};
  size_t count_ = 0;
  bool wants_gpus_ = false;
  bool wants_cells_ = false;
};

// How much requests insist on each model of devices, beside how many there are: 1 for the scarcest,
// 0 for one that nobody asks for by name.
using Scarcity = std::array<float, Fleet::kMaxNamesOfAKind>;
Scarcity FindScarcity(const Fleet& fleet, const std::vector<RequestMix::Asked>& asked);

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_SCORE_REQUEST_MIX_H_
