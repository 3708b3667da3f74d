// Runs the embedder's callbacks for leadership and committed changes, apart from the replica's
// threads.
#ifndef BLIXARD_RPC_DAEMON_CALLBACK_THREAD_H_
#define BLIXARD_RPC_DAEMON_CALLBACK_THREAD_H_

#include <chrono>
#include <condition_variable>
#include <mutex>
#include <thread>
#include <vector>

#include "raft/runtime/leadership_listener.h"
#include "rpc/daemon/service_options.h"
#include "rpc/service/change_messages.h"
#include "scheduler/replicated/machine/placement_state_machine.h"

namespace blixard::rpc {

// Queues leadership events from its construction on. Thread-safe.
class CallbackThread final : public raft::LeadershipListener, private scheduler::AppliedListener {
 public:
  explicit CallbackThread(const EmbeddedServiceOptions& options)
      : self_(options.id), on_leadership_(options.on_leadership), on_changes_(options.on_changes) {}

  // Starts the thread, if there is a callback. Both arguments must stay valid until Stop returns.
  void Start(EmbeddedService& service, const scheduler::PlacementStateMachine& state);

  // Call it after the replica has stopped. Reports the remaining leadership events, but no changes.
  void Stop();

  void OnLeadershipChange(const raft::LeadershipEvent& event) override;

 private:
  void OnApplied() override;
  void Run(EmbeddedService& service);
  void ReportChanges(EmbeddedService& service);

  const raft::ReplicaId self_;
  const decltype(EmbeddedServiceOptions::on_leadership) on_leadership_;
  const decltype(EmbeddedServiceOptions::on_changes) on_changes_;
  const scheduler::PlacementStateMachine* state_ = nullptr;

  // Used only by the thread.
  raft::LogIndex reported_;
  std::chrono::steady_clock::time_point next_progress_at_;
  bool is_progress_deferred_ = false;
  v1::WatchResponse batch_;
  SpareChangeParts spares_;

  std::mutex mutex_;
  std::condition_variable changed_;
  // Guarded by mutex_.
  std::vector<Leadership> events_;
  Leadership latest_;
  bool has_changes_ = false;
  bool stops_ = false;

  std::thread thread_;
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_DAEMON_CALLBACK_THREAD_H_
