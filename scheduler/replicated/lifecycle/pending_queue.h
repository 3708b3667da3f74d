// Orders the pending requests, and decides which are worth another attempt. Only the leader has it,
// and rebuilds it from the records.
//
// Requests of one tenant, priority and shape form a class, of which only the oldest is tried. When
// that fails, the class sleeps until an event could change the result. Among the awake classes, the
// highest priority goes first, then the tenant with the lowest dominant share (Ghodsi et al., NSDI
// 2011), then the oldest request. A request that does not fit never blocks another class.
#ifndef BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_PENDING_QUEUE_H_
#define BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_PENDING_QUEUE_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "absl/strings/string_view.h"
#include "scheduler/replicated/store/lifecycle_table.h"
#include "scheduler/state/ledger.h"

namespace blixard::scheduler::lifecycle {

// The events that wake a class. A changed node, group, quota or policy wakes every class.
enum class WakeOn : uint8_t {
  kConfiguration,  // nothing else
  kCapacity,       // a release that leaves its node with enough capacity
  kQuota,          // a release after which the tenant uses less of something
  kAnyChange,      // every placement and release
};

// Not thread-safe.
class PendingQueue {
 public:
  // A new class starts awake. Adding a request twice, or removing an absent one, does nothing.
  void Add(uint64_t id, const stored::Submission& request);
  void Remove(uint64_t id, const stored::Submission& request);
  void Sleep(const stored::Submission& request, WakeOn wake_on, const Ledger& ledger);

  // O(1), and without allocation in steady state.
  void OnRelease(NodeId node);
  void OnPlacement() { has_events_ |= restless_ > 0; }
  void OnConfigurationChange() {
    wakes_all_ = true;
    has_events_ = !classes_.empty();
  }

  // For capacity that only this tenant can use. O(classes).
  void WakeTenant(absl::string_view tenant);

  bool IsInRound() const { return !awake_.empty(); }
  bool HasWork() const { return has_events_ || IsInRound(); }

  // Wakes classes for the events so far, in O(classes). It waits until the previous round is
  // through, so that frequent events cannot starve the low priorities.
  void BeginRound(const Ledger& ledger);
  // Returns the next request to try, or 0. Follow it with Remove or Sleep.
  uint64_t Next(const Ledger& ledger);

 private:
  struct Key {
    int64_t rank = 0;  // the negated priority
    std::string tenant{};
    uint64_t value = 0;  // the shape's hash in classes_; the oldest request in awake_
    friend auto operator<=>(const Key&, const Key&) = default;
  };
  struct Class {
    std::set<uint64_t> requests{};
    Resources smallest{};  // of its VMs, in each dimension
    WakeOn wake_on = WakeOn::kConfiguration;
    TenantTable::Tenant tenant{};  // for kQuota: its usage when the class fell asleep
  };

  static Key KeyOf(const stored::Submission& request);
  static Key AwakeKey(const Key& key, const Class& members);
  bool ShouldWake(const Key& key, const Class& members, const Ledger& ledger) const;
  bool CouldFit(const Class& members) const;
  void MeasureReleased(const Fleet& fleet);
  void MeasureTotals(const Fleet& fleet);
  double DominantShare(const Ledger& ledger, absl::string_view tenant) const;

  std::map<Key, Class> classes_;
  std::map<Key, const Class*> awake_;
  int64_t restless_ = 0;  // classes that wake on any change

  bool has_events_ = false;
  bool wakes_all_ = true;
  std::vector<bool> released_;  // by row, since the round began

  // Of the current round.
  std::vector<size_t> released_rows_;
  std::array<int32_t, 3> most_free_{};  // among those rows
  bool is_measured_ = false;
  TenantAmounts totals_;  // of the fleet
};

}  // namespace blixard::scheduler::lifecycle

#endif  // BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_PENDING_QUEUE_H_
