#include "rpc/transport/raft_server.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <cstdint>
#include <filesystem>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "raft/runtime/blocking_calls.h"
#include "raft/runtime/string_state_machine.h"
#include "rpc/net/tcp_socket.h"
#include "rpc/transport/grpc_transport.h"
#include "tests/raft/storage/volatile_directory.h"
#include "tests/rpc/net/test_authority.h"

namespace blixard::rpc {
namespace {

class RaftServerTest : public ::testing::Test {
 protected:
  struct RequestCounter final : raft::StringStateMachine {
    std::string CarryOut(absl::string_view /*request*/) override { return absl::StrCat(++count); }
    std::string Save() override { return absl::StrCat(count.load()); }
    absl::Status Load(absl::string_view state) override {
      count = std::stoi(std::string(state));
      return absl::OkStatus();
    }
    std::atomic<int> count = 0;
  };
  struct Member {
    RequestCounter state;
    std::unique_ptr<RaftServer> server;
  };

  RaftServerTest() {
    std::vector<TcpSocket> held;  // so that the ports differ
    for (const uint64_t id : {1, 2, 3}) {
      peers_[raft::ReplicaId{id}] =
          held.emplace_back(TcpSocket::Listen("127.0.0.1:0").value()).LocalAddress();
    }
  }

  static bool WaitFor(const std::function<bool()>& holds) {
    for (const absl::Time end = absl::Now() + absl::Seconds(60); absl::Now() < end;) {
      if (holds()) return true;
      absl::SleepFor(absl::Milliseconds(10));
    }
    return false;
  }

  RaftServerOptions Options(uint64_t id) const {
    return {.id = raft::ReplicaId{id},
            .peers = peers_,
            .directory = absl::StrCat(directory_.path(), "/", id),
            .disk = {.reserve_bytes = 0, .segment_bytes = 1 << 20}};
  }
  void Start(const RaftServerOptions& options) {
    Member& member = members_[static_cast<uint64_t>(options.id)];
    member.server = RaftServer::Start(options, member.state).value();
  }
  raft::Replica& replica(uint64_t id) { return members_.at(id).server->replica(); }

  // Returns the leader that took the request.
  uint64_t Commit() {
    uint64_t leader = 0;
    EXPECT_TRUE(WaitFor([&] {
      for (const auto& [id, member] : members_) {
        if (leader == 0 && raft::ProposeAndWait(replica(id), "x").ok()) leader = id;
      }
      return leader != 0;
    }));
    return leader;
  }
  int Read(uint64_t id) {
    EXPECT_TRUE(WaitFor([&] { return raft::AwaitReadable(replica(id)).ok(); }));
    return members_.at(id).state.count;
  }

