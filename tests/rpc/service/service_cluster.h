// Three replicas in this process, wired as blixardd wires them, and plain generated stubs.
#ifndef BLIXARD_TESTS_RPC_SERVICE_SERVICE_CLUSTER_H_
#define BLIXARD_TESTS_RPC_SERVICE_SERVICE_CLUSTER_H_

#include <grpcpp/grpcpp.h>
#include <gtest/gtest.h>

#include <array>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "rpc/daemon/replica_server.h"
#include "rpc/daemon/reserved_port.h"
#include "rpc/net/tls.h"
#include "rpc/proto/output.pb.h"
#include "rpc/proto/placement.grpc.pb.h"
#include "tests/raft/storage/volatile_directory.h"
#include "tests/rpc/net/test_authority.h"

namespace blixard::rpc {

// Polls `condition` for up to a minute.
bool Eventually(const std::function<bool()>& condition);

// Neither has a request ID.
v1::CreateVmRequest VmNamed(const std::string& name, const std::string& tenant = "");
v1::PlaceVmsRequest BatchNamed(const std::string& name, const std::string& tenant = "");

class ServiceCluster : public ::testing::Test {
 protected:
  // Call before Start. Enables mutual TLS, the token "ann" (an operator) and the audit log.
  void Secure();
  // Elects a leader, reaches feature level 1 and registers a node.
  void Start();
  void TransferLeadership(size_t to);

  void SetTokenRole(const std::string& role) const;  // empty: removes the token
  TlsFiles WithToken() const;
  TlsFiles WithCertificate(const std::string& name, const std::string& role,
                           long seconds = 86'400) const;
  const TestAuthority& client_authority() const { return clients_; }

  std::shared_ptr<grpc::Channel> Channel(size_t replica, const TlsFiles& tls = {}) const;
  std::unique_ptr<v1::Placement::Stub> Stub(size_t replica, const TlsFiles& tls = {}) const;
  grpc::Status Create(size_t replica, const v1::CreateVmRequest& request,
                      const TlsFiles& tls = {}) const;
  size_t follower() const { return (leader_ + 1) % 3; }

  // Stops the replicas, and returns their audit records for `method`.
  std::vector<v1::AuditRecord> StopAndReadAudit(const std::string& method);

  const VolatileDirectory directory_;
  const std::array<ReservedPort, 3> ports_ = {
      ReservedPort::Take().value(), ReservedPort::Take().value(), ReservedPort::Take().value()};
  EmbeddedServiceOptions options_ = {.hand_over_ms = 0};  // shared by all replicas
  std::array<std::unique_ptr<ReplicaServer>, 3> servers_;
  size_t leader_ = 0;

 private:
  bool AgreeOnLeader();

  const TestAuthority replicas_{directory_.path(), "replicas"};
  const TestAuthority clients_{directory_.path(), "clients"};
  TlsFiles admin_;
};

}  // namespace blixard::rpc

#endif  // BLIXARD_TESTS_RPC_SERVICE_SERVICE_CLUSTER_H_
