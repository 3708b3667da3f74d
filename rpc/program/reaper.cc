#include "rpc/program/reaper.h"

#include <sched.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <sys/wait.h>

#include <array>
#include <csignal>
#include <cstddef>
#include <cstdint>
#include <system_error>

// glibc's other name for clone. Sanitizers intercept clone, and take it for a fork.
extern "C" int __clone(int (*main)(void*), void* stack, int flags, void* argument, ...);

namespace blixard::rpc {
namespace {

constexpr size_t kHelperStackBytes = size_t{64} << 10;

void AwaitPost(sem_t& semaphore) {
  while (sem_wait(&semaphore) != 0) {  // interrupted
  }
}

// Runs `main` in a helper process and waits for it. The helper borrows the stack and the
// thread-local storage of this thread, which may therefore make only a raw system call meanwhile.
// CLONE_VFORK would ensure that too, but its wait counts toward the host's load average.
__attribute__((noinline, no_sanitize("address", "thread"))) bool RunInHelper(int (*main)(void*),
                                                                             void* argument) {
  alignas(16) std::array<char, kHelperStackBytes> stack;
  const pid_t helper =
      __clone(main, stack.data() + stack.size(), CLONE_VM | CLONE_FS | CLONE_FILES, argument);
  if (helper < 0) return false;
  while (syscall(SYS_wait4, helper, nullptr, __WALL, nullptr) < 0 && errno == EINTR) {
  }
  return true;
}

}  // namespace

Reaper::Reaper() {
  sem_init(&started_, 0, 0);
  sem_init(&may_reap_, 0, 0);
}

Reaper::~Reaper() {
  Reap();
  sem_destroy(&started_);
  sem_destroy(&may_reap_);
}

pid_t Reaper::Start(SpawnFunction spawn) {
  spawn_ = &spawn;
  try {
    thread_ = std::thread([this] { RunThread(); });
    AwaitPost(started_);
  } catch (const std::system_error& error) {
    child_ = -error.code().value();
  }
  spawn_ = nullptr;
  return child_;
}

std::optional<int> Reaper::Reap() {
  sem_post(&may_reap_);
  if (thread_.joinable()) thread_.join();
  return status_;
}

void Reaper::RunThread() {
  sigset_t signals;  // the helper inherits the mask, so that it runs no handler of this process
  sigfillset(&signals);
  pthread_sigmask(SIG_SETMASK, &signals, nullptr);
  // An emulator or a sandbox may refuse the helper. Most processes can do without it.
  if (!RunInHelper(RunHelper, this)) Supervise();
  has_exited_.store(true);  // also if the helper was killed
  sem_post(&started_);
}

int Reaper::RunHelper(void* reaper) {
  Reaper& self = *static_cast<Reaper*>(reaper);
  // It must not keep the sockets and file locks of a dead owner open.
  prctl(PR_SET_PDEATHSIG, SIGKILL);
  if (getppid() != self.owner_) return 0;
  prctl(PR_SET_NAME, "blixard-reaper");
  // Not sigaction, whose interceptors record the handlers in the shared memory.
  constexpr std::array<uint64_t, 4> kDefaultAction = {};
  syscall(SYS_rt_sigaction, SIGCHLD, kDefaultAction.data(), nullptr, sizeof(uint64_t));
  self.Supervise();
  return 0;
}

// Signals are blocked, so no wait is interrupted.
void Reaper::Supervise() {
  child_ = (*spawn_)();
  sem_post(&started_);
  if (child_ < 0) return;
  siginfo_t info = {};
  waitid(P_PID, static_cast<id_t>(child_), &info, WEXITED | WNOWAIT);
  has_exited_.store(true);
  AwaitPost(may_reap_);
  if (int status = 0; waitpid(child_, &status, 0) == child_) status_ = status;
}

}  // namespace blixard::rpc
