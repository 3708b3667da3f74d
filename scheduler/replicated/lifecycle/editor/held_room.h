// The leader's latest forecast of the capacity that coming recoveries and drains will take.
// planning/spare.h computes it from the records. Nothing of it is booked or replicated.
#ifndef BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_EDITOR_HELD_ROOM_H_
#define BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_EDITOR_HELD_ROOM_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/functional/function_ref.h"
#include "absl/strings/string_view.h"
#include "scheduler/operations/amounts.h"
#include "scheduler/operations/ties.h"
#include "scheduler/replicated/lifecycle/editor/agenda.h"
#include "scheduler/replicated/lifecycle/editor/blocker.h"
#include "scheduler/state/ledger.h"

namespace blixard::scheduler::lifecycle {

// Room is held only against a lower rank. Priorities count only among recoveries.
constexpr int64_t RankOf(Tier tier, int32_t priority = 0) {
  return (tier == Tier::kRecovery ? priority : 0) - (static_cast<int64_t>(tier) << 32);
}

struct Forecast {
  // The work that it covers. Each value includes the earlier ones.
  enum class Scope : uint8_t { kRecoveries, kDrains, kBlockedDrains };

  // How a lost VM passes the memory limit on its target, from the best to the worst.
  enum class MemoryFit : uint8_t {
    kInFull,
    kBySamples,   // only with its measured use; a dead host's samples expire
    kByBookings,  // no longer, but a spike or a guest that is stopping must not end its hold
  };

  struct Vm {
    uint64_t id = 0;
    NodeId source = kNoNode;
    int64_t rank = 0;
    Demand demand{};
    GroupIds groups{};  // those with a required rule
    Holding target{};
    // Set if the memory limit holds on the target: the part of its unbooked memory, once the VM is
    // there, that exists only by overcommit. The VM needs that to stay unbooked too.
    std::optional<int32_t> unbacked_mib{};
    MemoryFit memory_fit = MemoryFit::kInFull;
    bool is_displaced = false;  // its node is unschedulable
    // It fits only if a VM of higher rank does not come, so it shares that VM's room.
    bool is_standby = false;
    // Its drain may stay blocked for days, so it holds room only against drains of stopped VMs.
    bool is_blocked = false;

    bool Outranks(int64_t other) const {
      return rank > other && (!is_blocked || other == RankOf(Tier::kStoppedDrain));
    }
  };

  std::vector<Vm> vms{};
  std::set<NodeId> sources{};
  // A VM that is placed on a rollout's next node must fit what that node's drain leaves free.
  NodeId next_drain = kNoNode;
  Amounts free_after_drain{};
  Scope scope = Scope::kRecoveries;
  bool is_short = false;  // more capacity would help some VM
  uint64_t expires = UINT64_MAX;
};

// A forecast takes no further nodes once it has this many VMs that can move. The others get their
// turn as those VMs leave.
inline constexpr size_t kMaxForecastVms = 4096;

// Planners and controllers ask it questions. Only the editor, through its ControllerState, tells it
// of changes. Not thread-safe.
class HeldRoom final : public HeldCapacity {
 public:
  void Replace(Forecast forecast);
  // A forecast that is neither current nor void may serve for the rest of a second.
  bool is_current() const { return validity_ == Validity::kCurrent; }
  bool is_void() const { return validity_ == Validity::kVoid; }
  bool HasExpired(uint64_t now) const { return expires_ <= now; }
  // Clients can outdate the forecast with every request, so the VMs that forecasts consider in a
  // second of log time are limited. After a refusal, the forecast expires with that second.
  bool MayForecast(uint64_t now);
  void Charge(size_t vms) { effort_ += vms; }
  // Why the node must stay in service. Calls `compute` once per node and forecast.
  std::optional<Blocker> FindVerdict(NodeId node,
                                     absl::FunctionRef<std::optional<Blocker>()> compute);

  bool IsNeeded(const Fleet& fleet, size_t row, const Demand& demand, int64_t rank) const override;
  std::array<int64_t, 2> displaced() const override { return displaced_; }
  // Whether the node no longer has what is held on it against that tier.
  bool IsOverdrawn(const Fleet& fleet, NodeId node, Tier tier = Tier::kQueue) const;

  // The rows on which a VM of that rank would, by anti-affinity, keep a held VM from its target.
  // Allocates only if there are any.
  std::vector<uint64_t> FindHeldDomains(const GroupTable& groups, const Claim& claim,
                                        int64_t rank) const;
  bool Outranks(int64_t rank) const { return !ranks_.empty() && *ranks_.rbegin() > rank; }
  bool HoldsFor(Tier tier) const { return ranks_.contains(RankOf(tier)); }
  const Forecast::Vm* Find(uint64_t vm) const;                 // null if nothing is held for it
  NodeId FindTarget(const Fleet& fleet, uint64_t vm) const;    // kNoNode also for a standby
  const Forecast& forecast() const { return forecast_; }       // with the consumed holds
  const std::vector<uint64_t>& rows() const { return rows_; }  // a bitmap

 private:
  friend class ControllerState;
  enum class Validity : uint8_t { kCurrent, kStale, kVoid };
  struct Row {
    std::vector<size_t> holds{};
    // `total` alone decides for ranks below `summed_rank`, which saves a pass over the holds.
    Amounts total{};
    int64_t summed_rank = INT64_MAX;
  };

  // Returns whether the validity has fallen. An expired forecast becomes void.
  bool Outdate(Validity validity, uint64_t now);
  // Ends the VM's hold. Returns whether it has gone where the forecast said.
  bool Consume(uint64_t vm, NodeId target);
  // Whether such a change on the node, or in the group, may change the forecast.
  bool DependsOnRelease(NodeId node) const;
  bool DependsOnBooking(const Fleet& fleet, NodeId node) const;
  bool HasMemberOf(const GroupTable& groups, absl::string_view group) const;
  void CountDisplaced(const Forecast::Vm& vm, int64_t sign);

  Forecast forecast_;
  Validity validity_ = Validity::kVoid;
  uint64_t expires_ = UINT64_MAX;
  uint64_t effort_time_ = 0;
  size_t effort_ = 0;
  std::map<NodeId, std::optional<Blocker>> verdicts_;
  // Positions in the forecast.
  absl::flat_hash_map<uint64_t, size_t> by_vm_;
  absl::flat_hash_map<size_t, Row> by_row_;
  absl::flat_hash_map<GroupTable::GroupId, std::vector<size_t>> by_group_;
  std::vector<uint64_t> rows_;
  std::multiset<int64_t> ranks_;
  std::array<int64_t, 2> displaced_{};
};

// The held room as it concerns a VM that must also stay out of some rows altogether.
class HeldRoomAndDomains final : public HeldCapacity {
 public:
  // `room` must outlive this object. `domains` is a result of its FindHeldDomains.
  HeldRoomAndDomains(const HeldRoom& room, std::vector<uint64_t> domains);

  bool IsNeeded(const Fleet& fleet, size_t row, const Demand& demand, int64_t rank) const override;
  std::array<int64_t, 2> displaced() const override { return room_.displaced(); }
  const std::vector<uint64_t>& rows() const { return rows_; }  // of both

 private:
  const HeldRoom& room_;
  const std::vector<uint64_t> domains_;
  std::vector<uint64_t> rows_;
};

}  // namespace blixard::scheduler::lifecycle

#endif  // BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_EDITOR_HELD_ROOM_H_
