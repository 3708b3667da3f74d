#include "scheduler/state/pooled_name.h"

#include <atomic>
#include <optional>
#include <utility>

#include "absl/status/statusor.h"

namespace blixard::scheduler {
namespace {

constinit std::atomic<uint64_t> hits = 0;
constinit std::atomic<uint64_t> misses = 0;

}  // namespace

PooledName::PooledName(absl::string_view text) {
  if (std::optional<memory::CountedString> found = Pool().Find(text)) {
    hits.fetch_add(1, std::memory_order_relaxed);
    pooled_ = *std::move(found);
    return;
  }
  misses.fetch_add(1, std::memory_order_relaxed);
  absl::StatusOr<memory::CountedString> pooled = Pool().Intern(text);
  if (pooled.ok()) {
    pooled_ = *std::move(pooled);
  } else {
    overflow_ = std::make_shared<const std::string>(text);
  }
}

memory::CountedStringPool& PooledName::Pool() {
  // Never destroyed, because static schedulers may hold names until the process exits.
  static auto& pool = *new memory::CountedStringPool({.name = "scheduler_names"});
  return pool;
}

PooledName::Lookups PooledName::lookups() {
  return {.hits = hits.load(std::memory_order_relaxed),
          .misses = misses.load(std::memory_order_relaxed)};
}

}  // namespace blixard::scheduler
