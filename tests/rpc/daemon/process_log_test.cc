#include "rpc/daemon/process_log.h"

#include <glog/logging.h>
#include <google/protobuf/struct.pb.h>
#include <google/protobuf/util/json_util.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <array>
#include <csignal>
#include <cstdlib>
#include <fstream>
#include <string>

#include "tests/raft/storage/volatile_directory.h"

namespace blixard::rpc {
namespace {

TEST(ProcessLogTest, ARecordIsJson) {
  EXPECT_EQ(ToJson({.time = "2026-01-02T03:04:05.000006Z",
                    .level = "warning",
                    .source = "disk.cc:7",
                    .message = "\"a\\b\"\n\x01 \xC3\xBC"}),
            R"({"time":"2026-01-02T03:04:05.000006Z","level":"warning","source":"disk.cc:7",)"
            R"("message":"\"a\\b\"\u000a\u0001 )"
            "\xC3\xBC\"}");
}

TEST(ProcessLogTest, AnyBytesAreReadBackAsText) {
  for (int byte = 0; byte < 256; ++byte) {
    const std::string message = {'a', static_cast<char>(byte), 'b'};
    const std::string json = ToJson({.message = message});
    google::protobuf::Struct read;
    ASSERT_TRUE(google::protobuf::util::JsonStringToMessage(json, &read).ok()) << json;
    const std::string& text = read.fields().at("message").string_value();
    if (byte < 0x80) {
      EXPECT_EQ(text, message);
    } else {
      EXPECT_EQ(text.size(), std::string("a\\xNNb").size())
          << "no byte of UTF-8 by itself: " << json;
    }
  }
}

bool LogFileGetsALine(const std::string& format) {
  const VolatileDirectory directory;
  FLAGS_log_dir = directory.path();
  FLAGS_logtostderr = false;
  google::InitGoogleLogging("host");
  SetLogFormat(format);
  LOG(INFO) << "marker";
  FlushLog();
  google::FlushLogFiles(google::GLOG_INFO);
  std::string text;
  std::getline(std::ifstream(FLAGS_log_dir + "/host.INFO"), text, '\0');
  return text.find("marker") != std::string::npos;
}

TEST(ProcessLogTest, FormatAppliesToStandardErrorAndKeepsLogFiles) {
  GTEST_FLAG_SET(death_test_style, "threadsafe");
  EXPECT_EXIT(std::_Exit(LogFileGetsALine("json") ? 0 : 1), testing::ExitedWithCode(0),
              R"("message":"marker")");
  EXPECT_EXIT(std::_Exit(LogFileGetsALine("text") ? 0 : 1), testing::ExitedWithCode(0), "] marker");
}

// Logs into a pipe until lines are dropped, and returns the end that nobody has read.
int OverflowLog(const std::string& format) {
  std::array<int, 2> ends;
  CHECK_EQ(pipe(ends.data()), 0);
  dup2(ends[1], STDERR_FILENO);
  InitProgramLog("test");
  SetLogFormat(format);
  while (DroppedLogLines() == 0) LOG(ERROR) << std::string(1000, 'x');
  return ends[0];
}

[[noreturn]] void ExitAtDropNotice(int reader) {
  std::ifstream log("/proc/self/fd/" + std::to_string(reader));
  for (std::string line; std::getline(log, line);) {
    if (line.find("1 log line(s) were dropped") != std::string::npos) std::_Exit(0);
  }
  std::_Exit(1);
}

TEST(ProcessLogTest, BlockedReaderStopsNoThreadAndLearnsOfTheDrops) {
  GTEST_FLAG_SET(death_test_style, "threadsafe");
  for (const std::string& format : kLogFormats) {
    EXPECT_EXIT(ExitAtDropNotice(OverflowLog(format)), testing::ExitedWithCode(0), "");
  }
}

TEST(ProcessLogTest, FatalErrorIsWrittenButDoesNotWaitForABlockedReader) {
  GTEST_FLAG_SET(death_test_style, "threadsafe");
  EXPECT_DEATH(
      {
        InitProgramLog("test");
        LOG(FATAL) << "marker";
      },
      "] marker");
  EXPECT_EXIT(
      {
        OverflowLog("text");
        LOG(FATAL) << "marker";
      },
      testing::KilledBySignal(SIGABRT), "");
}

}  // namespace
}  // namespace blixard::rpc
