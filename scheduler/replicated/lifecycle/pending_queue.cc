#include "scheduler/replicated/lifecycle/pending_queue.h"

#include <algorithm>
#include <utility>

#include "absl/hash/hash.h"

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

}  // namespace

// The hash differs between processes, but no decision depends on the order of hashes.
PendingQueue::Key PendingQueue::KeyOf(const stored::Submission& request) {
  uint64_t shape = request.preempt();
  for (const NewVm& vm : ReadBatch(request.batch())) {
    shape = absl::HashOf(shape, vm.needs, vm.node, vm.resources.vcpu_milli, vm.resources.memory_mib,
                         vm.resources.disk_gib);
  }
  return {
      .rank = -int64_t{request.options().priority()}, .tenant = request.tenant(), .value = shape};
}

PendingQueue::Key PendingQueue::AwakeKey(const Key& key, const Class& members) {
  return {.rank = key.rank, .tenant = key.tenant, .value = *members.requests.begin()};
}

void PendingQueue::Add(uint64_t id, const stored::Submission& request) {
  const Key key = KeyOf(request);
  Class& members = classes_[key];
  const bool is_awake = members.requests.empty() || awake_.erase(AwakeKey(key, members)) > 0;
  members.requests.insert(id);
  if (is_awake) awake_[AwakeKey(key, members)] = &members;
  members.smallest = {kMaxAmount, kMaxAmount, kMaxAmount};
  for (const NewVm& vm : ReadBatch(request.batch())) {
    for (const Dimension& each : kDimensions) {
      members.smallest.*each.amount =
          std::min(members.smallest.*each.amount, SizeOf(vm).*each.amount);
    }
  }
}

void PendingQueue::Remove(uint64_t id, const stored::Submission& request) {
  const auto found = classes_.find(KeyOf(request));
  if (found == classes_.end()) return;
  auto& [key, members] = *found;
  const bool is_awake = awake_.erase(AwakeKey(key, members)) > 0;
  members.requests.erase(id);
  is_measured_ = false;
  if (members.requests.empty()) {
    restless_ -= members.wake_on == WakeOn::kAnyChange;
    classes_.erase(found);
  } else if (is_awake) {
    awake_[AwakeKey(key, members)] = &members;
  }
}

void PendingQueue::Sleep(const stored::Submission& request, WakeOn wake_on, const Ledger& ledger) {
  const Key key = KeyOf(request);
  Class& members = classes_.at(key);
  awake_.erase(AwakeKey(key, members));
  restless_ += (wake_on == WakeOn::kAnyChange) - (members.wake_on == WakeOn::kAnyChange);
  members.wake_on = wake_on;
  if (wake_on == WakeOn::kQuota) members.tenant = TenantOf(ledger, key.tenant);
  // A failure suggests that earlier requests have used up the released capacity.
  if (!is_measured_ && !awake_.empty()) MeasureReleased(ledger.fleet());
}

void PendingQueue::OnRelease(NodeId node) {
  if (classes_.empty()) return;
  const size_t row = Fleet::RowOf(node);
  if (row >= released_.size()) released_.resize(row + 1);
  released_[row] = has_events_ = true;
}

void PendingQueue::WakeTenant(absl::string_view tenant) {
  for (auto& [key, members] : classes_) {
    if (key.tenant != tenant || members.wake_on != WakeOn::kCapacity) continue;
    members.wake_on = WakeOn::kConfiguration;  // so that Next does not filter it by free capacity
    awake_[AwakeKey(key, members)] = &members;
  }
}

void PendingQueue::BeginRound(const Ledger& ledger) {
  const Fleet& fleet = ledger.fleet();
  if (wakes_all_) MeasureTotals(fleet);
  if (!has_events_ || !awake_.empty()) return;
  released_.resize(fleet.rows());
  released_rows_.clear();
  for (size_t row = 0; row < released_.size(); ++row) {
    if (wakes_all_ || released_[row]) released_rows_.push_back(row);
  }
  MeasureReleased(fleet);
  for (const auto& [key, members] : classes_) {
    if (ShouldWake(key, members, ledger)) awake_[AwakeKey(key, members)] = &members;
  }
  released_.clear();
  has_events_ = wakes_all_ = false;
}

bool PendingQueue::ShouldWake(const Key& key, const Class& members, const Ledger& ledger) const {
  if (members.wake_on == WakeOn::kCapacity) return CouldFit(members);
  if (wakes_all_ || members.wake_on == WakeOn::kAnyChange) return true;
  return members.wake_on == WakeOn::kQuota &&
         MayUseLess(TenantOf(ledger, key.tenant), members.tenant);
}

bool PendingQueue::CouldFit(const Class& members) const {
  for (size_t i = 0; i < kDimensions.size(); ++i) {
    if (int64_t{members.smallest.*kDimensions[i].amount} > most_free_[i]) return false;
  }
  return true;
}

uint64_t PendingQueue::Next(const Ledger& ledger) {
  while (!awake_.empty()) {
    const auto order = [&](const Key& key) {
      return std::pair(DominantShare(ledger, key.tenant), key.value);
    };
    auto best = awake_.begin();
    for (auto at = best; at != awake_.end() && at->first.rank == best->first.rank;
         at = awake_.upper_bound({at->first.rank, at->first.tenant, UINT64_MAX})) {
      if (at != best && order(at->first) < order(best->first)) best = at;
    }
    if (best->second->wake_on != WakeOn::kCapacity || CouldFit(*best->second))
      return best->first.value;
    std::erase_if(awake_, [&](const auto& each) {
      return each.second->wake_on == WakeOn::kCapacity && !CouldFit(*each.second);
    });
  }
  return 0;
}

void PendingQueue::MeasureReleased(const Fleet& fleet) {
  most_free_ = {};
  for (const size_t row : released_rows_) {
    const NodeRoom& room = fleet.room(row);
    if (!room.is_node() || room.cordoned) continue;
    for (size_t i = 0; i < most_free_.size(); ++i)
      most_free_[i] = std::max(most_free_[i], room.free[i]);
  }
  is_measured_ = true;
}

void PendingQueue::MeasureTotals(const Fleet& fleet) {
  totals_ = {};
  for (size_t row = 0; row < fleet.rows(); ++row) {
    totals_.vcpu_milli += fleet.room(row).promised[0];
    totals_.memory_mib += fleet.room(row).promised[1];
    totals_.device_thousandths += uint64_t{fleet.parts(row).device_count} * kWholeDevice;
  }
}

double PendingQueue::DominantShare(const Ledger& ledger, absl::string_view tenant) const {
  const TenantAmounts& usage = TenantOf(ledger, tenant).used;
  double share = 0;
  for (const TenantAmount& each : kTenantAmounts) {
    if (totals_.*each.value == 0) continue;
    share = std::max(
        share, static_cast<double>(usage.*each.value) / static_cast<double>(totals_.*each.value));
  }
  return share;
}

}  // namespace blixard::scheduler::lifecycle
