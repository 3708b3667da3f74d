// The readers of the entries and snapshots of feature levels 0 and 1, on valid and damaged bytes.
#include <gtest/gtest.h>

#include <cstddef>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "scheduler/replicated/legacy/command_codec.h"
#include "scheduler/replicated/machine/placement_state_machine.h"
#include "tests/raft/runtime/memory_stream.h"
#include "tests/scheduler/replicated/stored_history.h"

namespace blixard::scheduler {
namespace {

constexpr absl::string_view kPlainEntry(
    "BXC\x01\x01\0\0\0"
    "\x03"
    "\x02\0\0\0\0\0\0\0"
    "\x03\0\0\0\0\0\0\0"
    "\x02"
    "ab"
    "\x04\0\0\0\x05\0\0\0\x06\0\0\0"
    "\x07\0\0\0"
    "\x08\0\0\0\0\0\0\0",
    52);

constexpr absl::string_view kTimedEntry(
    "BXC\x02\x01\0\0\0\x09\0\0\0"
    "\x04"
    "\x02\0\0\0\0\0\0\0"
    "\x03\0\0\0\0\0\0\0"
    "\x1e\0\x01\0\0\0\0\0\0\0"
    "\x02"
    "ab",
    42);

// Every command of the payload, or the first error.
absl::StatusOr<std::vector<LegacyCommand>> ReadCommands(absl::string_view payload) {
  absl::StatusOr<CommandReader> reader = CommandReader::Open(payload);
  if (!reader.ok()) return reader.status();
  std::vector<LegacyCommand> commands;
  while (reader->HasNext()) {
    absl::StatusOr<LegacyCommand> command = reader->Next();
    if (!command.ok()) return command.status();
    commands.push_back(*command);
  }
  return commands;
}

TEST(LegacyEntryTest, Format1HasTheChosenNode) {
  const LegacyCommand command = ReadCommands(kPlainEntry).value().at(0);
  EXPECT_EQ(command.op, CommandOp::kCreateVm);
  EXPECT_EQ(command.request_id, (RequestId{.client_id = 2, .sequence = 3}));
  EXPECT_EQ(command.name, "ab");
  EXPECT_EQ(command.resources, (Resources{.vcpu_milli = 4, .memory_mib = 5, .disk_gib = 6}));
  EXPECT_EQ(command.choice.node, NodeId{7});
  EXPECT_EQ(command.choice.registration, RegistrationId{8});
  EXPECT_FALSE(CommandReader::Open(kPlainEntry)->time().has_value());
}

TEST(LegacyEntryTest, Format2HasTheTimeAndTheRetryWindow) {
  const LegacyCommand command = ReadCommands(kTimedEntry).value().at(0);
  EXPECT_EQ(command.op, CommandOp::kDeleteVm);
  EXPECT_EQ(command.terms, (raft::RepeatTerms{.answered_through = {1}, .repeat_seconds = 30}));
  EXPECT_EQ(CommandReader::Open(kTimedEntry)->time(), raft::LogTime{9});
}

TEST(LegacyEntryTest, EveryTruncationIsRefused) {
  for (const char* name : {"level_0", "level_1_rules"}) {
    const StoredHistory history = ReadStoredHistory(name);
    for (size_t at = 0; at < 20; ++at) {
      const std::string& good = history.entries[at].payload;
      ASSERT_TRUE(ReadCommands(good).ok());
      for (size_t size = 0; size < good.size(); ++size)
        EXPECT_TRUE(absl::IsDataLoss(ReadCommands(good.substr(0, size)).status())) << size;
      EXPECT_TRUE(absl::IsDataLoss(ReadCommands(good + "x").status()));
    }
  }
}

TEST(LegacyEntryTest, AForeignHeaderOrAnImpossibleCountIsRefused) {
  const auto with = [](size_t at, char byte) {
    return CommandReader::Open(std::string(kPlainEntry).replace(at, 1, 1, byte)).status();
  };
  EXPECT_EQ(with(3, 3).message(), "commands: want format version 1 or 2, got 3");
  EXPECT_FALSE(with(0, 'C').ok());
  EXPECT_FALSE(with(7, '\x7f').ok());
  EXPECT_FALSE(with(4, 0).ok());
}

class LegacySnapshotTest : public testing::Test {
 protected:
  absl::Status Restore(const std::string& bytes) {
    raft::MemorySource source(bytes);
    return machine_.Restore(source);
  }

  const std::string good_ = ReadStoredHistory("small").entries.back().snapshot;
  PlacementStateMachine machine_{{}};
};

TEST_F(LegacySnapshotTest, EveryTruncationIsRefused) {
  for (size_t size = 0; size < good_.size(); ++size)
    EXPECT_TRUE(absl::IsDataLoss(Restore(good_.substr(0, size)))) << size;
  EXPECT_TRUE(absl::IsDataLoss(Restore(good_ + "x")));
  EXPECT_EQ(Restore(good_), absl::OkStatus());
}

// Raft's checksums find damage. Even so, no other state may pass for this one.
TEST_F(LegacySnapshotTest, NoFlippedBitOfTheStatePasses) {
  constexpr size_t kAppliedIndexAt = 8 + 4 * 8;  // the digest does not cover it
  for (size_t at = 0; at < good_.size(); ++at) {
    if (at >= kAppliedIndexAt && at < kAppliedIndexAt + 8) continue;
    for (int bit = 0; bit < 8; ++bit) {
      std::string bad = good_;
      bad[at] = static_cast<char>(bad[at] ^ (1 << bit));
      EXPECT_FALSE(Restore(bad).ok()) << "byte " << at << " bit " << bit;
    }
  }
}

}  // namespace
}  // namespace blixard::scheduler
