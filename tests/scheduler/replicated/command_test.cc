#include "scheduler/replicated/format/command.h"

#include <gtest/gtest.h>

#include <optional>
#include <random>
#include <string>
#include <vector>

#include "absl/strings/string_view.h"
#include "scheduler/replicated/legacy/command_codec.h"
#include "tests/scheduler/replicated/sample_commands.h"

namespace blixard::scheduler {
namespace {

std::vector<Command> OneOfEach() {
  return {RegisterNode(1, "node-a"),
          RemoveNode(2, "node-b"),
          CreateVm(3, "vm-a", {.node = 5, .registration = 77}),
          CreateWithoutFit(4, "vm-b"),
          DeleteVm(5, "vm-c"),
          Command{.op = CommandOp::kInvalid},
          CompareDigest({.index = {99}, .digest = {.high = 1, .low = 2}})};
}

// What only format 2 has besides.
std::vector<Command> OneOfEachTimed() {
  std::vector<Command> commands = OneOfEach();
  commands.push_back({.op = CommandOp::kRefused});
  commands.push_back(DeleteVm(300, "vm-d"));
  commands.back().terms = {.answered_through = {299}, .repeat_seconds = 30};
  return commands;
}

memory::Buffer WriteAll(const std::vector<Command>& commands,
                        std::optional<raft::LogTime> time = std::nullopt) {
  memory::Buffer payload = memory::BufferPool::Default().Acquire(4096).value();
  CommandWriter writer(payload, time);
  for (const Command& command : commands) writer.Append(command);
  return payload;
}

// Every command of the payload, or the first error.
absl::StatusOr<std::vector<Command>> ReadAll(absl::string_view payload) {
  absl::StatusOr<CommandReader> reader = CommandReader::Open(payload);
  if (!reader.ok()) return reader.status();
  std::vector<Command> commands;
  while (reader->HasNext()) {
    absl::StatusOr<Command> command = reader->Next();
    if (!command.ok()) return command.status();
    commands.push_back(*command);
  }
  return commands;
}

// The payload as it is written again, in its own format.
absl::StatusOr<std::string> Rewrite(absl::string_view payload) {
  const absl::StatusOr<std::vector<Command>> commands = ReadAll(payload);
  if (!commands.ok()) return commands.status();
  return std::string(WriteAll(*commands, CommandReader::Open(payload)->time()).view());
}

TEST(CommandTest, ATimedBatchComesBackWithItsTimeAndTerms) {
  const std::vector<Command> commands = OneOfEachTimed();
  const memory::Buffer payload = WriteAll(commands, raft::LogTime{12345});
  EXPECT_EQ(CommandReader::Open(payload.view())->time(), raft::LogTime{12345});
  const absl::StatusOr<std::vector<Command>> back = ReadAll(payload.view());
  ASSERT_TRUE(back.ok()) << back.status();
  EXPECT_TRUE(*back == commands);
  size_t size = kTimedHeaderBytes;
  for (const Command& command : commands) {
    size += EncodedCommandBytes(command, CommandFormat::kTimed);
  }
  EXPECT_EQ(payload.size(), size);
  EXPECT_EQ(CommandReader::Open(WriteAll({}).view())->time(), std::nullopt);
}

TEST(CommandTest, TheTimedFormatStaysAsItIs) {
  Command command = DeleteVm(3, "ab");
  command.request_id.client_id = 2;
  command.terms = {.answered_through = {1}, .repeat_seconds = 30};
  EXPECT_EQ(WriteAll({command}, raft::LogTime{9}).view(),
            absl::string_view("BXC\x02\x01\0\0\0\x09\0\0\0"
                              "\x04"
                              "\x02\0\0\0\0\0\0\0"
                              "\x03\0\0\0\0\0\0\0"
                              "\x1e\0\x01\0\0\0\0\0\0\0"
                              "\x02"
                              "ab",
                              42));
}

TEST(CommandDeathTest, ARefusalIsNotWrittenInTheOlderFormat) {
  EXPECT_DEATH(WriteAll({{.op = CommandOp::kRefused}}), "op 7");
}

TEST(CommandTest, ABatchComesBackAsItWasWritten) {
  const std::vector<Command> commands = OneOfEach();
  const memory::Buffer payload = WriteAll(commands);
  const absl::StatusOr<std::vector<Command>> back = ReadAll(payload.view());
  ASSERT_TRUE(back.ok()) << back.status();
  ASSERT_EQ(back->size(), commands.size());
  for (size_t i = 0; i < commands.size(); ++i) {
    EXPECT_TRUE((*back)[i] == commands[i]) << "command " << i;
  }
}

TEST(CommandTest, TheSizeIsKnownBeforehand) {
  size_t size = kCommandHeaderBytes;
  for (const Command& command : OneOfEach()) {
    EXPECT_LE(EncodedCommandBytes(command), kMaxCommandBytes);
    size += EncodedCommandBytes(command);
  }
  EXPECT_EQ(WriteAll(OneOfEach()).size(), size);
  const std::string longest(kMaxNameBytes, 'n');
  EXPECT_EQ(EncodedCommandBytes(CreateWithoutFit(1, longest)), kMaxCommandBytes);
}

TEST(CommandTest, TheFormatStaysAsItIs) {
  const Command command = {.op = CommandOp::kCreateVm,
                           .request_id = {.client_id = 2, .sequence = 3},
                           .name = "ab",
                           .resources = {.vcpu_milli = 4, .memory_mib = 5, .disk_gib = 6},
                           .node = NodeId{7},
                           .registration = RegistrationId{8}};
  EXPECT_EQ(WriteAll({command}).view(), absl::string_view("BXC\x01\x01\0\0\0"
                                                          "\x03"
                                                          "\x02\0\0\0\0\0\0\0"
                                                          "\x03\0\0\0\0\0\0\0"
                                                          "\x02"
                                                          "ab"
                                                          "\x04\0\0\0\x05\0\0\0\x06\0\0\0"
                                                          "\x07\0\0\0"
                                                          "\x08\0\0\0\0\0\0\0",
                                                          52));
}

TEST(CommandTest, TheWriterTakesWhatFitsAndNoMore) {
  memory::Buffer payload = memory::BufferPool::Default().Acquire(128).value();
  ASSERT_EQ(payload.capacity(), 128u);
  CommandWriter writer(payload);
  const Command command = RemoveNode(1, "0123456789");
  const size_t fitting = (128 - kCommandHeaderBytes) / EncodedCommandBytes(command);
  while (writer.Fits(command)) writer.Append(command);
  EXPECT_EQ(writer.count(), fitting);
  EXPECT_LE(payload.size(), 128u);
  EXPECT_EQ(ReadAll(payload.view()).value().size(), fitting);
  EXPECT_DEATH(writer.Append(command), "of 128 bytes used");
}

TEST(CommandDeathTest, ACommandThatCouldNotBeReadIsNotWritten) {
  Command half_decided = CreateVm(1, "vm");
  half_decided.registration = kNoRegistration;
  EXPECT_DEATH(WriteAll({half_decided}), "op 3");
  EXPECT_DEATH(WriteAll({DeleteVm(1, "")}), "op 4");
}

TEST(CommandTest, AnEmptyBatchIsABatch) {
  const memory::Buffer payload = WriteAll({});
  EXPECT_EQ(payload.size(), kCommandHeaderBytes);
  EXPECT_EQ(ReadAll(payload.view()).value().size(), 0u);
}

TEST(CommandTest, EveryTruncationIsRefused) {
  const std::string good(WriteAll(OneOfEach()).view());
  for (size_t size = 0; size < good.size(); ++size) {
    EXPECT_EQ(ReadAll(absl::string_view(good).substr(0, size)).status().code(),
              absl::StatusCode::kDataLoss)
        << size << " bytes";
  }
  EXPECT_EQ(ReadAll(good + "x").status().code(), absl::StatusCode::kDataLoss);
}

TEST(CommandTest, AForeignHeaderIsRefused) {
  std::string bytes(WriteAll(OneOfEach()).view());
  bytes[3] = 3;
  EXPECT_EQ(CommandReader::Open(bytes).status().message(),
            "commands: want format version 1 or 2, got 3");
  bytes[0] = 'C';
  EXPECT_FALSE(CommandReader::Open(bytes).ok());
}

TEST(CommandTest, ACountThatCannotBeTrueIsRefused) {
  std::string bytes(WriteAll(OneOfEach()).view());
  bytes[7] = '\x7f';
  EXPECT_FALSE(CommandReader::Open(bytes).ok());
  std::string none(WriteAll({}).view());
  EXPECT_FALSE(CommandReader::Open(none + "x").ok());
}

TEST(CommandTest, FlippedBytesAreRefusedOrReadAsSomethingThatWritesBack) {
  for (const std::string& good :
       {std::string(WriteAll(OneOfEach()).view()),
        std::string(WriteAll(OneOfEachTimed(), raft::LogTime{5}).view())}) {
    for (size_t at = 0; at < good.size(); ++at) {
      for (int flip = 1; flip < 256; ++flip) {
        std::string bad = good;
        bad[at] = static_cast<char>(bad[at] ^ flip);
        const absl::StatusOr<std::string> again = Rewrite(bad);
        if (again.ok()) {
          ASSERT_EQ(*again, bad) << "byte " << at;
        }
      }
    }
  }
}

TEST(CommandTest, RandomBytesNeverCrashTheReader) {
  for (uint64_t seed = 1; seed <= 2000; ++seed) {
    SCOPED_TRACE(testing::Message() << "seed " << seed);
    std::mt19937_64 random(seed);
    std::string bytes(seed % 3 == 0 ? "BXC\x02" : "BXC\x01", 4);
    bytes += std::string({static_cast<char>(random() % 6), 0, 0, 0});
    for (size_t left = random() % 200; left > 0; --left) {
      bytes.push_back(static_cast<char>(random() % (seed % 2 == 0 ? 256 : 8)));
    }
    const absl::StatusOr<std::string> again = Rewrite(bytes);
    if (again.ok()) {
      ASSERT_EQ(*again, bytes);
    }
  }
}

}  // namespace
}  // namespace blixard::scheduler
