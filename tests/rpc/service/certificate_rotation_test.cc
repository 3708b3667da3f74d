// Open connections follow changes of the CAs, of the CRL and of the replicas' own certificates.
#include <gmock/gmock.h>
#include <grpcpp/grpcpp.h>
#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <filesystem>
#include <fstream>
#include <functional>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "rpc/daemon/state_watch.h"
#include "rpc/net/deadline.h"
#include "rpc/net/watched_file.h"
#include "rpc/proto/cluster.grpc.pb.h"
#include "tests/rpc/service/service_cluster.h"

namespace blixard::rpc {
namespace {

class CertificateRotationTest : public ServiceCluster {
 protected:
  // The cluster starts with the fixture's CAs and the second ones.
  void SetUp() override {
    Secure();
    first_cas_ = Read(options_.tls.files.authority);
    Replace(options_.tls.files.authority,
            first_cas_ + Read(second_replicas_.path()) + Read(second_clients_.path()));
    Replace(options_.tls.peer_authority,
            Read(options_.tls.peer_authority) + Read(second_replicas_.path()));
  }

  static std::string Read(const std::string& path) { return ReadSmallFile(path).value(); }

  static void Replace(const std::string& path, const std::string& text) {
    std::ofstream(path + ".next") << text;
    std::filesystem::rename(path + ".next", path);
  }

  static grpc::Status GetStatus(const std::shared_ptr<grpc::Channel>& channel) {
    grpc::ClientContext context;
    v1::ReplicaStatus status;
    return v1::Cluster::NewStub(channel)->GetStatus(&context, {}, &status);
  }

  TlsFiles SecondClient(const std::string& name) const {
    TlsFiles files = second_clients_.Issue(name, "URI:blixard:operator");
    files.authority = options_.tls.peer_authority;
    return files;
  }

  // `revoke` must end the watch of `client` and reject its calls, on that connection and new ones.
  void ExpectLockedOut(const TlsFiles& client, const std::function<void()>& revoke,
                       const std::string& reason) {
    const auto channel = Channel(leader_, client);
    grpc::ClientContext context;
    context.set_deadline(DeadlineIn(std::chrono::seconds(40)));
    const auto watch = v1::Placement::NewStub(channel)->Watch(&context, {});
    v1::WatchResponse change;
    ASSERT_TRUE(watch->Read(&change));
    revoke();
    while (watch->Read(&change)) {
    }
    const grpc::Status ended = watch->Finish();
    EXPECT_EQ(ended.error_code(), grpc::StatusCode::UNAUTHENTICATED);
    EXPECT_THAT(ended.error_message(), ::testing::HasSubstr(reason));
    EXPECT_FALSE(GetStatus(channel).ok());
    EXPECT_FALSE(GetStatus(Channel(leader_, client)).ok());
  }

