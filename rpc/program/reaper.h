// Gets a program's exit status, whatever the embedding process does with its children.
//
// A process that ignores SIGCHLD or calls waitpid(-1) loses the status of every child that has
// called exec. So the program's parent is a helper process that never does. The helper has its own
// signal dispositions and no exit signal, which hides it from both. It shares this process's memory
// and descriptors, so unlike fork it copies nothing. A shell in its place could neither give the
// program a process group nor tell a signal from an exit code.
#ifndef BLIXARD_RPC_PROGRAM_REAPER_H_
#define BLIXARD_RPC_PROGRAM_REAPER_H_

#include <semaphore.h>
#include <sys/types.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>
#include <optional>
#include <thread>

#include "absl/functional/function_ref.h"

namespace blixard::rpc {

// Starts a child, and returns its ID or a negated errno. Must neither allocate nor lock.
using SpawnFunction = absl::FunctionRef<pid_t()>;

// For one child. Not thread-safe.
class Reaper {
 public:
  Reaper();
  ~Reaper();  // waits for the child

  // Calls `spawn` in the helper, and returns its result.
  pid_t Start(SpawnFunction spawn);

  // The child stays a zombie until Reap, so that the ID of its process group cannot be reused.
  bool has_exited() const { return has_exited_.load(); }

  // Waits for the child, and returns its status as waitpid does. Nullopt: the helper was killed.
  std::optional<int> Reap();

 private:
  static int RunHelper(void* reaper);
  void RunThread();
  void Supervise();

  const pid_t owner_ = getpid();
  const SpawnFunction* spawn_ = nullptr;  // during Start
  // Semaphores, because a killed helper must leave no lock behind.
  sem_t started_;
  sem_t may_reap_;
  pid_t child_ = -ECHILD;
  std::atomic<bool> has_exited_{false};
  std::optional<int> status_;
  std::thread thread_;
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_PROGRAM_REAPER_H_
