#include "scheduler/state/pools.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "absl/types/span.h"

namespace blixard::scheduler {

absl::Status PoolNotFoundError(absl::string_view name) {
  return absl::NotFoundError(absl::StrCat("pool \"", name, "\" not found"));
}

PoolId PoolTable::Find(absl::string_view name) const {
  const auto found = by_name_.find(name);
  return found == by_name_.end() ? kNoPool : found->second;
}

std::vector<PoolId> PoolTable::List() const {
  std::vector<PoolId> all;
  for (const auto& [name, pool] : by_name_) all.push_back(pool);
  std::ranges::sort(all, {}, [&](PoolId pool) -> const std::string& { return at(pool).spec.name; });
  return all;
}

absl::Span<const NodePartition::Word> PoolTable::RowsOf(PoolId pool) const {
  const uint32_t domain = rows_by_default_.Find(at(pool).spec.name);
  if (domain == NodePartition::kNoDomain) return {};
  return rows_by_default_.words(domain);
}

absl::StatusOr<PoolId> PoolTable::Set(const PoolSpec& spec) {
  if (absl::Status valid = ValidatePool(spec); !valid.ok()) return valid;
  PoolId pool = Find(spec.name);
  if (pool == kNoPool) {
    if (size() >= kMaxPools) {
      return absl::ResourceExhaustedError(absl::StrCat(
          "cannot add pool \"", spec.name, "\": the limit of ", kMaxPools, " pools is reached"));
    }
    pool = static_cast<PoolId>(numbers_.TakeLowest());
    pools_.resize(std::max<size_t>(pools_.size(), pool + 1));
    by_name_.emplace(spec.name, pool);
    if (const auto left = unclaimed_.find(spec.name); left != unclaimed_.end())
      pools_[pool].used = left->second;
  }
  pools_[pool].spec = spec;
  std::erase(defaults_, pool);
  if (spec.is_default_storage) {
    const auto is_before = [&](PoolId other) { return at(other).spec.name < spec.name; };
    defaults_.insert(std::ranges::partition_point(defaults_, is_before), pool);
  }
  return pool;
}

absl::Status PoolTable::Remove(absl::string_view name) {
  const PoolId pool = Find(name);
  if (pool == kNoPool) return PoolNotFoundError(name);
  if (at(pool).claims > 0) {
    return absl::FailedPreconditionError(absl::StrCat("cannot remove pool \"", name,
                                                      "\" while it has ", at(pool).claims,
                                                      " claim(s) of VMs or reservations"));
  }
  std::erase(defaults_, pool);
  by_name_.erase(at(pool).spec.name);
  pools_[pool] = {};
  numbers_.Release(pool);
  return absl::OkStatus();
}

void PoolTable::CountUnclaimed(absl::string_view name, int64_t gib) {
  const std::string key(name);
  if ((unclaimed_[key] += gib) == 0) unclaimed_.erase(key);
  if (const PoolId pool = Find(name); pool != kNoPool) pools_[pool].used += gib;
}

void PoolTable::AssignDefault(size_t row, const ProfileView* node) {
  const auto selects = [&](PoolId pool) {
    return node != nullptr && node->MatchesAll(at(pool).spec.selector);
  };
  const auto first = std::ranges::find_if(defaults_, selects);
  SetDefault(row, first == defaults_.end() ? kNoPool : *first);
}

void PoolTable::SetDefault(size_t row, PoolId pool) {
  if (pool == DefaultOf(row)) return;
  default_of_row_.resize(std::max(default_of_row_.size(), row + 1), kNoPool);
  rows_with_default_.resize(default_of_row_.size() / 64 + 1);
  if ((pool == kNoPool) != (DefaultOf(row) == kNoPool))
    rows_with_default_[row / 64] ^= uint64_t{1} << row % 64;
  default_of_row_[row] = pool;
  rows_by_default_.Assign(
      row, pool == kNoPool ? std::nullopt : std::optional<absl::string_view>(at(pool).spec.name));
}

}  // namespace blixard::scheduler
