// Finds a row by the hash of its key, where the rows live elsewhere: linear hashing (Litwin, 1980)
// over buckets of a cache line. An insertion adds at most one bucket and moves the rows of one
// other, so there is no long step and no second table, however many rows there are; and what stands
// in a bucket depends on no other, so a table that has reached its size allocates nothing. About 16
// bytes for each row at the peak.
#ifndef BLIXARD_RAFT_RUNTIME_SESSIONS_ROW_INDEX_H_
#define BLIXARD_RAFT_RUNTIME_SESSIONS_ROW_INDEX_H_

#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <memory>
#include <vector>

#include "memory_optimization/logging/check.h"
#include "raft/runtime/sessions/reused_rows.h"

namespace blixard::raft {

// Not thread-safe.
class RowIndex {
 public:
  static constexpr uint32_t kNone = std::numeric_limits<uint32_t>::max();

  // The row among those of `hash` for which `is_key(row)` holds, or kNone.
  template <class IsKey>
  uint32_t Find(uint32_t hash, const IsKey& is_key) const {
    if (buckets_ == 0) return kNone;
    for (const Bucket* bucket = &First(hash);; bucket = &more_.rows[bucket->more]) {
      for (uint32_t i = 0; i < bucket->used; ++i) {
        if (bucket->hashes[i] == hash && is_key(bucket->rows[i])) return bucket->rows[i];
      }
      if (bucket->more == kNone) return kNone;
    }
  }

  // The row must not be present.
  void Insert(uint32_t hash, uint32_t row) {
    if (size_ >= buckets_ * kMeanRows) AddBucket();
    Put(hash, row);
    ++size_;
  }

  // CHECKs that it is present.
  void Erase(uint32_t hash, uint32_t row) {
    BLIXARD_CHECK_GT(buckets_, 0u) << "row " << row << " is not in the index";
    Bucket* bucket = &First(hash);
    uint32_t* link = nullptr;  // that leads to `bucket`
    while (true) {
      for (uint32_t i = 0; i < bucket->used; ++i) {
        if (bucket->rows[i] != row || bucket->hashes[i] != hash) continue;
        --bucket->used;
        bucket->hashes[i] = bucket->hashes[bucket->used];
        bucket->rows[i] = bucket->rows[bucket->used];
        if (bucket->used == 0 && link != nullptr) {
          const uint32_t empty = *link;
          *link = bucket->more;
          more_.Give(empty);
        }
        --size_;
        return;
      }
      BLIXARD_CHECK_NE(bucket->more, kNone) << "row " << row << " is not in the index";
      link = &bucket->more;
      bucket = &more_.rows.Mutable(*link);
    }
  }

  // For a hash that is soon asked for: its bucket is on its way into the cache.
  void Prefetch(uint32_t hash) const {
    if (buckets_ > 0) __builtin_prefetch(&First(hash));
  }

  size_t size() const { return size_; }

 private:
  static constexpr uint32_t kMeanRows = 4;

  struct Bucket {
    uint32_t used = 0;
    uint32_t more = kNone;  // where this one is full
    std::array<uint32_t, 7> hashes;
    std::array<uint32_t, 7> rows;
  };
  static_assert(sizeof(Bucket) == 64);

  static constexpr size_t kPageBuckets = 1024;
  struct alignas(64) Page {  // so that a bucket is a cache line
    std::array<Bucket, kPageBuckets> buckets;
  };

  Bucket& At(size_t bucket) const {
    return pages_[bucket / kPageBuckets]->buckets[bucket % kPageBuckets];
  }

  // The first bucket of the chain that holds the rows of `hash`.
  Bucket& First(uint32_t hash) const {
    const size_t mask = std::bit_ceil(buckets_) - 1;
    const size_t bucket = hash & mask;
    return At(bucket < buckets_ ? bucket : bucket & (mask >> 1));
  }

  void Put(uint32_t hash, uint32_t row) {
    Bucket* bucket = &First(hash);
    while (bucket->used == bucket->rows.size()) {
      if (bucket->more == kNone) {
        bucket->more = more_.Take();
        more_.rows.Mutable(bucket->more) = Bucket{.hashes = {}, .rows = {}};
      }
      bucket = &more_.rows.Mutable(bucket->more);
    }
    bucket->hashes[bucket->used] = hash;
    bucket->rows[bucket->used++] = row;
  }

  // The new bucket takes over its share of the one that stood for it.
  void AddBucket() {
    const size_t added = buckets_++;
    if (added % kPageBuckets == 0) pages_.push_back(std::make_unique<Page>());
    if (added == 0) return;
    Bucket& split = At(added - std::bit_floor(added));
    Bucket old = split;
    split.used = 0;
    split.more = kNone;
    while (true) {
      for (uint32_t i = 0; i < old.used; ++i) Put(old.hashes[i], old.rows[i]);
      if (old.more == kNone) return;
      const uint32_t more = old.more;
      old = more_.rows[more];
      more_.Give(more);
    }
  }

  std::vector<std::unique_ptr<Page>> pages_;  // of the first buckets
  ReusedRows<Bucket> more_;
  size_t buckets_ = 0;
  size_t size_ = 0;
};

}  // namespace blixard::raft

#endif  // BLIXARD_RAFT_RUNTIME_SESSIONS_ROW_INDEX_H_
