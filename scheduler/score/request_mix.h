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

 private:
  static constexpr size_t kLanes = 16;
  using Lanes = std::array<float, kLanes>;

  // Of sixteen requests, a lane for each. A lane without one has a share of 0.
  struct Parts {
    Lanes share{};         // of all requests
    Lanes per_vcpu{};      // 1 / what it wants
    Lanes per_memory{};    // the same
    Lanes per_disk{};      // the same, or 0 where it wants none
    Lanes without_disk{};  // so often it fits then
    Lanes size{};          // what it takes of the devices or vCPUs
  };
  // Requests that want devices of the same models and the same share of each.
  struct Kind {
    uint64_t models = 0;
    int32_t share = 0;
    size_t end = 0;  // of its parts; those of the kind before end where they begin
  };
  // What each of them can use at most, of the devices or vCPUs that are free.
  using Most = std::array<Lanes, kMaxParts / kLanes>;

  void Add(const Asked& request, float share);
  Most FindMost(const NodeParts& parts) const;

  size_t count_ = 0;
  std::vector<Parts> parts_;
  std::vector<uint8_t> devices_;  // that each part wants
  std::vector<Kind> kinds_;       // none: they want no devices
};

// How much requests insist on each model of devices, beside how many there are: 1 for the scarcest,
// 0 for one that nobody asks for by name.
using Scarcity = std::array<float, Fleet::kMaxNamesOfAKind>;
Scarcity FindScarcity(const Fleet& fleet, const std::vector<RequestMix::Asked>& asked);

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_SCORE_REQUEST_MIX_H_
