// Old entries replay and old snapshots load to the digests of their time. A replica with another
// digest would stop, so these must hold bit for bit.
#include "tests/scheduler/replicated/stored_history.h"

#include <gtest/gtest.h>

#include <cstddef>
#include <string>

#include "absl/status/status.h"
#include "absl/types/span.h"
#include "scheduler/replicated/format/state_digest.h"
#include "scheduler/replicated/machine/placement_state_machine.h"
#include "tests/raft/runtime/memory_stream.h"

namespace blixard::scheduler {
namespace {

class StoredHistoryTest : public testing::TestWithParam<std::string> {
 protected:
  void ExpectDigestsFrom(size_t first, PlacementStateMachine& machine) const {
    for (const StoredHistory::Entry& entry : absl::MakeSpan(history_.entries).subspan(first)) {
      Replay(entry, machine);
      ASSERT_EQ(FormatDigest(machine.Summary().digest), entry.digest) << "entry " << entry.index;
    }
  }

  const StoredHistory history_ = ReadStoredHistory(GetParam());
};

TEST_P(StoredHistoryTest, EveryEntryGivesItsDigest) {
  ASSERT_FALSE(history_.entries.empty());
  PlacementStateMachine machine(history_.options);
  ExpectDigestsFrom(0, machine);
}

TEST_P(StoredHistoryTest, EverySnapshotGivesItsDigestAndThoseOfLaterEntries) {
  size_t snapshots = 0;
  for (size_t at = 0; at < history_.entries.size(); ++at) {
    const StoredHistory::Entry& entry = history_.entries[at];
    if (entry.snapshot.empty()) continue;
    SCOPED_TRACE(testing::Message() << "snapshot of entry " << entry.index);
    PlacementStateMachine machine(history_.options);
    raft::MemorySource source(entry.snapshot);
    ASSERT_EQ(machine.Restore(source), absl::OkStatus());
    EXPECT_EQ(machine.applied_index(), entry.index);
    EXPECT_EQ(FormatDigest(machine.Summary().digest), entry.digest);
    ExpectDigestsFrom(at + 1, machine);
    ++snapshots;
  }
  EXPECT_GT(snapshots, 0U);
}

INSTANTIATE_TEST_SUITE_P(, StoredHistoryTest,
                         testing::Values("small", "level_0", "level_1", "level_1_limits",
                                         "level_1_rules"),
                         [](const auto& name) { return name.param; });

}  // namespace
}  // namespace blixard::scheduler
