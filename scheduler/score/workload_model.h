// Learns which VM sizes are requested, and scores how a placement fragments a node for them.
#ifndef BLIXARD_SCHEDULER_SCORE_WORKLOAD_MODEL_H_
#define BLIXARD_SCHEDULER_SCORE_WORKLOAD_MODEL_H_

#include <array>
#include <cstdint>
#include <optional>
#include <vector>

#include "scheduler/model/demand.h"
#include "scheduler/score/request_mix.h"
#include "scheduler/score/score_input.h"
#include "scheduler/state/fleet.h"
#include "scheduler/state/transaction.h"

namespace blixard::scheduler {

// A copyable value of fixed size. Not thread-safe.
class WorkloadModel {
 public:
  // Counts one request. A rollback of `transaction` undoes that.
  void Observe(const Demand& demand, const Fleet& fleet, Transaction& transaction);

  // By how much the placement raises the capacity that typical requests cannot use, in GPUs.
  float Fragmentation(const Demand& demand, const NodeRoom& room, const NodeParts& parts) const;
  // A lower bound of Fragmentation on the nodes within `bounds`: at best, all that the VM takes was
  // unusable anyway.
  static float LeastFragmentation(const ScoreInput& in, const NodeBounds& bounds);

  // The NUMA cells that Fragmentation assumes, as in Holding::cells. The VM must fit.
  uint8_t ChooseCells(const Demand& demand, const NodeRoom& room, const NodeParts& parts) const {
    return mixes_[parts.device_count > 0].ChooseCells(demand, room, parts).cells;
  }
  // Whether Fragmentation depends on the cells of a node without GPUs.
  bool uses_cells() const { return mixes_[0].wants_cells(); }

  const ModelScarcity* scarcity() const { return scarcity_ ? &*scarcity_ : nullptr; }

 private:
  // Disk sizes vary too much to tell requests apart, so they are averaged.
  struct Size {
    uint32_t vcpu_milli = 0;
    uint32_t memory_mib = 0;
    uint16_t gpu_share = 0;
    uint8_t gpus = 0;
    uint8_t cells = 0;
    bool has_disk = false;
    uint64_t gpu_models = 0;

    friend auto operator<=>(const Size&, const Size&) = default;
  };

  struct Counter {
    Size size{};
    uint64_t requests = 0;
    uint64_t total_disk_gib = 0;
  };

  struct Progress {
    uint64_t requests = 0;
    uint64_t next_update = 8;
  };

  Counter& FindCounter(const Size& size);
  void Update(bool has_gpus, const Fleet& fleet, Transaction& transaction);

  // A hash table in which a new size replaces the rarest of its neighbors.
  std::array<Counter, 1024> counters_{};
  // For requests without and with GPUs.
  std::array<Progress, 2> progress_{};
  std::array<RequestMix, 2> mixes_{};
  std::optional<ModelScarcity> scarcity_;
  std::vector<RequestMix::Asked> sizes_;  // reused buffer
};

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_SCORE_WORKLOAD_MODEL_H_
