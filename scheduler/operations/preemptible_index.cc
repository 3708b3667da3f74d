#include "scheduler/operations/preemptible_index.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <vector>

#include "absl/types/span.h"
#include "scheduler/operations/ties.h"

namespace blixard::scheduler {
namespace {

// A one-word Bloom filter.
uint64_t GroupBits(const Claim& claim) {
  uint64_t bits = 0;
  for (const auto group : GroupsOf(claim)) bits |= uint64_t{1} << static_cast<uint32_t>(group) % 64;
  return bits;
}

// Each node's VMs are a separate allocation, which the hardware prefetcher does not follow.
void Prefetch(absl::Span<const ResidentVm> vms) {
  for (const ResidentVm& vm : vms) {
    __builtin_prefetch(&vm.claim.demand);
    __builtin_prefetch(&vm.claim.group_count);
    __builtin_prefetch(&vm.priority);
  }
}

}  // namespace

void PreemptibleIndex::Add(const ResidentVm& vm) {
  Remove(vm.id);
  const size_t row = Fleet::RowOf(vm.holding.node);
  if (row >= by_row_.size()) by_row_.resize(row + 1);
  by_row_[row].emplace_back(vm).claim.vm = nullptr;
  row_of_[vm.id] = static_cast<uint32_t>(row);
  ++count_by_priority_[vm.priority];
  log_.Add(row);
}

void PreemptibleIndex::Remove(uint64_t id) {
  const auto found = row_of_.find(id);
  if (found == row_of_.end()) return;
  std::vector<ResidentVm>& vms = by_row_[found->second];
  ResidentVm& vm = *std::ranges::find(vms, id, &ResidentVm::id);
  if (--count_by_priority_[vm.priority] == 0) count_by_priority_.erase(vm.priority);
  vm = vms.back();
  vms.pop_back();
  log_.Add(found->second);
  row_of_.erase(found);
}

const PreemptibleIndex::Bounds* PreemptibleIndex::ComputeBounds(int32_t priority) {
  // Preemptors that may evict the same VMs share their bounds.
  const auto spared = count_by_priority_.lower_bound(priority);
  if (spared == count_by_priority_.begin()) return nullptr;
  const int32_t max_priority = std::prev(spared)->first;

  auto found = std::ranges::find(bounds_, max_priority, &Bounds::max_priority_);
  const bool is_new = found == bounds_.end();
  if (is_new) {
    if (bounds_.size() < kMaxBounds) bounds_.emplace_back();
    found = bounds_.end() - 1;
  }
  std::rotate(bounds_.begin(), found, found + 1);
  Bounds& bounds = bounds_.front();
  bounds.Resize(rows());
  const auto update = [&](size_t row) { bounds.Update(row, by_row_[row]); };
  if (is_new) {
    bounds.max_priority_ = max_priority;
    bounds.changes_seen_ = log_.end();
    constexpr size_t kLookahead = 4;
    for (size_t row = 0; row < rows(); ++row) {
      if (row + kLookahead < rows()) Prefetch(by_row_[row + kLookahead]);
      update(row);
    }
  }
  log_.Replay(bounds.changes_seen_, rows(), update);
  return &bounds;
}

bool PreemptibleIndex::Bounds::MayShareGroup(size_t row, const Claim& claim) const {
  return (group_bits_[row] & GroupBits(claim)) != 0;
}

// No further VM is larger than the last one that has a level.
Amounts PreemptibleIndex::Bounds::Extrapolate(size_t row, size_t victims) const {
  const Amounts& known = largest_[kLevels - 1][row];
  const Amounts last = known - largest_[kLevels - 2][row];
  const auto further = static_cast<int64_t>(victims - kLevels);
  Amounts most = total_[row];
  for (size_t i = 0; i < Amounts::kSize; ++i) {
    most.of[i] =
        static_cast<int32_t>(std::min<int64_t>(most.of[i], known.of[i] + further * last.of[i]));
  }
  return most;
}

void PreemptibleIndex::Bounds::Resize(size_t rows) {
  for (std::vector<Amounts>& column : largest_) column.resize(rows);
  total_.resize(rows);
  group_bits_.resize(rows);
}

void PreemptibleIndex::Bounds::Update(size_t row, absl::Span<const ResidentVm> vms) {
  std::array<Amounts, kLevels> sums{};
  total_[row] = {};
  group_bits_[row] = 0;
  for (const ResidentVm& vm : vms) {
    if (vm.priority > max_priority_) continue;
    const Amounts size = AmountsOf(vm.claim.demand);
    total_[row] = total_[row] + size;
    group_bits_[row] |= GroupBits(vm.claim);
    for (size_t k = kLevels; k-- > 0;) sums[k] = Max(sums[k], k == 0 ? size : sums[k - 1] + size);
  }
  for (size_t k = 0; k < kLevels; ++k) largest_[k][row] = sums[k];
}

}  // namespace blixard::scheduler
