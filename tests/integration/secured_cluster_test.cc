// A running cluster moves to TLS, replica by replica, and then lets nobody in without a
// certificate.
#include <google/protobuf/util/json_util.h>
#include <grpcpp/grpcpp.h>
#include <signal.h>

#include <atomic>
#include <fstream>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "rpc/client/placement_client.h"
#include "rpc/client/replica_client.h"
#include "rpc/net/channel.h"
#include "rpc/proto/output.pb.h"
#include "rpc/proto/peer.grpc.pb.h"
#include "rpc/proto/placement.pb.h"
#include "tests/integration/cluster_processes.h"
#include "tests/rpc/net/test_authority.h"

namespace blixard::rpc {
namespace {

constexpr absl::Duration kPatience = absl::Seconds(60);

// Creates and deletes a VM again and again, until it is stopped.
class Load {
 public:
  explicit Load(PlacementClient& client) : thread_([this, &client] { Run(client); }) {}
  // How often it was done; every call must have succeeded.
  int Stop() {
    stop_.store(true);
    thread_.join();
    return done_;
  }

 private:
  void Run(PlacementClient& client) {
    v1::CreateVmRequest create;
    create.set_name("load");
    create.mutable_resources()->set_vcpu_milli(1);
    create.mutable_resources()->set_memory_mib(1);
    v1::DeleteVmRequest remove;
    remove.set_name("load");
    for (; !stop_.load(); ++done_) {
      const auto created = client.CreateVm(create);
      ASSERT_TRUE(created.ok()) << created.status();
      const auto removed = client.DeleteVm(remove);
      ASSERT_TRUE(removed.ok()) << removed.status();
    }
  }

  std::atomic<bool> stop_{false};
  int done_ = 0;
  std::thread thread_;
};

class SecuredClusterTest : public ClusterProcesses {
 protected:
  void SetUp() override {
    ClusterProcesses::SetUp();
    std::ofstream all(all_);
    for (const TestAuthority* one : {&replicas_, &clients_}) {
      all << std::ifstream(one->path()).rdbuf();
    }
    std::ofstream(token_) << "test-token\n";
    std::ofstream(tokens_)
        << "4c5dc9b7708905f77f5e5d16316b5dfb425e68cb326dcd55a860e90a7707031e operator script\n";
  }

  TlsFiles Client(const std::string& name, const std::string& role) const {
    TlsFiles files = clients_.Issue(name, role);
    files.authority = replicas_.path();
    return files;
  }

  std::unique_ptr<PlacementClient> Connect(const TlsFiles& tls,
                                           absl::Duration timeout = kPatience) const {
    auto client =
        PlacementClient::Create({.endpoints = addresses(), .call_timeout = timeout, .tls = tls});
    EXPECT_TRUE(client.ok()) << client.status();
    return *std::move(client);
  }

  // Restarts one after the other, each when the one before follows or leads again.
  void Roll(const std::string& mode) {
    const TlsFiles own = replicas_.Issue("replica", "IP:127.0.0.1");
    for (const DevCluster::Member& member : cluster_->members()) {
      cluster_->Signal(member.id, SIGTERM);
      const absl::Status started = cluster_->Restart(
          member.id,
          {"--tls", mode, "--tls-ca", all_, "--tls-cert", own.certificate, "--tls-key", own.key,
           "--tls-peer-ca", replicas_.path(), "--tokens", tokens_, "--audit-log", audit_log_});
      ASSERT_TRUE(started.ok()) << started;
      AwaitBack(member.address);
    }
  }

  void AwaitBack(const std::string& address) {
    const absl::Time deadline = absl::Now() + kPatience;
    while (absl::Now() < deadline) {
      const auto status = ReplicaClient(address, absl::Seconds(2), viewer_).GetStatus();
      if (status.ok() && status->leader_id() != 0 && status->applied_index() > 0) return;
      absl::SleepFor(absl::Milliseconds(20));
    }
    ADD_FAILURE() << address << " is not back within " << kPatience;
  }

  // Of successful calls, whoever answered them.
  int CountAudited(const std::string& caller, const std::string& method) const {
    std::ifstream log(audit_log_);
    int count = 0;
    for (std::string line; std::getline(log, line);) {
      v1::AuditRecord record;
      google::protobuf::util::JsonParseOptions options;
      options.ignore_unknown_fields = true;  // request and response
      const auto parsed = google::protobuf::util::JsonStringToMessage(line, &record, options);
      EXPECT_TRUE(parsed.ok()) << line;
      const bool counts = record.caller() == caller && record.method() == method;
      if (counts && record.outcome() == "OK") ++count;
    }
    return count;
  }

