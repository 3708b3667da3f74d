// Keeps the streams that carry batches of forwarded calls to the current leader.
#ifndef BLIXARD_RPC_SERVICE_FORWARD_BATCHER_H_
#define BLIXARD_RPC_SERVICE_FORWARD_BATCHER_H_

#include <google/protobuf/message.h>

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <thread>
#include <vector>

#include "raft/core/types.h"
#include "rpc/net/name_lookup.h"
#include "rpc/net/socket_poller.h"
#include "rpc/net/tls.h"
#include "rpc/service/forward_stream.h"

namespace blixard::rpc {

// There is one stream for clients with TLS and one for those without, each opened on demand. The
// thread that forwards a call writes it, and the batcher's own thread reads the results. No method
// waits for the network. Thread-safe.
class ForwardBatcher {
 public:
  // The arguments are those of ForwarderOptions.
  ForwardBatcher(raft::ClusterId cluster, TlsFiles tls, std::function<raft::ReplicaId()> leader);
  ~ForwardBatcher();

  // Returns false if nothing was sent: see ForwardStream::TryAdd. Does not allocate in steady
  // state.
  bool TryForward(ServerCall& call, const google::protobuf::Message& request,
                  google::protobuf::Message& response);
  // Starts to open a stream for later calls of clients like this one, unless there is one.
  void Connect(const v1::NotLeader& leader, const CallOrigin& client);
  void RetireSecuredStream();

  // See Forwarder.
  void Gather();
  void Flush();

  uint64_t calls() const { return calls_; }
  uint64_t batches() const { return batches_; }

 private:
  using Clock = ForwardStream::Clock;
  using Streams = std::vector<std::shared_ptr<ForwardStream>>;
  struct Lane {
    std::shared_ptr<ForwardStream> stream;
    Clock::time_point replace_after;
  };

  Lane& LaneOf(const CallOrigin& client) { return client.is_secured ? secured_ : plaintext_; }
  bool TakeNewStreams(Streams& streams);  // false: it stops
  void Run();

  const raft::ClusterId cluster_;
  const TlsFiles tls_;
  const std::function<raft::ReplicaId()> leader_;
  std::unique_ptr<SocketPoller> poller_;  // null if there were no descriptors for it
  NameLookup lookup_{FindByResolver};
  std::atomic<uint64_t> calls_{0};
  std::atomic<uint64_t> batches_{0};

  std::mutex mutex_;
  // Guarded by mutex_.
  Lane plaintext_;
  Lane secured_;
  Streams new_streams_;  // for the thread
  bool is_stopping_ = false;

  std::thread thread_;
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_SERVICE_FORWARD_BATCHER_H_
