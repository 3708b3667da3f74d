// Orders the pending requests, and decides which are worth another attempt. Only the leader has it,
// and rebuilds it from the records.
//
// Requests of one tenant, priority and shape form a class, of which only the oldest is tried. When
// that fails, the class sleeps until an event could change the result. Among the awake classes, the
// highest priority goes first, then the tenant with the lowest dominant share (Ghodsi et al., NSDI
// 2011), then the oldest request. A request that does not fit never blocks another class.
#ifndef BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_EDITOR_PENDING_QUEUE_H_
#define BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_EDITOR_PENDING_QUEUE_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <tuple>

#include "absl/container/flat_hash_map.h"
#include "absl/strings/string_view.h"
#include "scheduler/replicated/lifecycle/editor/released_capacity.h"
#include "scheduler/replicated/store/lifecycle_table.h"
#include "scheduler/state/ledger.h"

namespace blixard::scheduler::lifecycle {

// The events that wake a class. A changed node, group, quota or policy wakes all but kCapacity, to
// which a changed node is a release.
enum class WakeOn : uint8_t {
  kConfiguration,  // nothing else
  kCapacity,       // a release that leaves its node with enough capacity
  kQuota,          // a release after which the tenant uses less of something
  kRelease,        // every release
  kAnyChange,      // every placement and release
};

// Not thread-safe.
class PendingQueue {
 public:
  // Requests with different `state` never share a class. A new class starts awake. Adding a request
  // again replaces it, and removing an absent one does nothing.
  void Add(uint64_t id, const stored::Submission& request, uint64_t state);
  void Remove(uint64_t id);
  // Both act on the request's class. `smallest` is that of its VMs, in each dimension.
  void Sleep(uint64_t id, WakeOn wake_on, const Amounts& smallest, const Ledger& ledger);
  void Wake(uint64_t id);

  // O(1), and without allocation.
  void OnRelease() {
    has_release_ |= sleeping(WakeOn::kRelease) > 0;
    has_events_ |= has_release_ || sleeping(WakeOn::kQuota) + sleeping(WakeOn::kAnyChange) > 0;
  }
  void OnPlacement() { has_events_ |= sleeping(WakeOn::kAnyChange) > 0; }
  void OnConfigurationChange() {
    is_reconfigured_ = true;
    has_events_ = !classes_.empty();
  }
  // For capacity that only this tenant can use. O(classes).
  void WakeTenant(absl::string_view tenant);

  void WakeAll();  // O(classes)
  bool has_events() const { return has_events_; }
  bool HasAwake(int32_t min_priority = INT32_MIN) const {
    return !awake_.empty() && -awake_.begin()->first.rank >= min_priority;
  }

  // Wakes classes for the events so far, in O(classes). Returns the least size, in each dimension,
  // that a class may be waiting for.
  std::optional<Amounts> BeginRound(const Ledger& ledger, const ReleasedCapacity& released);
  // Returns the next request to try, or 0. Follow it with Remove, Add or Sleep. O(log classes).
  uint64_t Next(const Ledger& ledger, const ReleasedCapacity& released);

 private:
  struct Key {
    int64_t rank = 0;  // the negated priority
    std::string tenant{};
    uint64_t value = 0;  // the shape's hash in classes_; the oldest request in awake_

    friend auto operator<=>(const Key&, const Key&) = default;
  };
  struct Class {
    std::set<uint64_t> requests{};
    Amounts smallest{};
    WakeOn wake_on = WakeOn::kConfiguration;
    TenantTable::Tenant tenant{};  // for kQuota: its usage when the class fell asleep
  };
  using Classes = std::map<Key, Class>;
  // A tenant's place in line at one priority: the rank, its share, its oldest request and its name.
  using Turn = std::tuple<int64_t, double, uint64_t, std::string>;

  static Key AwakeKey(Classes::const_iterator members);
  int64_t sleeping(WakeOn wake_on) const { return counts_[static_cast<size_t>(wake_on)]; }
  void SetWakeOn(Class& members, WakeOn wake_on);
  void Wake(Classes::iterator members);
  bool ShouldWake(Classes::const_iterator members, const Ledger& ledger,
                  const ReleasedCapacity& released) const;
  Turn TurnOf(const Key& awake, const Ledger& ledger) const;
  void ListTurns(const Ledger& ledger);
  void MeasureTotals(const Fleet& fleet);

  Classes classes_;
  absl::flat_hash_map<uint64_t, Classes::iterator> class_of_;
  std::map<Key, const Class*> awake_;
  std::array<int64_t, 5> counts_{};  // of the classes, by WakeOn
  bool has_events_ = false;
  bool has_release_ = false;
  bool is_reconfigured_ = true;
  // A turn in here is never later than the true one, so Next checks only the first. Empty: it must
  // be listed again.
  std::set<Turn> turns_;
  TenantAmounts totals_;  // of the fleet
};

}  // namespace blixard::scheduler::lifecycle

#endif  // BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_EDITOR_PENDING_QUEUE_H_
