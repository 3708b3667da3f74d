// The load histories of the VMs. They are in the memory of the replica that received them as
// leader, and never in the log.
#ifndef BLIXARD_SCHEDULER_REPLICATED_LEADER_LOAD_STORE_H_
#define BLIXARD_SCHEDULER_REPLICATED_LEADER_LOAD_STORE_H_

#include <atomic>
#include <chrono>
#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>

#include "absl/container/flat_hash_map.h"
#include "absl/status/status.h"
#include "absl/types/span.h"
#include "raft/runtime/log_clock.h"
#include "scheduler/model/load.h"
#include "scheduler/replicated/store/cluster_state.h"
#include "scheduler/replicated/store/lifecycle_table.h"

namespace blixard::scheduler {

// Numbers the intervals of a monotonic clock.
struct LoadClock {
  using Time = raft::LogClock::TimePoint;

  LoadClock(const stored::Settings& settings, Time time)
      : seconds(settings.load_interval_seconds()), now(time) {}

  // Even the first has a whole history before it.
  uint32_t interval() const {
    return LoadHistory::kIntervals +
           static_cast<uint32_t>(now.time_since_epoch() / std::chrono::seconds(seconds));
  }
  // The time until this many thousandths of the current interval, or of a later one, have passed.
  std::chrono::milliseconds Until(int64_t thousandths) const {
    const auto elapsed = now.time_since_epoch() % std::chrono::seconds(seconds);
    return std::chrono::milliseconds(thousandths * seconds) -
           std::chrono::floor<std::chrono::milliseconds>(elapsed);
  }

  uint32_t seconds;
  Time now;
};

// The sums of the latest samples of running VMs.
struct LoadSum {
  void Add(const LoadSum& other);

  uint64_t cpu_milli = 0;
  uint64_t memory_mib = 0;
  uint64_t measured_vms = 0;
  uint64_t vms_with_memory = 0;  // among those
  uint64_t unmeasured_vms = 0;
};

// Whether the latest samples put the node above the threshold of its CPU or overcommitted memory.
bool IsAboveThreshold(const ClusterState& state, NodeId node, const LoadSum& load);

// Whether the VM's guest is expected to cause load.
bool CausesLoad(const ClusterState& state, VmId vm);
// The size that the VM's guest runs with, which is larger after a shrink.
Resources RunningSize(const ClusterState& state, const VmPlacement& vm);

// Changing the length of the intervals discards all histories. Thread-safe.
class LoadStore {
 public:
  struct Samples {
    absl::Span<const int32_t> cpu_milli{};  // up to the current interval; kUnknown is a gap
    std::optional<uint32_t> memory_mib{};   // of the last of them
  };
  static constexpr int32_t kUnknown = -1;

  // Errors: kInvalidArgument. The plausible samples are kept even then.
  absl::Status Record(const LoadClock& clock, VmId vm, const Resources& size,
                      const Samples& samples);

  bool empty() const;
  // How often a VM without a current sample has got one.
  uint64_t arrivals() const { return arrivals_; }
  std::optional<LoadHistory> Find(const LoadClock& clock, VmId vm) const;
  std::optional<LoadSample> FindLatest(const LoadClock& clock, VmId vm) const;
  LoadSum Sum(const LoadClock& clock, const ClusterState& state, NodeId node) const;

  // Drops what is older than a history, and the VMs outside the sorted list that are not measured.
  void Prune(const LoadClock& clock, absl::Span<const VmId> placed);

 private:
  const LoadHistory* FindLocked(const LoadClock& clock, VmId vm) const;

  std::atomic<uint64_t> arrivals_ = 0;
  mutable std::mutex mutex_;
  // Guarded by mutex_.
  uint32_t seconds_ = 0;
  absl::flat_hash_map<VmId, std::unique_ptr<LoadHistory>> histories_;
};

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_REPLICATED_LEADER_LOAD_STORE_H_
