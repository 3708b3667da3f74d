#include "memory_optimization/text/text_store.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <set>

namespace blixard::memory::internal {
namespace {

// A reader may have matched a tag just before the bucket was emptied. It then loads the slot and
// compares the text that it names, so the slot must not become a link of the free list.
TEST(TextStoreTest, ReturnedBucketStillNamesItsTexts) {
  TextStore store(1 << 20);
  const uint32_t text = store.Allocate(TextStore::OccupiedBytes(32, false));
  ASSERT_TRUE(store.AddSpareBuckets());
  const uint32_t spare = store.TakeBucket();
  for (auto& slot : store.BucketAt(spare)->references) slot.store(text);
  store.ReturnBucket(spare);
  for (const auto& slot : store.BucketAt(spare)->references) EXPECT_EQ(slot.load(), text);
}

TEST(TextStoreTest, EverySpareBucketIsTakenOnceAndEmpty) {
  TextStore store(1 << 20);
  ASSERT_TRUE(store.AddSpareBuckets());
  const uint32_t returned = store.TakeBucket();
  store.ReturnBucket(returned);
  std::set<uint32_t> taken;
  while (const uint32_t spare = store.TakeBucket()) {
    ASSERT_TRUE(taken.insert(spare).second);
    EXPECT_EQ(store.BucketAt(spare)->tags_low.load(), 0U);
    EXPECT_EQ(store.BucketAt(spare)->tags_high.load(), 0U);
  }
  EXPECT_TRUE(taken.contains(returned));
  EXPECT_GT(taken.size(), 1U);
}

}  // namespace
}  // namespace blixard::memory::internal
