#include <grpcpp/grpcpp.h>

#include <csignal>
#include <filesystem>
#include <memory>
#include <optional>
#include <random>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "bench/service/create_vm.h"
#include "bench/service/subjects.h"
#include "rpc/client/placement_client.h"
#include "rpc/daemon/child_process.h"
#include "rpc/daemon/dev_cluster.h"
#include "rpc/daemon/reserved_port.h"
#include "rpc/proto/cluster.grpc.pb.h"

namespace blixard::bench {
namespace {

absl::Status RestartWith(rpc::DevCluster& cluster, const std::vector<std::string>& flags) {
  for (const rpc::DevCluster::Member& member : cluster.members()) {
    cluster.Signal(member.id, SIGKILL);
    cluster.Wait(member.id, absl::InfiniteDuration());
    if (absl::Status started = cluster.Restart(member.id, flags); !started.ok()) return started;
  }
  return absl::OkStatus();
}

absl::Status RegisterNodes(const std::vector<std::string>& endpoints, const rpc::TlsFiles& tls) {
  constexpr int kNodes = 1000;
  const auto client = rpc::PlacementClient::Create({.endpoints = endpoints, .tls = tls});
  if (!client.ok()) return client.status();
  for (int i = 0; i < kNodes; ++i) {
    v1::RegisterNodeRequest node;
    node.set_name(absl::StrCat("node-", i));
    node.mutable_capacity()->set_vcpu_milli(1'000'000'000);
    node.mutable_capacity()->set_memory_mib(1'000'000'000);
    if (const auto answer = (*client)->RegisterNode(node); !answer.ok()) return answer.status();
  }
  return absl::OkStatus();
}

// Nothing: none leads now.
std::optional<rpc::DevCluster::Member> FindLeader(const rpc::DevCluster& cluster,
                                                  const rpc::TlsFiles& tls) {
  for (const rpc::DevCluster::Member& member : cluster.members()) {
    const auto stub =
        v1::Cluster::NewStub(grpc::CreateChannel(member.address, rpc::ChannelCredentials(tls)));
    grpc::ClientContext context;
    v1::ReplicaStatus status;
    if (stub->GetStatus(&context, {}, &status).ok() && status.role() == v1::ROLE_LEADER) {
      return member;
    }
  }
  return std::nullopt;
}

class Blixard : public Subject {
 public:
  Blixard(std::unique_ptr<rpc::DevCluster> cluster, const rpc::DevCluster::Member& entry,
          Entry role, const rpc::TlsFiles& tls)
      : cluster_(std::move(cluster)),
        metrics_(entry.http),
        role_(role),
        tls_(tls),
        vms_(entry.address, tls) {}
  UnaryLoad& load() override { return load_; }
  UnaryLoad* reads() override { return &reads_; }

  absl::Status CheckRole() const override {
    const auto leader = FindLeader(*cluster_, tls_);
    if (leader && (leader->http == metrics_) == (role_ == Entry::kLeader)) return absl::OkStatus();
    return absl::AbortedError("blixardd: the leader has changed during the measurement");
  }

  std::vector<pid_t> processes() const override {
    std::vector<pid_t> pids;
    for (const auto& member : cluster_->members()) pids.push_back(member.pid);
    return pids;
  }

  std::vector<std::string> metrics() const override {
    std::vector<std::string> addresses = {metrics_};
    for (const auto& member : cluster_->members()) {
      if (member.http != metrics_) addresses.push_back(member.http);
    }
    return addresses;
  }

 private:
  const std::unique_ptr<rpc::DevCluster> cluster_;
  const std::string metrics_;
  const Entry role_;
  const rpc::TlsFiles tls_;
  CreateVmCalls vms_;
  UnaryLoad load_{
      [this](uint64_t number, UnaryLoad::Ended ended) { vms_.Start(number, std::move(ended)); }};
  UnaryLoad reads_{[this](uint64_t number, UnaryLoad::Ended ended) {
    vms_.StartRead(number % kNamesRead + 1, std::move(ended));
  }};
};

class Echo : public Subject {
 public:
  Echo(rpc::ChildProcess server, const std::string& address)
      : server_(std::move(server)), vms_(address) {}
  UnaryLoad& load() override { return load_; }
  std::vector<pid_t> processes() const override { return {server_.pid()}; }

 private:
  const rpc::ChildProcess server_;
  CreateVmCalls vms_;
  UnaryLoad load_{
      [this](uint64_t number, UnaryLoad::Ended ended) { vms_.Start(number, std::move(ended)); }};
};

class EchoService : public v1::Placement::CallbackService {
 public:
  grpc::ServerUnaryReactor* CreateVm(grpc::CallbackServerContext* context,
                                     const v1::CreateVmRequest* request,
                                     v1::CreateVmResponse* response) override {
    response->mutable_placement()->set_vm_id(request->request_id().sequence());
    response->mutable_placement()->set_node_id(1);
    grpc::ServerUnaryReactor* const reactor = context->DefaultReactor();
    reactor->Finish(grpc::Status::OK);
    return reactor;
  }
};

}  // namespace

absl::StatusOr<std::unique_ptr<Subject>> StartBlixard(const std::string& program,
                                                      const std::string& directory, Entry entry,
                                                      const Credentials& credentials) {
  std::filesystem::create_directories(directory);
  auto cluster = rpc::DevCluster::Start(
      {.replicas = 3, .data_directory = directory, .program = program, .has_http = true}, nullptr);
  if (!cluster.ok()) return cluster.status();
  const rpc::TlsFiles& tls = credentials.client;
  if (tls.IsSet()) {
    const absl::Status secured = RestartWith(**cluster, BlixardTlsFlags(credentials));
    if (!secured.ok()) return secured;
  }
  std::vector<std::string> endpoints;
  for (const auto& member : (*cluster)->members()) endpoints.push_back(member.address);
  if (absl::Status registered = RegisterNodes(endpoints, tls); !registered.ok()) return registered;
  const auto leader = FindLeader(**cluster, tls);
  if (!leader.has_value()) return absl::UnavailableError("blixardd: no replica leads");
  const rpc::DevCluster::Member follower = (*cluster)->members()[leader->id % 3];
  return std::make_unique<Blixard>(*std::move(cluster),
                                   entry == Entry::kLeader ? *leader : follower, entry, tls);
}

absl::StatusOr<std::unique_ptr<Subject>> StartEcho(const std::string& program,
                                                   const std::string& directory) {
  const auto port = rpc::ReservedPort::Take();
  if (!port.ok()) return port.status();
  auto server =
      rpc::ChildProcess::Start({program, "--serve-echo", port->address()}, directory + "/echo.log");
  if (!server.ok()) return server.status();
  const auto channel = grpc::CreateChannel(port->address(), grpc::InsecureChannelCredentials());
  if (!channel->WaitForConnected(std::chrono::system_clock::now() + std::chrono::seconds(30))) {
    return absl::UnavailableError("the echo server does not listen");
  }
  return std::make_unique<Echo>(*std::move(server), port->address());
}

void ServeEcho(const std::string& address) {
  EchoService service;
  grpc::ServerBuilder builder;
  builder.AddListeningPort(address, grpc::InsecureServerCredentials());
  builder.RegisterService(&service);
  builder.BuildAndStart()->Wait();
}

}  // namespace blixard::bench
