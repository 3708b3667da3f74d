#include "rpc/service/audit_log.h"

#include <fcntl.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cstdio>
#include <fstream>
#include <functional>
#include <string>
#include <thread>

#include "rpc/net/watched_file.h"
#include "tests/raft/storage/volatile_directory.h"

namespace blixard::rpc {
namespace {

TEST(AuditLogTest, WriteReturnsWhileTheFileBlocks) {
  const VolatileDirectory directory;
  const std::string path = directory.path() + "/audit";
  const auto log = AuditLog::Open(path).value();
  ASSERT_EQ(unlink(path.c_str()), 0);
  ASSERT_EQ(mkfifo(path.c_str(), 0600), 0);  // opening it blocks until there is a reader
  log->Write("record");
  std::string line;
  std::getline(std::ifstream(path), line);
  EXPECT_EQ(line, "record");
}

TEST(AuditLogTest, BlockedPipeIsReportedAndHoldsUpNeitherStartNorShutdown) {
  const VolatileDirectory directory;
  const std::string path = directory.path() + "/audit";
  ASSERT_EQ(mkfifo(path.c_str(), 0600), 0);
  const auto write_until_failure = [&] {
    const auto log = AuditLog::Open(path).value();
    log->Write(std::string(size_t{2} << 20, 'x'));
    while (log->Check().ok()) usleep(10'000);
  };
  write_until_failure();
  const int stuck_reader = open(path.c_str(), O_RDONLY | O_NONBLOCK);
  write_until_failure();
  close(stuck_reader);
}

// Writes two records while the file can take only "fir".
void WriteToFullDisk(const std::string& path, const std::function<void()>& while_full) {
  const auto log = AuditLog::Open(path).value();
  rlimit unlimited = {};
  ASSERT_EQ(getrlimit(RLIMIT_FSIZE, &unlimited), 0);
  const rlimit full = {.rlim_cur = 3, .rlim_max = unlimited.rlim_max};
  ASSERT_EQ(setrlimit(RLIMIT_FSIZE, &full), 0);
  log->Write("first");
  log->Write("second");
  while (log->Check().ok()) std::this_thread::yield();
  const absl::Status failure = log->Check();
  while_full();
  ASSERT_EQ(setrlimit(RLIMIT_FSIZE, &unlimited), 0);
  EXPECT_THAT(failure.ToString(), testing::HasSubstr("File too large"));
  while (!log->Check().ok()) std::this_thread::yield();
}

TEST(AuditLogTest, FullDiskIsReportedAndLosesNoRecord) {
  const VolatileDirectory directory;
  const std::string path = directory.path() + "/audit";
  WriteToFullDisk(path, [] {});
  EXPECT_EQ(ReadSmallFile(path).value(), "first\nsecond\n");
}

TEST(AuditLogTest, TornRecordStartsAgainAfterRotation) {
  const VolatileDirectory directory;
  const std::string path = directory.path() + "/audit";
  WriteToFullDisk(path, [&] { std::rename(path.c_str(), (path + ".1").c_str()); });
  EXPECT_EQ(ReadSmallFile(path).value(), "first\nsecond\n");
}

TEST(AuditLogTest, TornLineOfAnEarlierProcessSpoilsNoRecord) {
  const VolatileDirectory directory;
  const std::string path = directory.path() + "/audit";
  std::ofstream(path) << "torn";
  AuditLog::Open(path).value()->Write("record");
  EXPECT_EQ(ReadSmallFile(path).value(), "torn\nrecord\n");
}

}  // namespace
}  // namespace blixard::rpc
