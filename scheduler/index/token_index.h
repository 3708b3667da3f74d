// Finds the domains of a NodePartition whose values contain a token, such as a tenant or a taint.
#ifndef BLIXARD_SCHEDULER_INDEX_TOKEN_INDEX_H_
#define BLIXARD_SCHEDULER_INDEX_TOKEN_INDEX_H_

#include <cstddef>
#include <cstdint>
#include <string>

#include "absl/container/inlined_vector.h"
#include "absl/strings/string_view.h"
#include "absl/types/span.h"
#include "memory_optimization/flat_map.h"

namespace blixard::scheduler {

// Entries are only added, so results may repeat a domain or name one that no longer has the token.
// The owner starts again once the index is bloated. Not thread-safe.
class TokenIndex {
 public:
  void Add(const std::string& token, uint32_t domain) {
    domains_[token].push_back(domain);
    ++entries_;
  }

  absl::Span<const uint32_t> Find(absl::string_view token) const {
    const auto found = domains_.find(token);
    return found == domains_.end() ? absl::Span<const uint32_t>() : found->second;
  }

  // Call this once the index has exactly the current domains.
  void MarkComplete() { limit_ = 2 * entries_ + 1024; }
  bool is_bloated() const { return entries_ >= limit_; }  // also before the first MarkComplete

  size_t ComputeBytes() const {
    return domains_.capacity() * sizeof(*domains_.begin()) + entries_ * sizeof(uint32_t);
  }

 private:
  memory::FlatMap<std::string, absl::InlinedVector<uint32_t, 4>> domains_;
  size_t entries_ = 0;
  size_t limit_ = 0;
};

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_INDEX_TOKEN_INDEX_H_
