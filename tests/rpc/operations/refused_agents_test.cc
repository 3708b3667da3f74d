// Which refusals keep a node from being fenced, and how they are listed.

#include <gtest/gtest.h>

#include <chrono>
#include <fstream>
#include <list>
#include <string>
#include <thread>

#include "absl/strings/match.h"
#include "rpc/monitoring/repeating_thread.h"
#include "tests/rpc/operations/operations_cluster.h"

namespace blixard::rpc {
namespace {

class RefusedAgentsTest : public OperationsCluster {
 protected:
  void SetUp() override { Secure(); }

  void StartFencing() {
    options_.fence_command = "/bin/true";
    options_.tls.files.crl = directory_.path() + "/crl";
    std::ofstream(options_.tls.files.crl) << client_authority().Crl({revoked_.certificate});
    Start();
    operator_.emplace(As("operator"));
    operator_->Do<v1::UpdateSettingsRequest>(
        "settings { lease_seconds: 3 mass_failure_percent: 100 }");
  }

  // Returns the text of its heartbeat.
  std::string Join(const std::string& node) {
    AddOwnedNode(node);
    const std::string named = "node: '" + node + "'";
    return absl::StrCat(named,
                        " incarnation: ", operator_->Do<v1::JoinNodeRequest>(named).incarnation());
  }

  TextClient& Connect(size_t replica, const TlsFiles& tls) {
    return clients_.emplace_back(ClientOptions{.endpoints = {ports_[replica].address()},
                                               .call_timeout = absl::Seconds(1),
                                               .tls = tls,
                                               .routing = Routing::kAnyReplica});
  }

  void SendRefusedHeartbeats(const std::string& node, size_t replica, const TlsFiles& tls) {
    senders_.emplace_back(std::chrono::milliseconds(200),
                          [&client = Connect(replica, tls), text = Join(node)] {
                            EXPECT_FALSE(client.Try<v1::HeartbeatRequest>(text).ok());
                          });
  }

  bool IsListed(v1::Problem::Kind kind, const std::string& name, const std::string& message) {
    const auto listed = operator_->Do<v1::ListProblemsRequest>("");
    for (const v1::Problem& problem : listed.problems()) {
      for (const v1::Problem::Subject& subject : problem.subjects()) {
        if (problem.kind() == kind && subject.name() == name &&
            absl::StrContains(subject.message(), message))
          return true;
      }
    }
    return false;
  }
  bool GetsListed(v1::Problem::Kind kind, const std::string& name, const std::string& message) {
    return Eventually([&] { return IsListed(kind, name, message); });
  }

