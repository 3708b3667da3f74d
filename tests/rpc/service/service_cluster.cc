#include "tests/rpc/service/service_cluster.h"

#include <google/protobuf/util/json_util.h>

#include <filesystem>
#include <fstream>
#include <set>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "rpc/net/channel.h"
#include "rpc/proto/cluster.grpc.pb.h"
#include "rpc/proto/membership.grpc.pb.h"

namespace blixard::rpc {

bool Eventually(const std::function<bool()>& condition) {
  const absl::Time deadline = absl::Now() + absl::Minutes(1);
  while (!condition()) {
    if (absl::Now() > deadline) return false;
    absl::SleepFor(absl::Milliseconds(50));
  }
  return true;
}

v1::CreateVmRequest VmNamed(const std::string& name, const std::string& tenant) {
  v1::CreateVmRequest request;
  request.set_name(name);
  request.set_tenant(tenant);
  request.mutable_resources()->set_vcpu_milli(1);
  request.mutable_resources()->set_memory_mib(1);
  return request;
}

v1::PlaceVmsRequest BatchNamed(const std::string& name, const std::string& tenant) {
  v1::PlaceVmsRequest batch;
  batch.set_tenant(tenant);
  batch.add_vms()->set_name(name);
  *batch.mutable_like()->mutable_resources() = VmNamed(name).resources();
  return batch;
}

void ServiceCluster::Secure() {
  options_.audit_log = directory_.path() + "/audit";
  options_.tls = {.mode = TlsMode::kOnly,
                  .files = replicas_.Issue("replica", "IP:127.0.0.1"),
                  .peer_authority = replicas_.path(),
                  .tokens = directory_.path() + "/tokens"};
  options_.tls.files.authority = directory_.path() + "/all.pem";
  std::ofstream(options_.tls.files.authority)
      << std::ifstream(replicas_.path()).rdbuf() << std::ifstream(clients_.path()).rdbuf();
  std::ofstream(WithToken().token) << "ann";
  SetTokenRole("operator");
  admin_ = WithCertificate("admin", "operator");
}

void ServiceCluster::SetTokenRole(const std::string& role) const {
  constexpr char kSha256[] = "49915e0d7d4b402e3017d010bc1c0e83cac6c797d6c16e66340fe3268693a6a1";
  const std::string next = options_.tls.tokens + ".next";
  std::ofstream(next) << (role.empty() ? "\n" : absl::StrCat(kSha256, " ", role, " ann\n"));
  std::filesystem::rename(next, options_.tls.tokens);
}

TlsFiles ServiceCluster::WithToken() const {
  return {.authority = replicas_.path(), .token = directory_.path() + "/token"};
}

TlsFiles ServiceCluster::WithCertificate(const std::string& name, const std::string& role,
                                         long seconds) const {
  TlsFiles files = clients_.Issue(name, "URI:blixard:" + role, seconds);
  files.authority = replicas_.path();
  return files;
}

void ServiceCluster::Start() {
  options_.reuse_port = true;
  options_.election_ticks = 30;  // the leader stays on a busy machine
  for (size_t i = 0; i < 3; ++i) options_.peers[raft::ReplicaId{i + 1}] = ports_[i].address();
  for (size_t i = 0; i < 3; ++i) {
    options_.id = raft::ReplicaId{i + 1};
    options_.listen = ports_[i].address();
    options_.data_directory = absl::StrCat(directory_.path(), "/", i);
    servers_[i] = ReplicaServer::Start(options_, nullptr).value();
  }
  ASSERT_TRUE(Eventually([this] { return AgreeOnLeader(); }));
  v1::RegisterNodeRequest node;
  node.set_name("n1");
  node.mutable_capacity()->set_vcpu_milli(100'000);
  node.mutable_capacity()->set_memory_mib(100'000);
  grpc::ClientContext context;
  v1::RegisterNodeResponse response;
  ASSERT_EQ(Stub(leader_, admin_)->RegisterNode(&context, node, &response).error_message(), "");
}

bool ServiceCluster::AgreeOnLeader() {
  std::set<uint64_t> leaders;
  for (size_t i = 0; i < 3; ++i) {
    grpc::ClientContext context;
    v1::ReplicaStatus status;
    if (!v1::Cluster::NewStub(Channel(i, admin_))->GetStatus(&context, {}, &status).ok())
      return false;
    if (status.leader_id() == 0 || status.state_machine_level() == 0) return false;
    leaders.insert(status.leader_id());
  }
  leader_ = *leaders.begin() - 1;
  return leaders.size() == 1;
}

// Sends the request to a follower, which forwards it.
void ServiceCluster::TransferLeadership(size_t to) {
  v1::TransferLeadershipRequest request;
  request.set_replica_id(to + 1);
  ASSERT_TRUE(Eventually([&] {
    if (AgreeOnLeader() && leader_ == to) return true;
    grpc::ClientContext context;
    v1::TransferLeadershipResponse response;
    (void)v1::Membership::NewStub(Channel(to, admin_))
        ->TransferLeadership(&context, request, &response);
    return false;
  }));
}

std::shared_ptr<grpc::Channel> ServiceCluster::Channel(size_t replica, const TlsFiles& tls) const {
  return MakeChannel(ports_[replica].address(), Proxy::kNever, tls);
}

std::unique_ptr<v1::Placement::Stub> ServiceCluster::Stub(size_t replica,
                                                          const TlsFiles& tls) const {
  return v1::Placement::NewStub(Channel(replica, tls));
}

grpc::Status ServiceCluster::Create(size_t replica, const v1::CreateVmRequest& request,
                                    const TlsFiles& tls) const {
  grpc::ClientContext context;
  v1::CreateVmResponse response;
  grpc::Status status = Stub(replica, tls)->CreateVm(&context, request, &response);
  EXPECT_EQ(response.has_placement(), status.ok());
  return status;
}

std::vector<v1::AuditRecord> ServiceCluster::StopAndReadAudit(const std::string& method) {
  servers_ = {};
  google::protobuf::util::JsonParseOptions options;
  options.ignore_unknown_fields = true;  // the request and the response
  std::vector<v1::AuditRecord> records;
  std::ifstream log(options_.audit_log);
  for (std::string line; std::getline(log, line);) {
    v1::AuditRecord record;
    EXPECT_TRUE(google::protobuf::util::JsonStringToMessage(line, &record, options).ok()) << line;
    if (record.method() == method) records.push_back(record);
  }
  return records;
}

}  // namespace blixard::rpc
