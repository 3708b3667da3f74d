// The stubs for one replica, which follow its channel.
#ifndef BLIXARD_RPC_CLIENT_REPLICA_STUBS_H_
#define BLIXARD_RPC_CLIENT_REPLICA_STUBS_H_

#include <grpcpp/channel.h>

#include <memory>
#include <mutex>
#include <string>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "rpc/net/replica_channel.h"
#include "rpc/net/tls.h"
#include "rpc/proto/cluster.grpc.pb.h"
#include "rpc/proto/membership.grpc.pb.h"
#include "rpc/proto/placement.grpc.pb.h"

namespace blixard::rpc {

// Thread-safe.
class ReplicaStubs {
 public:
  struct Stubs {
    std::shared_ptr<grpc::Channel> channel;
    std::unique_ptr<v1::Placement::Stub> placement = v1::Placement::NewStub(channel);
    std::unique_ptr<v1::Cluster::Stub> cluster = v1::Cluster::NewStub(channel);
    std::unique_ptr<v1::Membership::Stub> membership = v1::Membership::NewStub(channel);
  };

  ReplicaStubs(const std::string& address, const TlsFiles& tls)
      : channel_(address, Proxy::kIfAskedByGrpc, tls) {}

  // As ReplicaChannel::Get. Hold the result until the call has ended.
  absl::StatusOr<std::shared_ptr<const Stubs>> Get(absl::Duration patience) {
    const absl::StatusOr<std::shared_ptr<grpc::Channel>> channel = channel_.Get(patience);
    if (!channel.ok()) return channel.status();
    const std::lock_guard lock(mutex_);
    if (stubs_ == nullptr || stubs_->channel != *channel)
      stubs_ = std::make_shared<const Stubs>(Stubs{.channel = *channel});
    return stubs_;
  }

  bool IsFailing() { return channel_.IsFailing(); }

 private:
  ReplicaChannel channel_;
  std::mutex mutex_;
  std::shared_ptr<const Stubs> stubs_;  // guarded by mutex_
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_CLIENT_REPLICA_STUBS_H_
