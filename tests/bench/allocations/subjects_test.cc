// The figures of the before/after table that are promised exactly.
#include "bench/allocations/subjects.h"

#include <gtest/gtest.h>

namespace blixard::bench {
namespace {

TEST(SubjectsTest, ProposalsAreCreatedWithoutAllocating) {
  EXPECT_EQ(CountPooledProposals(), 0u);
  EXPECT_EQ(CountNaiveProposals(), 2 * kProposals);  // the proposal and its request
}

TEST(SubjectsTest, SchedulingAllocatesNothingBeyondTheStoredState) {
  EXPECT_EQ(CountPooledScheduling(), 0u);
  EXPECT_EQ(CountNaiveScheduling(), 2 * kVms);  // the request and the log entry
  // Tables that double, not an allocation or more for each VM.
  EXPECT_LE(CountStoredState(), kVms / 4);
}

TEST(SubjectsTest, BatchesTravelWithoutAllocating) {
  EXPECT_EQ(CountPooledSerialization(), 0u);
  EXPECT_EQ(CountNaiveSerialization(), kBatchEntries + 2);  // payloads, frame and entry list
}

}  // namespace
}  // namespace blixard::bench
