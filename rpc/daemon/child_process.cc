#include "rpc/daemon/child_process.h"

#include <fcntl.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <chrono>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"

namespace blixard::rpc {
namespace {

constexpr int kCannotRun = 127;
constexpr absl::Duration kPollInterval = absl::Milliseconds(5);

// In the child, between fork and exec: only async-signal-safe calls.
[[noreturn]] void Become(char* const* arguments, int log, pid_t parent) {
  ::prctl(PR_SET_PDEATHSIG, SIGKILL);
  if (::getppid() != parent) ::_exit(kCannotRun);  // it died before the line above
  sigset_t none;
  ::sigemptyset(&none);
  ::sigprocmask(SIG_SETMASK, &none, nullptr);
  ::dup2(log, STDOUT_FILENO);
  ::dup2(log, STDERR_FILENO);
  ::execv(arguments[0], arguments);
  ::_exit(kCannotRun);
}

// SIGSTOP wakes one thread, and the others keep running until that thread gets a CPU. The parent
// is notified once all have stopped. WNOWAIT leaves the status for later waits.
void AwaitStopOrExit(pid_t pid) {
  siginfo_t info;
  while (::waitid(P_PID, pid, &info, WSTOPPED | WEXITED | WNOWAIT) < 0 && errno == EINTR) {
  }
}

}  // namespace

absl::StatusOr<ChildProcess> ChildProcess::Start(const std::vector<std::string>& command,
                                                 const std::string& log_file) {
  const int log = ::open(log_file.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0640);
  if (log < 0) return absl::ErrnoToStatus(errno, absl::StrCat("log file ", log_file));
  std::vector<char*> arguments;
  for (const std::string& word : command) arguments.push_back(const_cast<char*>(word.c_str()));
  arguments.push_back(nullptr);
  const pid_t parent = ::getpid();
  const pid_t pid = ::fork();
  if (pid == 0) Become(arguments.data(), log, parent);
  const int fork_errno = errno;
  ::close(log);
  if (pid < 0) return absl::ErrnoToStatus(fork_errno, absl::StrCat("start ", command[0]));
  return ChildProcess(pid);
}

ChildProcess::ChildProcess(ChildProcess&& other) noexcept
    : pid_(std::exchange(other.pid_, 0)), exit_code_(other.exit_code_) {}

ChildProcess& ChildProcess::operator=(ChildProcess&& other) noexcept {
  std::swap(pid_, other.pid_);
  std::swap(exit_code_, other.exit_code_);
  return *this;
}

ChildProcess::~ChildProcess() {
  if (pid_ == 0 || exit_code_.has_value()) return;
  Signal(SIGKILL);
  Wait(absl::InfiniteDuration());
}

void ChildProcess::Signal(int signal) const {
  if (pid_ == 0 || exit_code_.has_value()) return;
  if (::kill(pid_, signal) == 0 && signal == SIGSTOP) AwaitStopOrExit(pid_);
}

std::optional<int> ChildProcess::Wait(absl::Duration timeout) {
  if (pid_ == 0) return exit_code_;
  const auto begin = std::chrono::steady_clock::now();
  while (!exit_code_.has_value()) {
    int status = 0;
    const pid_t ended = ::waitpid(pid_, &status, WNOHANG);
    if (ended == pid_) {
      exit_code_ = WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
    } else if (absl::FromChrono(std::chrono::steady_clock::now() - begin) >= timeout) {
      return std::nullopt;
    } else {
      absl::SleepFor(kPollInterval);
    }
  }
  return exit_code_;
}

}  // namespace blixard::rpc
