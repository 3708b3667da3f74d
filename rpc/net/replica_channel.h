// The channel to one replica, whose name the system's resolver looks up.
//
// gRPC's own resolver, c-ares, waits for the name server even if /etc/hosts has the name. It can be
// replaced only for a whole process, which a library must not do.
#ifndef BLIXARD_RPC_NET_REPLICA_CHANNEL_H_
#define BLIXARD_RPC_NET_REPLICA_CHANNEL_H_

#include <chrono>
#include <future>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "rpc/net/channel.h"
#include "rpc/net/socket_address.h"
#include "rpc/net/tls.h"

namespace blixard::rpc {

// Thread-safe. Each lookup has a thread of its own, for which the destructor does not wait.
class ReplicaChannel {
 public:
  // As for MakeChannel. Neither looks up nor connects yet.
  ReplicaChannel(std::string address, Proxy proxy, TlsFiles tls);

  const std::string& address() const { return address_; }

  // Call it for every attempt. While the channel is not connected, the name is looked up again in
  // the background, and a new channel follows it to other addresses.
  //
  // Blocks only while no address is known, until the lookup is `patience` old. Errors: kUnavailable
  // if there is still none.
  absl::StatusOr<std::shared_ptr<grpc::Channel>> Get(absl::Duration patience);

  // Whether the latest attempt to resolve or connect has failed.
  bool IsFailing();

  // Makes the next Get return a new channel.
  void Reconnect();

 private:
  using Clock = std::chrono::steady_clock;
  using Addresses = absl::StatusOr<std::vector<SocketAddress>>;

  // These need mutex_.
  void BeginLookupIfDue();
  void TakeAnswer();

  const std::string address_;
  const Proxy proxy_;
  const TlsFiles tls_;
  const bool needs_lookup_;

  std::mutex mutex_;
  // Guarded by mutex_.
  std::shared_future<Addresses> lookup_;  // valid until its answer is taken
  Clock::time_point lookup_began_at_ = Clock::time_point::min();
  absl::Status lookup_error_;
  std::vector<SocketAddress> resolved_;  // the latest success
  bool is_stale_ = true;
  std::shared_ptr<grpc::Channel> channel_;
  // gRPC joins its callback threads when the last channel that has used them is destroyed, which
  // must not happen in a callback.
  std::shared_ptr<grpc::Channel> replaced_;
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_NET_REPLICA_CHANNEL_H_
