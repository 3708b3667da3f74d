#include "scheduler/replicated/lifecycle/editor/pending_queue.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>

#include "absl/hash/hash.h"
#include "absl/strings/string_view.h"

namespace blixard::scheduler::lifecycle {
namespace {

const TenantTable::Tenant& TenantOf(const Ledger& ledger, absl::string_view name) {
  static const TenantTable::Tenant& idle = *new TenantTable::Tenant;
  const TenantTable::Tenant* found = ledger.tenants().Find(name.empty() ? kDefaultTenant : name);
  return found ? *found : idle;
}

bool MayUseLess(const TenantTable::Tenant& now, const TenantTable::Tenant& before) {
  return now.others_used != before.others_used ||
         std::ranges::any_of(kTenantAmounts, [&](const TenantAmount& each) {
           return now.used.*each.value < before.used.*each.value;
         });
}

// The hash differs between processes, but no decision depends on the order of hashes.
uint64_t HashShape(const stored::Submission& request, uint64_t state) {
  const stored::GuestConfig& config = request.config();
  uint64_t shape = absl::HashOf(state, request.preempt(), request.options().template_name(),
                                config.user_data() != 0, config.mac_prefix() != 0,
                                config.restart_policy(), config.never_ran(), request.vm() != 0);
  for (const NewVm& vm : ReadBatch(request.batch())) {
    shape = absl::HashOf(shape, vm.needs, vm.node, vm.resources.vcpu_milli, vm.resources.memory_mib,
                         vm.resources.disk_gib);
  }
  return shape;
}

}  // namespace

PendingQueue::Key PendingQueue::AwakeKey(Classes::const_iterator members) {
  const Key& key = members->first;
  return {.rank = key.rank, .tenant = key.tenant, .value = *members->second.requests.begin()};
}

void PendingQueue::Add(uint64_t id, const stored::Submission& request, uint64_t state) {
  Remove(id);
  const auto [members, is_new] =
      classes_.try_emplace({.rank = -int64_t{request.options().priority()},
                            .tenant = request.tenant(),
                            .value = HashShape(request, state)});
  counts_[static_cast<size_t>(members->second.wake_on)] += is_new;
  const bool is_awake = is_new || awake_.erase(AwakeKey(members)) > 0;
  members->second.requests.insert(id);
  class_of_[id] = members;
  if (is_awake) Wake(members);
}

void PendingQueue::Remove(uint64_t id) {
  const auto found = class_of_.extract(id);
  if (!found) return;
  const Classes::iterator members = found.mapped();
  const bool is_awake = awake_.erase(AwakeKey(members)) > 0;
  const bool was_oldest = *members->second.requests.begin() == id;
  members->second.requests.erase(id);
  if (members->second.requests.empty()) {
    --counts_[static_cast<size_t>(members->second.wake_on)];
    classes_.erase(members);
  } else if (is_awake) {
    awake_[AwakeKey(members)] = &members->second;
  } else if (was_oldest) {
    // The next request still shows the reason of its own last attempt, which can be long past.
    SetWakeOn(members->second, WakeOn::kConfiguration);
    Wake(members);
  }
}

void PendingQueue::SetWakeOn(Class& members, WakeOn wake_on) {
  --counts_[static_cast<size_t>(members.wake_on)];
  ++counts_[static_cast<size_t>(members.wake_on = wake_on)];
}

void PendingQueue::Sleep(uint64_t id, WakeOn wake_on, const Amounts& smallest,
                         const Ledger& ledger) {
  const Classes::iterator members = class_of_.at(id);
  awake_.erase(AwakeKey(members));
  SetWakeOn(members->second, wake_on);
  members->second.smallest = smallest;
  if (wake_on == WakeOn::kQuota) members->second.tenant = TenantOf(ledger, members->first.tenant);
}

void PendingQueue::Wake(Classes::iterator members) {
  awake_[AwakeKey(members)] = &members->second;
  turns_.clear();
}

void PendingQueue::Wake(uint64_t id) {
  if (const auto found = class_of_.find(id); found != class_of_.end()) Wake(found->second);
}

void PendingQueue::WakeTenant(absl::string_view tenant) {
  for (auto at = classes_.begin(); at != classes_.end(); ++at) {
    if (at->first.tenant != tenant || at->second.wake_on != WakeOn::kCapacity) continue;
    SetWakeOn(at->second, WakeOn::kConfiguration);  // so that Next does not filter it by capacity
    Wake(at);
  }
}

void PendingQueue::WakeAll() {
  for (auto at = classes_.begin(); at != classes_.end(); ++at) {
    SetWakeOn(at->second, WakeOn::kConfiguration);
    Wake(at);
  }
}

std::optional<Amounts> PendingQueue::BeginRound(const Ledger& ledger,
                                                const ReleasedCapacity& released) {
  std::optional<Amounts> least;
  has_events_ &= !classes_.empty();
  has_release_ &= has_events_;
  if (classes_.empty()) return least;
  if (is_reconfigured_) MeasureTotals(ledger.fleet());
  for (auto at = classes_.begin(); at != classes_.end(); ++at) {
    const Class& members = at->second;
    if (ShouldWake(at, ledger, released)) Wake(at);
    if (members.wake_on == WakeOn::kCapacity || members.wake_on == WakeOn::kAnyChange)
      least = Min(least.value_or(members.smallest), members.smallest);
  }
  turns_.clear();  // shares may have fallen
  has_events_ = has_release_ = is_reconfigured_ = false;
  return least;
}

bool PendingQueue::ShouldWake(Classes::const_iterator members, const Ledger& ledger,
                              const ReleasedCapacity& released) const {
  const WakeOn wake_on = members->second.wake_on;
  if (wake_on == WakeOn::kCapacity) return released.MayFit(members->second.smallest);
  if (!has_events_) return false;
  if (is_reconfigured_ || wake_on == WakeOn::kAnyChange) return true;
  if (wake_on == WakeOn::kRelease) return has_release_;
  return wake_on == WakeOn::kQuota &&
         MayUseLess(TenantOf(ledger, members->first.tenant), members->second.tenant);
}

PendingQueue::Turn PendingQueue::TurnOf(const Key& awake, const Ledger& ledger) const {
  const TenantAmounts& usage = TenantOf(ledger, awake.tenant).used;
  double share = 0;
  for (const TenantAmount& each : kTenantAmounts) {
    if (totals_.*each.value == 0) continue;
    share = std::max(
        share, static_cast<double>(usage.*each.value) / static_cast<double>(totals_.*each.value));
  }
  return {awake.rank, share, awake.value, awake.tenant};
}

void PendingQueue::ListTurns(const Ledger& ledger) {
  for (auto at = awake_.begin(); at != awake_.end();
       at = awake_.upper_bound({at->first.rank, at->first.tenant, UINT64_MAX})) {
    turns_.insert(TurnOf(at->first, ledger));
  }
}

uint64_t PendingQueue::Next(const Ledger& ledger, const ReleasedCapacity& released) {
  while (!awake_.empty()) {
    if (turns_.empty()) ListTurns(ledger);
    const Turn listed = std::move(turns_.extract(turns_.begin()).value());
    const auto& [rank, share, oldest, tenant] = listed;
    const auto first = awake_.lower_bound({rank, tenant, 0});
    if (first == awake_.end() || first->first.rank != rank || first->first.tenant != tenant)
      continue;
    if (*turns_.insert(TurnOf(first->first, ledger)).first != listed) continue;
    const Class& members = *first->second;
    if (members.wake_on != WakeOn::kCapacity || released.MayFit(members.smallest)) return oldest;
    awake_.erase(first);
  }
  return 0;
}

void PendingQueue::MeasureTotals(const Fleet& fleet) {
  totals_ = {};
  for (size_t row = 0; row < fleet.rows(); ++row) {
    totals_.vcpu_milli += fleet.room(row).promised[0];
    totals_.memory_mib += fleet.room(row).promised[1];
    totals_.device_thousandths += uint64_t{fleet.parts(row).device_count} * kWholeDevice;
  }
}

}  // namespace blixard::scheduler::lifecycle
