// Calls the Nodes service through the public client library.
#ifndef BLIXARD_AGENT_GRPC_CONTROL_PLANE_H_
#define BLIXARD_AGENT_GRPC_CONTROL_PLANE_H_

#include <cstdint>
#include <memory>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "agent/reconcile/control_plane.h"
#include "rpc/client/operations_client.h"
#include "rpc/client/placement_client.h"

namespace blixard::agent {

struct NodeIdentity {
  std::string name{};
  std::string migration_address{};
  bool knows_templates = true;  // otherwise it accepts any, and runs no programs
  std::string host_id{};
  std::vector<uint64_t> hardware_ids{};
};

// The `position` of the latest listing, which outlasts its session. Thread-safe.
class LastPosition {
 public:
  std::string Get() const {
    const std::lock_guard lock(mutex_);
    return position_;
  }
  void Set(const std::string& position) {
    const std::lock_guard lock(mutex_);
    position_ = position;
  }

 private:
  mutable std::mutex mutex_;
  std::string position_;
};

class GrpcControlPlane final : public ControlPlane {
 public:
  // `client` must outlive this object, and this object its sessions.
  GrpcControlPlane(rpc::PlacementClient& client, NodeIdentity node)
      : client_(client), calls_(client), node_(std::move(node)) {}

  absl::Status Register(const Host& host) override;
  absl::StatusOr<std::unique_ptr<Session>> Join(const HostStatus& host) override;

  // Ends current and future calls of Register and Join.
  void Cancel() { calls_.Cancel(); }

 private:
  absl::Status RegisterLostNode();

  rpc::PlacementClient& client_;
  rpc::OperationsClient calls_;
  const NodeIdentity node_;
  bool was_refused_ = false;     // a join, since the last registration
  v1::JoinNodeResponse joined_;  // the last success
  LastPosition position_;
  std::mutex registration_mutex_;
  v1::RegisterHostRequest registration_;  // the last one
};

}  // namespace blixard::agent

#endif  // BLIXARD_AGENT_GRPC_CONTROL_PLANE_H_