  const std::string all_ = directory_.path() + "/all.pem";
  const std::string audit_log_ = directory_.path() + "/audit";
  const std::string token_ = directory_.path() + "/token";
  const std::string tokens_ = directory_.path() + "/tokens";
  const TestAuthority replicas_{directory_.path(), "replicas"};
  const TestAuthority clients_{directory_.path(), "clients"};
  const TlsFiles viewer_ = Client("viewer", "URI:blixard:viewer");
};

TEST_F(SecuredClusterTest, ItMovesToTlsWithoutAFailedCall) {
  v1::RegisterNodeRequest node;
  node.set_name("n1");
  node.mutable_capacity()->set_vcpu_milli(1000);
  node.mutable_capacity()->set_memory_mib(1000);
  ASSERT_TRUE(client_->RegisterNode(node).ok());
  Load plain(*client_);
  Roll("both");
  EXPECT_GT(plain.Stop(), 0);
  const auto client = Connect(Client("operator", "URI:blixard:operator"));
  Load secured(*client);
  Roll("only");
  const int done = secured.Stop();
  EXPECT_GT(done, 0);
  EXPECT_GE(CountAudited("operator", "CreateVm"), done) << "a repeated one may be answered twice";
  EXPECT_GE(CountAudited("operator", "DeleteVm"), done);
  EXPECT_GT(CountAudited("", "CreateVm"), 0) << "who came without a certificate";
  EXPECT_EQ(CountAudited("viewer", "GetStatus"), 0) << "nothing was changed";

  const auto nobody = Connect({}, absl::Seconds(1));
  EXPECT_FALSE(nobody->ListNodes({}).ok());
  const auto script = Connect({.authority = replicas_.path(), .token = token_});
  v1::DeleteVmRequest gone;
  gone.set_name("gone");
  EXPECT_TRUE(absl::IsNotFound(script->DeleteVm(gone).status())) << "an operator without one";
  std::ofstream(token_) << "other-token\n";
  EXPECT_FALSE(Connect({.authority = clients_.path(), .token = token_}, absl::Seconds(1))
                   ->ListNodes({})
                   .ok());
  const auto viewer = Connect(viewer_);
  EXPECT_TRUE(viewer->ListNodes({}).ok());
  const auto tenant = Connect(Client("blue", "URI:blixard:tenant:blue"));
  v1::CreateVmRequest vm;
  vm.set_name("web");
  vm.mutable_resources()->set_vcpu_milli(1);
  vm.mutable_resources()->set_memory_mib(1);
  EXPECT_TRUE(absl::IsPermissionDenied(tenant->CreateVm(vm).status()));
  vm.set_tenant("blue");
  EXPECT_TRUE(tenant->CreateVm(vm).ok());
  vm.set_runs(true);
  EXPECT_TRUE(absl::IsPermissionDenied(tenant->CreateVm(vm).status())) << "whether it has room";
  v1::PlaceVmsRequest batch;
  batch.add_vms()->set_name("db");
  *batch.mutable_like()->mutable_resources() = vm.resources();
  EXPECT_TRUE(absl::IsPermissionDenied(tenant->Ask(batch).status()));
  batch.set_tenant("blue");
  EXPECT_TRUE(tenant->Ask(batch).ok());
  v1::ListVmsRequest list;
  EXPECT_TRUE(absl::IsPermissionDenied(tenant->ListVms(list).status())) << "those of all";
  list.set_tenant("blue");
  const auto own = tenant->ListVms(list);
  ASSERT_TRUE(own.ok()) << own.status();
  EXPECT_EQ(own->vms_size(), 2);
  vm.set_runs(false);
  vm.set_name("late");
  EXPECT_TRUE(tenant->CreateVm(vm).ok());
  v1::WatchRequest watch;
  watch.set_after_index(own->applied_index());
  std::string seen;
  const auto see_one = [&](const v1::WatchResponse& response) {
    for (const v1::Change& change : response.changes()) seen += change.vm_name();
    return seen.empty();
  };
  EXPECT_TRUE(absl::IsPermissionDenied(tenant->Watch(watch, see_one))) << "those of all";
  watch.set_tenant("blue");
  EXPECT_TRUE(tenant->Watch(watch, see_one).ok());
  EXPECT_EQ(seen, "late");
  EXPECT_TRUE(absl::IsPermissionDenied(tenant->ListNodes({}).status()));
  node.set_name("n2");
  EXPECT_TRUE(absl::IsPermissionDenied(viewer->RegisterNode(node).status()));
}

TEST_F(SecuredClusterTest, AClientsCertificateMakesNoReplica) {
  Roll("both");
  Roll("only");
  const auto exchange = [&](TlsFiles files) {
    files.authority = replicas_.path();
    const auto stub =
        v1::PeerTransport::NewStub(MakeChannel(addresses().front(), Proxy::kNever, files));
    grpc::ClientContext context;
    const auto stream = stub->Exchange(&context);
    v1::PeerHello hello;
    const bool is_greeted = stream->Read(&hello);
    if (is_greeted) context.TryCancel();
    return is_greeted ? grpc::StatusCode::OK : stream->Finish().error_code();
  };
  EXPECT_EQ(exchange(replicas_.Issue("other", "IP:127.0.0.1")), grpc::StatusCode::OK);
  EXPECT_EQ(exchange(clients_.Issue("replica 3", "IP:127.0.0.1,URI:blixard:replica")),
            grpc::StatusCode::PERMISSION_DENIED);
  EXPECT_EQ(exchange(clients_.Issue("boss", "URI:blixard:operator")),
            grpc::StatusCode::PERMISSION_DENIED);
}

}  // namespace
}  // namespace blixard::rpc
