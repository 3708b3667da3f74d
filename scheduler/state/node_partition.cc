#include "scheduler/state/node_partition.h"

#include <algorithm>

namespace blixard::scheduler {

void NodePartition::Assign(size_t row, std::optional<absl::string_view> value) {
  const uint32_t before = DomainOf(row);
  const uint32_t after = value ? FindOrAdd(*value) : kNoDomain;
  if (before == after) return;
  if (row >= domain_of_row_.size()) domain_of_row_.resize(row + 1, kNoDomain);
  domain_of_row_[row] = after;
  if (after != kNoDomain) {
    Toggle(after, row);
    ++row_count_;
  }
  if (before == kNoDomain) return;
  Toggle(before, row);
  --row_count_;
  if (!domains_[before].words.empty()) return;
  by_value_.erase(domains_[before].value.view());
  domains_[before] = {};
  numbers_.Release(before);
}

uint32_t NodePartition::Find(absl::string_view value) const {
  const auto found = by_value_.find(value);
  return found == by_value_.end() ? kNoDomain : found->second;
}

size_t NodePartition::ComputeBytes() const {
  constexpr size_t kPoolOverhead = 56;
  size_t bytes = domain_of_row_.capacity() * sizeof(uint32_t) +
                 domains_.capacity() * sizeof(Domain) +
                 by_value_.capacity() * sizeof(*by_value_.begin());
  for (const Domain& domain : domains_) {
    bytes +=
        (domain.words.capacity() - 1) * sizeof(Word) + domain.value.view().size() + kPoolOverhead;
  }
  return bytes;
}

uint32_t NodePartition::FindOrAdd(absl::string_view value) {
  if (const uint32_t known = Find(value); known != kNoDomain) return known;
  const uint32_t domain = numbers_.TakeLowest();
  if (domain >= domains_.size()) domains_.resize(domain + 1);
  domains_[domain].value = PooledName(value);
  by_value_.emplace(domains_[domain].value.view(), domain);
  return domain;
}

void NodePartition::Toggle(uint32_t domain, size_t row) {
  auto& words = domains_[domain].words;
  const auto index = static_cast<uint32_t>(row / 64);
  auto word = std::ranges::lower_bound(words, index, {}, &Word::index);
  if (word == words.end() || word->index != index) word = words.insert(word, {.index = index});
  word->bits ^= uint64_t{1} << row % 64;
  if (word->bits == 0) words.erase(word);
}

}  // namespace blixard::scheduler
