// The soft constraint that keeps VMs off nodes which they would overload.
#ifndef BLIXARD_SCHEDULER_SEARCH_LOAD_PENALTY_H_
#define BLIXARD_SCHEDULER_SEARCH_LOAD_PENALTY_H_

#include <array>
#include <cstdint>
#include <memory>
#include <vector>

#include "scheduler/filter/constraint.h"
#include "scheduler/state/fleet.h"

namespace blixard::scheduler {

// What placement knows of the measured load, as of one moment. The arrays have CPU in thousandths
// of a core, and memory in MiB.
struct LoadSummary {
  struct Node {
    RegistrationId registration = kNoRegistration;
    std::array<float, 2> busy{};
    std::array<int32_t, 2> booked{};  // what has been booked since counts as fully used
    bool has_memory_samples = false;
  };
  struct Vm {
    uint64_t id = 0;  // ResidentVm::id
    std::array<uint32_t, 2> load{};
  };

  // The value for Claim::load.
  std::array<uint32_t, 2> FindLoad(uint64_t vm) const;
  // The estimate for the row with its present bookings.
  Node Extrapolate(const Fleet& fleet, size_t row) const;

  float threshold = 0;        // a share of the cores
  std::vector<Node> nodes{};  // by row
  std::vector<Vm> vms{};      // the measured ones, by ID
  // Without any, placement has no preference, and rebalancing counts every VM as busy.
  bool has_samples = true;
  // False if no VM reports its memory, and none is about to. Only the bookings then limit it.
  bool expects_memory_samples = false;
  // True for a few intervals after the samples were lost, as in an election.
  bool awaits_samples = false;
};

// What each node has left below the thresholds, in columns that follow the fleet's change log.
// Not thread-safe.
class LoadColumns {
 public:
  void Sync(const Fleet& fleet, const std::shared_ptr<const LoadSummary>& summary);

 private:
  friend class LoadPenalty;

  // Most new VMs have one of a few sizes, so the latest tiers are kept.
  struct TierKey {
    std::array<float, 2> load{};
    float memory_mib = 0;
    uint32_t max_violations = 0;

    friend bool operator==(const TierKey&, const TierKey&) = default;
  };
  struct Tier {
    TierKey key{};
    uint64_t changes_seen = 0;
    uint64_t last_use = 0;  // 0: it is unused
  };
  static constexpr size_t kMaxTiers = 64;

  uint8_t IsInTier(const TierKey& key, size_t row) const;
  uint64_t ComputeWord(const TierKey& key, size_t word) const;
  // The rows of the tier, in as many words as `wanted`. Only those of `wanted` need be right.
  Bitmap FindTier(const Fleet& fleet, const TierKey& key, Bitmap wanted);

  std::shared_ptr<const LoadSummary> summary_;
  uint64_t changes_seen_ = 0;
  std::array<std::vector<float>, 2> spare_;
  std::array<std::vector<float>, 2> step_;  // the excess that counts as one violation
  std::vector<float> unbooked_;             // physical memory
  std::array<Tier, kMaxTiers> tiers_{};
  uint64_t tier_uses_ = 0;
  // For each tier, a bitmap of its rows, and then one of the words that are still to be computed.
  std::vector<uint64_t> tier_words_;
};

// Claim::load, or the VM's size where that is unknown.
std::array<float, 2> ExpectedLoad(const Claim& claim);

// `columns` must be in sync.
void AddLoadPenalty(Constraints& constraints, LoadColumns& columns);

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_SEARCH_LOAD_PENALTY_H_
