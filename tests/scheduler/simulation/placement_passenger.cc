#include "tests/scheduler/simulation/placement_passenger.h"

#include <glog/logging.h>

#include <array>
#include <utility>

namespace blixard::scheduler {
namespace {

constexpr size_t kPlacementBytes = 4096;
constexpr size_t kRequestsPerEntry = 4;

class TallySink : public raft::OutcomeSink {
 public:
  explicit TallySink(Tally& tally) : tally_(tally) {}
  void Set(size_t, absl::string_view outcome) override {
    ++tally_[DecodeOutcome(outcome.substr(0, kOutcomeBytes))->code];
  }

 private:
  Tally& tally_;
};

}  // namespace

PlacementPassenger::PlacementPassenger(uint64_t seed, Tally& tally)
    : CombinedMachine({.checkpoint_interval = 8, .kept_changes = 64},
                      {.clock = [this] { return now_; }, .max_remembered = 100}),
      tally_(tally),
      requests_(seed, RandomRequests::Clients::kLevel3) {}

memory::Buffer PlacementPassenger::PlanPlacement(raft::LogIndex index) {
  now_ += std::chrono::seconds(1);

  memory::Buffer placement = memory::BufferPool::Default().Acquire(kPlacementBytes).value();
  std::array<std::string, kRequestsPerEntry> own;  // those that do not fit are never asked again
  for (std::string& request : own) request = requests_.Next();
  const std::array<absl::string_view, kRequestsPerEntry> views = {own[0], own[1], own[2], own[3]};
  placement_planner_.Plan(index, views, placement);
  return placement;
}

void PlacementPassenger::ApplyPlacement(raft::EntryId id, absl::string_view entry) {
  if (!rules_) placement_.Read([&](const ClusterState& state, auto) { rules_.emplace(state); });
  tally_.checked_decisions += rules_->Follow(entry);
  TallySink tally(tally_);
  placement_.Apply(id, entry, tally);
  placement_.Read([&](const ClusterState& state, raft::LogIndex) {
    CHECK_LE(state.level(), placement_.level());
    if (id.index.value % 16 == 0) CHECK(state.digest() == state.ComputeDigestFromScratch());
  });
}

}  // namespace blixard::scheduler