  const TestAuthority second_replicas_{directory_.path(), "second-replicas"};
  const TestAuthority second_clients_{directory_.path(), "second-clients"};
  std::string first_cas_;
};

TEST_F(CertificateRotationTest, RemovedCaLosesItsOpenConnections) {
  Start();
  ExpectLockedOut(
      SecondClient("old"), [this] { Replace(options_.tls.files.authority, first_cas_); }, "CA");
  EXPECT_TRUE(GetStatus(Channel(leader_, WithCertificate("other", "viewer"))).ok());
}

TEST_F(CertificateRotationTest, RenewedClientReconnectsWhenItsOldCaIsRemoved) {
  Start();
  const auto channel = Channel(leader_, SecondClient("renewed"));
  const auto unrenewed = Channel(leader_, SecondClient("old"));
  ASSERT_TRUE(GetStatus(channel).ok() && GetStatus(unrenewed).ok());
  WithCertificate("renewed", "operator");
  Replace(options_.tls.files.authority, first_cas_);
  ASSERT_TRUE(Eventually([&] { return !GetStatus(unrenewed).ok(); }));
  EXPECT_TRUE(Eventually([&] { return GetStatus(channel).ok(); }));
}

TEST_F(CertificateRotationTest, CrlLocksOutOneCertificateOfACa) {
  options_.tls.files.crl = directory_.path() + "/crl.pem";
  Replace(options_.tls.files.crl, second_clients_.Crl({}));
  Start();
  const TlsFiles stolen = SecondClient("stolen");
  const auto other = Channel(leader_, SecondClient("other"));
  ASSERT_TRUE(GetStatus(other).ok());
  ExpectLockedOut(
      stolen, [&] { Replace(options_.tls.files.crl, second_clients_.Crl({stolen.certificate})); },
      "revoked");
  EXPECT_TRUE(GetStatus(other).ok());
}

TEST_F(CertificateRotationTest, ForwardingAndStatusPollsFollowTheReplicaCa) {
  Start();
  const TlsFiles client = SecondClient("writer");
  int vms = 0;
  const auto can_forward = [&] {
    return Create(follower(), VmNamed(absl::StrCat("vm", ++vms)), client).ok();
  };
  std::atomic<int> polls = 0;
  v1::ReplicaStatus self;
  self.mutable_members()->add_voters(leader_ + 1);
  const StateWatch watch(
      [&](v1::ReplicaStatus& status) { status = self; },
      [&](raft::ReplicaId) { return ports_[leader_].address(); }, [](const StateDifference&) {},
      options_.tls.ToPeers(),
      [&](const v1::ReplicaStatus&, const auto& peers, bool) { polls += peers.empty() ? 0 : 1; });
  const auto old_connection = Channel(leader_, options_.tls.ToPeers());
  ASSERT_TRUE(GetStatus(old_connection).ok());
  ASSERT_TRUE(can_forward());
  ASSERT_TRUE(Eventually([&] { return polls > 0; }));

  second_replicas_.Issue("replica", "IP:127.0.0.1");
  Replace(options_.tls.peer_authority, Read(second_replicas_.path()));
  ASSERT_TRUE(Eventually([&] { return !GetStatus(old_connection).ok(); }));
  const int polls_before = polls;
  EXPECT_TRUE(Eventually(can_forward));
  EXPECT_TRUE(Eventually([&] { return polls > polls_before + 1; }));
}

// Otherwise a member that no agent can use would pause failure detection.
TEST_F(CertificateRotationTest, InactiveMemberRespondsOnlyIfANewConnectionWorks) {
  Start();
  TlsFiles client = SecondClient("watch");
  client.authority = directory_.path() + "/first.pem";
  Replace(client.authority, first_cas_);
  std::atomic<bool> responds = false;
  v1::ReplicaStatus self;
  self.mutable_members()->add_voters(leader_ + 1);
  self.add_peers()->set_replica_id(leader_ + 1);
  const StateWatch watch(
      [&](v1::ReplicaStatus& status) { status = self; },
      [&](raft::ReplicaId) { return ports_[leader_].address(); }, [](const StateDifference&) {},
      client,
      [&](const v1::ReplicaStatus&, const auto& peers, bool) { responds = !peers.empty(); });
  ASSERT_TRUE(Eventually([&] { return responds.load(); }));
  second_replicas_.Issue("replica", "IP:127.0.0.1");
  EXPECT_TRUE(Eventually([&] { return !responds; }));
}

TEST_F(CertificateRotationTest, ForwardingKeepsThePreviousContentsOfInvalidFiles) {
  const std::string peer_ca = directory_.path() + "/peers.pem";
  const std::string unrelated = Read(second_replicas_.path());
  const std::string bundle = unrelated + Read(options_.tls.peer_authority);
  const TlsFiles client = SecondClient("writer");
  Replace(peer_ca, bundle);
  options_.tls.peer_authority = peer_ca;
  Start();
  Replace(peer_ca, bundle.substr(0, unrelated.size() + 100));
  EXPECT_THAT(options_.tls.Validate().ToString(), ::testing::HasSubstr("malformed"));
  second_replicas_.Issue("replica", "IP:127.0.0.1", -1);
  ASSERT_EQ(FileWatch::CheckAll({peer_ca, options_.tls.files.certificate}, FileWatch::Reload::kNow)
                .size(),
            2U);
  TransferLeadership(follower());
  EXPECT_EQ(Create(follower(), VmNamed("vm"), client).error_message(), "");
}

// Otherwise an agent could not reconnect, and its host would be fenced.
TEST_F(CertificateRotationTest, ClientKeepsThePreviousContentsOfAnInvalidCaFile) {
  Start();
  TlsFiles client = SecondClient("agent");
  const std::string unrelated = Read(second_clients_.path());
  const std::string bundle = unrelated + Read(client.authority);
  client.authority = directory_.path() + "/agent-ca.pem";
  Replace(client.authority, bundle);
  const auto idle = Channel(leader_, client);  // connects at its first call
  const auto other_idle = Channel(follower(), client);
  Replace(client.authority, bundle.substr(0, unrelated.size() + 100));
  EXPECT_EQ(GetStatus(idle).error_message(), "");
  Replace(client.authority, unrelated);
  EXPECT_FALSE(GetStatus(other_idle).ok());
}

}  // namespace
}  // namespace blixard::rpc
