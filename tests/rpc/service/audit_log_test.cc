#include "rpc/service/audit_log.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/stat.h>
#include <unistd.h>

#include <fstream>
#include <string>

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

}  // namespace
}  // namespace blixard::rpc
