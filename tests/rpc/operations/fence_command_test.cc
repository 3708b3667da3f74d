#include "rpc/operations/fence_command.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <string>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"

namespace blixard::rpc {
namespace {

using testing::HasSubstr;

FenceCommand Script(const std::string& text) {
  static int scripts = 0;
  const std::string path = absl::StrCat(testing::TempDir(), "/fence script ", ++scripts);
  std::ofstream(path) << "#!/bin/sh\n" << text << "\n";
  std::filesystem::permissions(path, std::filesystem::perms::owner_all);
  return {.program = path};
}

std::string ErrorOf(const FenceCommand& command, const std::string& node = "n1") {
  return std::string(command.Run(node, 7, [] { return false; }).message());
}

TEST(FenceCommandTest, SucceedsOnlyWithExitCodeZero) {
  EXPECT_EQ(ErrorOf(Script("test \"$#:$1:$2\" = 2:n1:7")), "");
  EXPECT_THAT(ErrorOf(Script("echo no route >&2; exit 3")), HasSubstr("code 3: no route"));
  EXPECT_THAT(ErrorOf(Script("kill $$")), HasSubstr("signal 15"));
  EXPECT_THAT(ErrorOf({.program = "/nonexistent"}), HasSubstr("cannot run"));
  EXPECT_THAT(ErrorOf(Script("exit 0"), "--help"), HasSubstr("option"));
}

TEST(FenceCommandTest, LongOutputNeitherBlocksNorFillsTheError) {
  const std::string error = ErrorOf(Script("seq 100000; exit 1"));
  EXPECT_THAT(error, HasSubstr("code 1"));
  EXPECT_LT(error.size(), 2000u);
}

TEST(FenceCommandTest, EndsOnTimeoutOrCancellation) {
  FenceCommand command = Script("sleep 3600");
  EXPECT_THAT(command.Run("n1", 7, [] { return true; }).ToString(), HasSubstr("cancelled"));
  command.timeout = absl::Milliseconds(50);
  EXPECT_THAT(ErrorOf(command), HasSubstr("timed out"));
}

TEST(FenceCommandTest, NeedsTheAbsolutePathOfAnExecutable) {
  EXPECT_TRUE(Script("").Validate().ok());
  for (const char* program : {"true", "/bin", "/bin/true --off"}) {
    EXPECT_FALSE(FenceCommand{.program = program}.Validate().ok()) << program;
  }
}

}  // namespace

}  // namespace blixard::rpc
