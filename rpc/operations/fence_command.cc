#include "rpc/operations/fence_command.h"

#include <fcntl.h>
#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <csignal>
#include <cstddef>
#include <filesystem>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "rpc/status/valid_text.h"

namespace blixard::rpc {
namespace {

constexpr size_t kMaxOutputBytes = 512;
constexpr absl::Duration kExitPollInterval = absl::Milliseconds(10);

// Unlike fork, posix_spawn does not copy the replica's page tables, which would pause it.
absl::StatusOr<pid_t> Spawn(std::array<std::string, 3> words, int output) {
  posix_spawn_file_actions_t files;
  posix_spawn_file_actions_init(&files);
  posix_spawn_file_actions_adddup2(&files, output, STDOUT_FILENO);
  posix_spawn_file_actions_adddup2(&files, output, STDERR_FILENO);
  posix_spawn_file_actions_addopen(&files, STDIN_FILENO, "/dev/null", O_RDONLY, 0);
  posix_spawnattr_t attributes;
  posix_spawnattr_init(&attributes);
  sigset_t signals;
  sigemptyset(&signals);
  posix_spawnattr_setsigmask(&attributes, &signals);
  sigfillset(&signals);
  posix_spawnattr_setsigdefault(&attributes, &signals);
  posix_spawnattr_setflags(&attributes,
                           POSIX_SPAWN_SETPGROUP | POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF);
  const std::array<char*, 4> arguments = {words[0].data(), words[1].data(), words[2].data()};
  pid_t pid = 0;
  const int error = posix_spawn(&pid, arguments[0], &files, &attributes, arguments.data(), environ);
  posix_spawnattr_destroy(&attributes);
  posix_spawn_file_actions_destroy(&files);
  if (error != 0) return absl::ErrnoToStatus(error, absl::StrCat("cannot run ", words[0]));
  return pid;
}

// Leaves the child a zombie, so that the ID of its process group cannot be reused yet.
bool HasExited(pid_t pid) {
  siginfo_t info = {};
  return waitid(P_PID, static_cast<id_t>(pid), &info, WEXITED | WNOHANG | WNOWAIT) != 0 ||
         info.si_pid != 0;
}

void ReadOutput(int pipe, std::string& output) {
  std::array<char, 65'536> buffer;
  const ssize_t size = read(pipe, buffer.data(), buffer.size());
  if (size <= 0) return;
  output.append(buffer.data(),
                std::min(static_cast<size_t>(size), kMaxOutputBytes - output.size()));
}

absl::Status Await(pid_t pid, int pipe, absl::Duration timeout,
                   absl::FunctionRef<bool()> is_cancelled) {
  const auto start = std::chrono::steady_clock::now();
  std::string output;
  std::string failure;
  while (failure.empty() && !HasExited(pid)) {
    ReadOutput(pipe, output);
    absl::SleepFor(kExitPollInterval);
    if (is_cancelled()) failure = "was cancelled";
    if (absl::FromChrono(std::chrono::steady_clock::now() - start) > timeout) {
      failure = absl::StrCat("timed out after ", absl::FormatDuration(timeout));
    }
  }
  kill(-pid, SIGKILL);
  int status = 0;
  while (waitpid(pid, &status, 0) < 0) {
    if (errno != EINTR) return absl::ErrnoToStatus(errno, "cannot get the command's exit code");
  }
  if (failure.empty() && status == 0) return absl::OkStatus();
  if (failure.empty()) {
    failure = WIFEXITED(status) ? absl::StrCat("exited with code ", WEXITSTATUS(status))
                                : absl::StrCat("was killed by signal ", WTERMSIG(status));
  }
  ReadOutput(pipe, output);
  return absl::AbortedError(
      absl::StrCat("the command ", failure, output.empty() ? "" : ": ", EscapeText(output)));
}

}  // namespace

absl::Status FenceCommand::Validate() const {
  if (program.empty()) return absl::OkStatus();
  std::error_code ignored;
  if (program.front() != '/' || !std::filesystem::is_regular_file(program, ignored) ||
      access(program.c_str(), X_OK) != 0) {
    return absl::InvalidArgumentError(
        absl::StrCat("--fence-command \"", program,
                     "\" is not the absolute path of an executable file; it takes no arguments"));
  }
  return absl::OkStatus();
}

absl::Status FenceCommand::Run(const std::string& node, uint64_t incarnation,
                               absl::FunctionRef<bool()> is_cancelled) const {
  // A node named "--help" would make many programs exit with 0.
  if (node.starts_with('-')) {
    return absl::InvalidArgumentError("the command would take the node's name for an option");
  }
  std::array<int, 2> pipe = {};
  if (pipe2(pipe.data(), O_CLOEXEC) != 0) return absl::ErrnoToStatus(errno, "cannot create a pipe");
  fcntl(pipe[0], F_SETFL, O_NONBLOCK);
  const absl::StatusOr<pid_t> pid = Spawn({program, node, absl::StrCat(incarnation)}, pipe[1]);
  close(pipe[1]);
  absl::Status status = pid.ok() ? Await(*pid, pipe[0], timeout, is_cancelled) : pid.status();
  close(pipe[0]);
  return status;
}

}  // namespace blixard::rpc