  const TlsFiles revoked_ = WithCertificate("revoked", "node:revoked", -60);
  std::list<TextClient> clients_;
  std::list<RepeatingThread> senders_;
};

TEST_F(RefusedAgentsTest, ExpiredCertificateExcusesItsNodeUnlessItIsRevokedOrForeign) {
  StartFencing();
  TlsFiles foreign =
      TestAuthority(directory_.path(), "other").Issue("foreign", "URI:blixard:node:foreign", -60);
  foreign.authority = revoked_.authority;
  SendRefusedHeartbeats("a", leader_, WithCertificate("a", "node:a", -60));
  SendRefusedHeartbeats("b", follower(), WithCertificate("b", "node:b", -60));
  SendRefusedHeartbeats("revoked", leader_, revoked_);
  SendRefusedHeartbeats("foreign", leader_, foreign);
  EXPECT_TRUE(Reaches("revoked", v1::NodeStatus::FENCED));
  EXPECT_TRUE(Reaches("foreign", v1::NodeStatus::FENCED));
  for (const char* node : {"a", "b"}) {
    EXPECT_TRUE(GetsListed(v1::Problem::REFUSED_NODE, node, "certificate has expired"));
    EXPECT_NE(NodeOf(node).status().state(), v1::NodeStatus::FENCED);
  }
}

TEST_F(RefusedAgentsTest, ExpiredOperatorCertificateGrantsNothingAndProvesNoNode) {
  StartFencing();
  const TlsFiles expired = WithCertificate("shared", "operator", -60);
  EXPECT_EQ(Create(leader_, VmNamed("vm"), expired).error_code(), grpc::UNAUTHENTICATED);
  SendRefusedHeartbeats("a", follower(), expired);
  EXPECT_TRUE(GetsListed(v1::Problem::DETECTION_PAUSED, "all nodes", "without a node role"));
}

TEST_F(RefusedAgentsTest, EmptyReplicaSendsAgentsAwayAndPausesDetection) {
  StartFencing();
  StartAgent("a");
  const size_t empty = follower();
  ASSERT_TRUE(Eventually(
      [&] { return servers_[empty]->applied_index() == servers_[leader_]->applied_index(); }));
  servers_[empty].reset();
  options_.id = raft::ReplicaId{empty + 1};
  options_.listen = ports_[empty].address();
  options_.data_directory = directory_.path() + "/unmounted";
  servers_[empty] = ReplicaServer::Start(options_, nullptr).value();
  EXPECT_TRUE(GetsListed(v1::Problem::DETECTION_PAUSED, "all nodes",
                         absl::StrCat("replica ", empty + 1, " answers")));

  // A client stays with a replica that calls itself busy, so this one must send it away.
  ClientOptions options = As("node:b");
  options.endpoints = {ports_[empty].address(), ports_[leader_].address()};
  TextClient(options).Do<v1::HeartbeatRequest>(Join("b"));
  EXPECT_TRUE(GetsListed(v1::Problem::UNHEARD_NODE, "b", ""));
  servers_[empty].reset();
  EXPECT_TRUE(Reaches("b", v1::NodeStatus::FENCED));
}

TEST_F(RefusedAgentsTest, ReplicaWithAnOutdatedTokenFileCausesNoFence) {
  SetTokenRole("node:a");
  StartFencing();
  operator_->Do<v1::UpdateSettingsRequest>("settings { lease_seconds: 600 }");
  const std::string heartbeat = Join("a");
  const size_t outdated = follower();
  servers_[outdated].reset();
  options_.id = raft::ReplicaId{outdated + 1};
  options_.listen = ports_[outdated].address();
  options_.data_directory = absl::StrCat(directory_.path(), "/", outdated);
  options_.tls.tokens += ".outdated";
  SetTokenRole("");
  servers_[outdated] = ReplicaServer::Start(options_, nullptr).value();

  ClientOptions options = With(WithToken());
  options.endpoints = {ports_[outdated].address(), ports_[leader_].address()};
  EXPECT_EQ(TextClient(options).Code<v1::HeartbeatRequest>(heartbeat),
            absl::StatusCode::kUnauthenticated);
  // Each agent begins at a random replica, and leaves one that keeps denying it.
  options.routing = Routing::kAnyReplica;
  for (int i = 0; i < 6; ++i) {
    TextClient agent(options);
    EXPECT_TRUE(Eventually([&] { return agent.Try<v1::HeartbeatRequest>(heartbeat).ok(); }));
  }

  TransferLeadership(outdated);
  senders_.emplace_back(std::chrono::milliseconds(200),
                        [&agent = Connect(follower(), WithToken())] {
                          agent.Try<v1::JoinNodeRequest>("node: 'a'").IgnoreError();
                        });
  EXPECT_TRUE(Eventually([&] {
    return absl::StrContains(
        operator_->Try<v1::GetHeartbeatRequest>("node: 'a'").status().message(),
        "the leader's token file");
  }));
}

TEST_F(RefusedAgentsTest, CertificatesThatExpireSoonAreProblemsUntilRenewed) {
  const TestAuthority brief(directory_.path(), "brief", nullptr, 3600);
  std::ofstream(options_.tls.files.authority, std::ios::app) << std::ifstream(brief.path()).rdbuf();
  StartFencing();
  operator_->Do<v1::UpdateSettingsRequest>("settings { lease_seconds: 40 }");
  const std::string heartbeat = Join("a");
  for (const bool is_soon : {true, false}) {
    TextClient& agent = Connect(
        follower(), WithCertificate(is_soon ? "old" : "new", "node:a", is_soon ? 3600 : 86'400));
    EXPECT_TRUE(Eventually([&] {
      return agent.Try<v1::HeartbeatRequest>(heartbeat).ok() &&
             IsListed(v1::Problem::EXPIRING_CERTIFICATE, "a", "valid until") == is_soon;
    }));
  }
  EXPECT_TRUE(GetsListed(v1::Problem::EXPIRING_CERTIFICATE,
                         absl::StrCat("replica ", follower() + 1), "CA \"brief\""));
}

TEST_F(RefusedAgentsTest, CertificateThatWasRenewedInTimeIsNoProblem) {
  constexpr long kSeconds = 2 * 3600 + 25;  // the warning begins two hours before the end
  StartFencing();
  operator_->Do<v1::UpdateSettingsRequest>("settings { lease_seconds: 40 }");
  for (const std::string node : {"renewed", "forgotten"}) {
    const std::string heartbeat = Join(node);
    TextClient& agent = Connect(follower(), WithCertificate(node, "node:" + node, kSeconds));
    ASSERT_TRUE(Eventually([&] { return agent.Try<v1::HeartbeatRequest>(heartbeat).ok(); }));
    senders_.emplace_back(std::chrono::milliseconds(200), [&agent, heartbeat] {
      agent.Try<v1::HeartbeatRequest>(heartbeat).IgnoreError();
    });
  }
  WithCertificate("renewed", "node:renewed");
  std::this_thread::sleep_for(std::chrono::seconds(26));
  EXPECT_TRUE(GetsListed(v1::Problem::EXPIRING_CERTIFICATE, "forgotten", ""));
  EXPECT_FALSE(IsListed(v1::Problem::EXPIRING_CERTIFICATE, "renewed", ""));
}

}  // namespace
}  // namespace blixard::rpc
