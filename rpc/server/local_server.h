// Serves the calls of this process without a socket. They are ordinary Calls, so they pass the same
// admission, audit and memory limits as those of a connection.
#ifndef BLIXARD_RPC_SERVER_LOCAL_SERVER_H_
#define BLIXARD_RPC_SERVER_LOCAL_SERVER_H_

#include <condition_variable>
#include <memory>
#include <mutex>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "rpc/net/local_channel.h"
#include "rpc/server/call.h"
#include "rpc/server/call_rules.h"

namespace blixard::rpc {

// Its thread starts with the first call, and allocates nothing in steady state. Thread-safe.
class LocalServer final : public LocalChannel, private CallThread {
 public:
  // `rules` must stay valid until Stop has returned. Every call comes from `origin`.
  LocalServer(const CallRules& rules, CallOrigin origin);
  ~LocalServer() override;

  bool Start(LocalCall& call) override;
  void Wake() override;

  // Ends the open calls with UNAVAILABLE, and refuses new ones. Never blocks.
  void BeginStop();
  // Also waits until their handlers have finished. Only for the owner.
  void Stop();

 private:
  using Clock = LocalCall::Clock;
  struct Exchange;
  struct Events {
    std::vector<LocalCall*> started;
    std::vector<std::pair<Call*, CallOps>> ops;
    bool is_woken = false;
    bool stops = false;
  };

  void Submit(Call& call, const CallOps& ops) override;
  void CountCalls(int change) override { calls_ += change; }

  void Run();
  void Accept(LocalCall& client);
  void Begin(Exchange& exchange);
  void Flush(Exchange& exchange);
  void Sweep();
  void End(Exchange& exchange, const grpc::Status& status);

  const CallRules& rules_;
  const std::shared_ptr<const CallOrigin> origin_;

  std::mutex mutex_;
  std::condition_variable changed_;
  Events incoming_;     // guarded by mutex_
  std::thread thread_;  // started under mutex_

  // Used only by the thread.
  const std::shared_ptr<MemoryAccount> account_;
  Events current_;
  std::vector<std::unique_ptr<Exchange>> exchanges_;
  std::vector<Exchange*> unused_;
  std::vector<Exchange*> to_flush_;
  Clock::time_point next_sweep_ = Clock::time_point::max();
  int calls_ = 0;  // also those whose handler outlasts its exchange
  RequestHead head_;
  std::string buffer_;
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_SERVER_LOCAL_SERVER_H_
