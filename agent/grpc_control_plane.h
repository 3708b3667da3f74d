// Calls the Nodes service through the public client library.
#ifndef BLIXARD_AGENT_GRPC_CONTROL_PLANE_H_
#define BLIXARD_AGENT_GRPC_CONTROL_PLANE_H_

#include <memory>
#include <string>
#include <utility>

#include "agent/reconcile/control_plane.h"
#include "rpc/client/placement_client.h"

namespace blixard::agent {

struct NodeIdentity {
  std::string name{};
  std::string migration_address{};
};

class GrpcControlPlane final : public ControlPlane {
 public:
  // `client` must outlive this object and its sessions.
  GrpcControlPlane(rpc::PlacementClient& client, NodeIdentity node)
      : client_(client), node_(std::move(node)) {}

  absl::Status Register(const Host& host) override;
  absl::StatusOr<std::unique_ptr<Session>> Join(const HostStatus& host) override;

  absl::StatusOr<std::string> FetchUserData(VmId vm);

 private:
  rpc::PlacementClient& client_;
  const NodeIdentity node_;
};

}  // namespace blixard::agent

#endif  // BLIXARD_AGENT_GRPC_CONTROL_PLANE_H_
