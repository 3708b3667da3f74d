// A thread that serves many connections.
#ifndef BLIXARD_RPC_SERVER_SERVER_THREAD_H_
#define BLIXARD_RPC_SERVER_SERVER_THREAD_H_

#include <atomic>
#include <chrono>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <thread>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/status/statusor.h"
#include "rpc/net/socket_poller.h"
#include "rpc/server/call.h"
#include "rpc/server/connection.h"
#include "rpc/server/memory_budget.h"
#include "rpc/server/new_connection.h"

namespace blixard::rpc {

class ServerThread final : public CallThread {
 public:
  // Starts a client thread, which passes the connections of peers to `peer_thread`; with null, the
  // peer thread itself. Both arguments outlive it. kResourceExhausted without the descriptors that
  // it needs.
  static absl::StatusOr<std::unique_ptr<ServerThread>> Start(const CallRules& rules,
                                                             ServerThread* peer_thread);
  ~ServerThread() override;  // begins to stop, and waits for all calls

  // From now on it serves this connection. Only for a client thread. Thread-safe.
  void Take(NewConnection accepted);

  void Submit(Call& call, const CallOps& ops) override;
  void CountCalls(int change) override { calls_ += change; }

  void Drain();  // see GrpcServer::Drain. Thread-safe

  // Takes no call any more, gives those under way `grace` to end and cancels the others. Again:
  // does nothing.
  void BeginStop(std::chrono::milliseconds grace);

 private:
  using Clock = std::chrono::steady_clock;
  struct Asked {
    Call* call;
    CallOps ops;
  };

  ServerThread(const CallRules& rules, ServerThread* peer_thread,
               std::unique_ptr<SocketPoller> poller);

  void Post(std::function<void()> task);
  void Adopt(std::unique_ptr<Connection> connection);  // thread-safe
  void Register(std::unique_ptr<Connection> connection);
  void Run();
  void ParseQueued();
  bool CarryOut();  // what was posted and asked; whether there was any
  void FlushAll();
  void RunTimers(Clock::time_point now);
  std::chrono::milliseconds PollTimeout(Clock::time_point now) const;
  bool HasStopped(Clock::time_point now);

  const CallRules& rules_;
  ServerThread* const peer_thread_;
  const std::unique_ptr<SocketPoller> poller_;

  std::atomic<int> waking_{0};  // threads in Submit that still need poller_
  std::mutex mutex_;
  std::vector<Asked> asked_;                  // guarded by mutex_
  std::vector<std::function<void()>> tasks_;  // guarded by mutex_

  // Of the thread.
  std::vector<Connection*> active_;
  absl::flat_hash_map<Connection*, std::unique_ptr<Connection>> connections_;
  std::vector<Asked> carried_;
  std::deque<Call*> parse_queue_;  // calls with an expensive request
  bool has_own_asks_ = false;      // which wake nobody
  int calls_ = 0;
  HeapTrimmer trimmer_;
  Clock::time_point tick_at_{};
  Clock::time_point timers_ran_at_{};
  Clock::time_point next_timer_{};              // the next tick, or the earliest deadline of a call
  std::optional<Clock::time_point> cancel_at_;  // it stops

  std::thread thread_;
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_SERVER_SERVER_THREAD_H_
