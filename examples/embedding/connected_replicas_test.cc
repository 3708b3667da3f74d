// A program of somebody else: its replicas would run on three machines, and reach each other over
// TCP or gRPC. Here they share one.
#include <gtest/gtest.h>

#include <cstdint>
#include <filesystem>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "free_address.h"
#include "raft/core/types.h"
#include "raft/runtime/blocking_calls.h"
#include "raft/runtime/string_state_machine.h"
#include "raft/testing/state_machine_checker.h"
#include "rpc/transport/grpc_transport.h"
#include "rpc/transport/raft_server.h"

namespace {

namespace raft = blixard::raft;
namespace rpc = blixard::rpc;

// The last text that was proposed. Answers with the one before.
class LastText final : public raft::StringStateMachine {
 public:
  std::string text() const {
    const std::lock_guard lock(mutex_);
    return text_;
  }

 private:
  std::string CarryOut(absl::string_view request) override {
    const std::lock_guard lock(mutex_);
    return std::exchange(text_, std::string(request));
  }
  std::string Save() override { return text(); }
  absl::Status Load(absl::string_view state) override {
    const std::lock_guard lock(mutex_);
    text_ = std::string(state);
    return absl::OkStatus();
  }

  mutable std::mutex mutex_;
  std::string text_;  // guarded by mutex_: other threads read it
};

using Peers = std::map<raft::ReplicaId, std::string>;  // the host:port of each replica

struct Member {
  absl::Status Start(raft::ReplicaId id, const Peers& peers, const std::string& directory) {
    auto started =
        rpc::RaftServer::Start({.id = id, .peers = peers, .directory = directory}, state);
    if (started.ok()) server = *std::move(started);
    return started.status();
  }

  // On the leader; the others return kFailedPrecondition. kUnknown: it may have been applied.
  absl::StatusOr<std::string> Write(absl::string_view text) {
    return raft::ProposeAndWait(server->replica(), text);
  }

  // On any replica, linearizable.
  absl::StatusOr<std::string> Read() {
    if (absl::Status read = raft::AwaitReadable(server->replica()); !read.ok()) return read;
    return state.text();
  }

  LastText state;
  std::unique_ptr<rpc::RaftServer> server;  // last, so that it hands over and stops first
};

class ConnectedReplicasTest : public ::testing::Test {
 protected:
  ConnectedReplicasTest() {
    for (uint64_t id : {1, 2, 3}) peers_[raft::ReplicaId{id}] = FreeAddress();
  }

  static std::string EmptyDirectory(raft::ReplicaId id) {
    std::string directory =
        absl::StrCat(::testing::TempDir(), "/connected-", static_cast<uint64_t>(id));
    std::filesystem::remove_all(directory);
    return directory;
  }

  // Tries each member until one leads, and returns the text before.
  std::string Write(absl::string_view text) {
    for (const absl::Time end = absl::Now() + absl::Seconds(60); absl::Now() < end;) {
      for (auto& [id, member] : members_) {
        if (const auto before = member.Write(text); before.ok()) return *before;
      }
      absl::SleepFor(absl::Milliseconds(10));
    }
    return "no leader";
  }

  void ExpectReplication() {
    EXPECT_EQ(Write("first"), "");
    EXPECT_EQ(Write("second"), "first");
    for (auto& [id, member] : members_) EXPECT_EQ(member.Read().value_or("no read"), "second");
  }

  Peers peers_;
  std::map<raft::ReplicaId, Member> members_;
};

TEST_F(ConnectedReplicasTest, ReplicatesOverTcp) {
  for (const auto& [id, address] : peers_) {
    ASSERT_EQ(members_[id].Start(id, peers_, EmptyDirectory(id)), absl::OkStatus());
  }
  ExpectReplication();
}

TEST_F(ConnectedReplicasTest, ReplicatesOverGrpc) {
  for (const auto& [id, address] : peers_) {
    auto started = rpc::RaftServer::Start<rpc::GrpcTransport>(
        {.id = id, .peers = peers_, .directory = EmptyDirectory(id)}, members_[id].state);
    ASSERT_EQ(started.status(), absl::OkStatus());
    members_[id].server = *std::move(started);
  }
  ExpectReplication();
}

TEST(LastTextTest, PassesTheChecker) {
  const auto create = [] {
    const auto state = std::make_shared<LastText>();
    return raft::CheckedReplica{.state_machine = state, .read = [state] { return state->text(); }};
  };
  const absl::Status status = raft::CheckStateMachine({
      .create = create,
      .next_request = [](auto& random,
                         auto /*level*/) { return absl::StrCat("text ", random.Below(10)); },
  });
  EXPECT_EQ(status, absl::OkStatus());
}

}  // namespace