  const VolatileDirectory directory_;
  std::map<raft::ReplicaId, std::string> peers_;
  std::map<uint64_t, Member> members_;
};

TEST_F(RaftServerTest, GroupCommitsAndRestartsFromItsDirectories) {
  for (const uint64_t id : {1, 2, 3}) Start(Options(id));
  const int count = Read(Commit());
  EXPECT_GE(count, 1);
  members_.clear();
  for (const uint64_t id : {1, 2, 3}) Start(Options(id));
  for (const uint64_t id : {1, 2, 3}) EXPECT_EQ(Read(id), count);
}

TEST_F(RaftServerTest, DestructorHandsOver) {
  for (const uint64_t id : {1, 2, 3}) {
    RaftServerOptions options = Options(id);
    options.config.election_ticks = 100'000;  // no replica campaigns by itself
    options.handover_timeout = id == 1 ? absl::Seconds(60) : absl::ZeroDuration();
    Start(options);
  }
  ASSERT_TRUE(WaitFor([&] {
    replica(1).Request(
        {.kind = raft::ReplicaRequest::Kind::kCampaign, .done = [](const absl::Status&) {}});
    absl::SleepFor(absl::Milliseconds(200));
    return replica(1).leader() == raft::ReplicaId{1};
  }));
  members_.erase(Commit());
  EXPECT_NE(Commit(), 1U);
}

TEST_F(RaftServerTest, DestructorEndsPendingProposalsWithoutAQuorum) {
  struct Listener final : raft::ProposalListener {
    void OnProposalEnd(const raft::RaftProposal& /*proposal*/, raft::ProposalEnd /*end*/) override {
      ++ends;
    }
    std::atomic<int> ends = 0;
  } listener;
  peers_.erase(raft::ReplicaId{3});
  for (const uint64_t id : {1, 2}) Start(Options(id));
  const uint64_t leader = Commit();
  members_.erase(3 - leader);
  auto proposal = raft::AcquireRaftProposal();
  proposal->request = "x";
  proposal->listener = &listener;
  const bool is_taken = replica(leader).Propose(proposal).ok();
  members_.clear();
  EXPECT_EQ(listener.ends, is_taken ? 1 : 0);
}

TEST_F(RaftServerTest, JoiningReplicaWaitsToBeAdded) {
  RaftServerOptions founder = Options(1);
  founder.config.voters = {founder.id};
  Start(founder);
  Commit();
  RaftServerOptions joining = Options(2);
  joining.join = true;
  Start(joining);
  EXPECT_THAT(replica(2).Status().node.configuration.voters, testing::IsEmpty());
  ASSERT_EQ(
      raft::ChangeMembersAndWait(replica(1), {.changes = {{raft::MemberChangeType::kAddLearner,
                                                           joining.id, peers_[joining.id]}}}),
      absl::OkStatus());
  EXPECT_EQ(Read(2), 1);
}

TEST_F(RaftServerTest, JoiningReplicaMayReuseTheAddressOfAPeer) {
  RaftServerOptions options = Options(1);
  options.join = true;
  options.peers[raft::ReplicaId{2}] = options.peers[options.id];
  RequestCounter state;
  EXPECT_EQ(RaftServer::Start(options, state).status(), absl::OkStatus());
}

TEST_F(RaftServerTest, FailedStartLeavesNoFilesAndFreesThePort) {
  RequestCounter state;
  const auto status_after = [&](const std::function<void(RaftServerOptions&)>& change) {
    RaftServerOptions options = Options(1);
    change(options);
    return RaftServer::Start(options, state).status();
  };
  EXPECT_TRUE(absl::IsInvalidArgument(status_after([](auto& o) { o.id = raft::kNoReplica; })));
  EXPECT_TRUE(absl::IsInvalidArgument(status_after([](auto& o) { o.peers.erase(o.id); })));
  EXPECT_TRUE(absl::IsInvalidArgument(status_after([](auto& o) { o.peers[o.id] = "no port"; })));
  EXPECT_TRUE(absl::IsInvalidArgument(status_after([](auto& o) { o.directory = ""; })));
  EXPECT_TRUE(absl::IsInvalidArgument(status_after([](auto& o) { o.config.election_ticks = 0; })));
  EXPECT_TRUE(absl::IsInvalidArgument(
      status_after([](auto& o) { o.join = true, o.config.voters = {o.id}; })));
  EXPECT_TRUE(absl::IsInvalidArgument(
      status_after([](auto& o) { o.peers[raft::ReplicaId{2}] = o.peers[o.id]; })));
  EXPECT_TRUE(std::filesystem::is_empty(directory_.path()));
  Start(Options(1));
  EXPECT_FALSE(status_after([](auto& o) { o.directory += "-other"; }).ok()) << "the port is taken";
}

TEST_F(RaftServerTest, GrpcTransportCommitsOverMutualTls) {
  const TestAuthority authority(directory_.path(), "authority");
  const RaftServerOptions third = Options(3);
  peers_.erase(third.id);
  for (const uint64_t id : {1, 2}) {
    ServerTls tls = {.mode = TlsMode::kOnly,
                     .files = authority.Issue(absl::StrCat("replica", id), "IP:127.0.0.1"),
                     .peer_authority = authority.path()};
    tls.files.authority = authority.path();
    members_[id].server =
        RaftServer::Start<GrpcTransport>(Options(id), members_[id].state, {.tls = tls}).value();
  }
  EXPECT_GE(Read(3 - Commit()), 1);
  RequestCounter state;
  EXPECT_TRUE(absl::IsInvalidArgument(
      RaftServer::Start<GrpcTransport>(third, state, {.tls = {.mode = TlsMode::kOnly}}).status()));
}

}  // namespace
}  // namespace blixard::rpc
