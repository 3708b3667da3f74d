#include <fcntl.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <poll.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <csignal>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <stop_token>
#include <string>
#include <thread>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "rpc/operations/node_command.h"

namespace blixard::rpc {
namespace {

using testing::HasSubstr;

NodeCommand Script(const std::string& text, const std::string& first_line = "#!/bin/sh") {
  static int scripts = 0;
  const std::string path = absl::StrCat(testing::TempDir(), "/fence script ", ++scripts);
  std::ofstream(path) << first_line << "\n" << text << "\n";
  std::filesystem::permissions(path, std::filesystem::perms::owner_all);
  return {.program = path};
}

std::string ErrorOf(const NodeCommand& command, const std::string& node = "n1") {
  return std::string(command.Run(node, 7, [] { return false; }).message());
}

TEST(FenceCommandTest, SucceedsOnlyWithExitCodeZero) {
  EXPECT_EQ(ErrorOf(Script("test \"$#:$1:$2\" = 2:n1:7")), "");
  EXPECT_THAT(ErrorOf(Script("echo no route >&2; exit 3")), HasSubstr("code 3: no route"));
  EXPECT_THAT(ErrorOf(Script("kill $$")), HasSubstr("signal 15"));
  EXPECT_THAT(ErrorOf({.program = "/nonexistent"}), HasSubstr("cannot run"));
  EXPECT_THAT(ErrorOf(Script("exit 0"), "--help"), HasSubstr("option"));
}

void ExpectExactResults() {
  EXPECT_EQ(ErrorOf(Script("kill -s 0 -- -$$")), "") << "it leads its process group";
  EXPECT_THAT(ErrorOf(Script("exit 143")), HasSubstr("code 143"));
  EXPECT_THAT(ErrorOf(Script("kill $$")), HasSubstr("signal 15"));
}

TEST(FenceCommandTest, GetsTheResultInAProcessThatIgnoresSigchld) {
  const auto previous = signal(SIGCHLD, SIG_IGN);
  ExpectExactResults();
  EXPECT_EQ(signal(SIGCHLD, previous), SIG_IGN);
}

TEST(FenceCommandTest, GetsTheResultInAProcessThatReapsEveryChild) {
  const std::jthread reaper([](const std::stop_token& stop) {
    for (; !stop.stop_requested(); absl::SleepFor(absl::Microseconds(200)))
      waitpid(-1, nullptr, WNOHANG);
  });
  ExpectExactResults();
}

TEST(FenceCommandTest, LongOutputNeitherBlocksNorFillsTheError) {
  const std::string error = ErrorOf(Script("seq 100000; exit 1"));
  EXPECT_THAT(error, HasSubstr("code 1"));
  EXPECT_LT(error.size(), 2000u);
}

TEST(FenceCommandTest, EndsOnTimeoutOrCancellation) {
  NodeCommand command = Script("sleep 3600");
  EXPECT_THAT(command.Run("n1", 7, [] { return true; }).ToString(), HasSubstr("cancelled"));
  command.timeout = absl::Milliseconds(50);
  EXPECT_THAT(ErrorOf(command), HasSubstr("timed out"));
}

TEST(FenceCommandTest, NeedsTheAbsolutePathOfAnExecutable) {
  EXPECT_TRUE(Script("").Validate().ok());
  for (const char* program : {"true", "/bin", "/bin/true --off"}) {
    EXPECT_FALSE(NodeCommand{.program = program}.Validate().ok()) << program;
  }
}

TEST(FenceCommandTest, NeedsAProgramThatTheKernelCanStart) {
  EXPECT_TRUE(NodeCommand{.program = "/bin/true"}.Validate().ok());
  EXPECT_TRUE(Script("", "#! /bin/sh -e").Validate().ok());
  EXPECT_THAT(Script("", "echo off").Validate().ToString(), HasSubstr("#!"));
  for (const char* line : {"#!/no/such/shell", "#!/bin/sh\r", "#!"}) {
    EXPECT_THAT(Script("", line).Validate().ToString(), HasSubstr("interpreter")) << line;
  }
}

// NOLINTBEGIN(concurrency-mt-unsafe): no other thread runs.
TEST(FenceCommandTest, InheritsNoDescriptorsAndNoServiceManagerVariables) {
  setenv("NOTIFY_SOCKET", "unused", 1);
  setenv("WATCHDOG_USEC", "1", 1);
  setenv("BMC_USER", "admin", 1);
  const int descriptor = fcntl(STDERR_FILENO, F_DUPFD, 100);
  EXPECT_EQ(ErrorOf(Script("test \"$NOTIFY_SOCKET$WATCHDOG_USEC$BMC_USER\" = admin")), "");
  EXPECT_EQ(ErrorOf(Script(absl::StrCat("test ! -L /proc/$$/fd/", descriptor))), "");
  close(descriptor);
  for (const char* name : {"NOTIFY_SOCKET", "WATCHDOG_USEC", "BMC_USER"}) unsetenv(name);
}
// NOLINTEND(concurrency-mt-unsafe)

// The command and its child hold a FIFO open for as long as they live.
TEST(FenceCommandTest, EndsWithItsChildrenWhenTheReplicaIsKilled) {
  const std::string fifo = testing::TempDir() + "/fence fifo";
  const std::string started = testing::TempDir() + "/fence started";
  ASSERT_EQ(mkfifo(fifo.c_str(), 0600), 0);
  pollfd reader = {.fd = open(fifo.c_str(), O_RDONLY | O_NONBLOCK), .events = POLLIN, .revents = 0};
  const NodeCommand command =
      Script(absl::StrCat("exec 3>'", fifo, "'; sleep 100 & touch '", started, "'; wait"));
  const auto die_once_started = [&] {
    return std::filesystem::exists(started) && raise(SIGKILL) == 0;
  };
  const pid_t replica = fork();
  if (replica == 0) _exit(command.Run("n1", 7, die_once_started).raw_code());
  int status = 0;
  ASSERT_EQ(waitpid(replica, &status, 0), replica);
  ASSERT_TRUE(WIFSIGNALED(status));
  EXPECT_EQ(poll(&reader, 1, 30'000), 1);
  EXPECT_EQ(reader.revents, POLLHUP);
  close(reader.fd);
  std::filesystem::remove(fifo);
  std::filesystem::remove(started);
}

}  // namespace

}  // namespace blixard::rpc
