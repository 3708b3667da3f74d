// A program of somebody else: its replicas would run on three machines, and reach each other over
// gRPC. Here they share one.
#include <gtest/gtest.h>

#include <array>
#include <cstdlib>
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
#include "raft/runtime/replica_on_disk.h"
#include "raft/runtime/string_state_machine.h"
#include "rpc/transport/grpc_transport.h"

namespace {

namespace raft = blixard::raft;
using blixard::rpc::GrpcTransport;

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
  std::string text_;  // guarded by mutex_: the test reads it
};

struct Member {
  absl::Status Start(raft::ReplicaId id, const std::map<raft::ReplicaId, std::string>& addresses) {
    raft::ReplicaConfig config{.cluster = raft::ClusterId{7}, .id = id};
    for (const auto& [peer, address] : addresses) config.voters.push_back(peer);
    auto listening =
        GrpcTransport::Listen({.cluster = config.cluster, .self = id, .addresses = addresses});
    if (!listening.ok()) return listening.status();
    transport = *std::move(listening);
    const std::string directory =
        absl::StrCat(::testing::TempDir(), "/connected-", static_cast<uint64_t>(id));
    auto started = raft::ReplicaOnDisk::Start(
        config, {.directory = directory}, {.transport = *transport, .state_machine = state},
        [](const absl::Status&) { std::abort(); });  // its disk is not to be trusted
    if (!started.ok()) return started.status();
    on_disk = *std::move(started);
    transport->Serve(on_disk->replica());
    return absl::OkStatus();
  }
  ~Member() {
    if (transport != nullptr) transport->Stop();  // before the replica that it serves
  }

  LastText state;
  std::unique_ptr<GrpcTransport> transport;
  std::unique_ptr<raft::ReplicaOnDisk> on_disk;  // after what it uses
};

TEST(ConnectedReplicasTest, WhatOneProposesAllHave) {
  std::map<raft::ReplicaId, std::string> addresses;
  for (uint64_t id : {1, 2, 3}) addresses[raft::ReplicaId{id}] = FreeAddress();
  std::array<Member, 3> members;
  for (uint64_t id : {1, 2, 3}) {
    const absl::Status started = members[id - 1].Start(raft::ReplicaId{id}, addresses);
    ASSERT_TRUE(started.ok()) << started;
  }
  // Whichever leads takes it; the others answer kFailedPrecondition.
  const auto propose = [&](absl::string_view text) {
    for (const absl::Time end = absl::Now() + absl::Seconds(60); absl::Now() < end;) {
      for (Member& member : members) {
        const auto before = raft::ProposeAndWait(member.on_disk->replica(), text);
        if (before.ok()) return *before;
      }
      absl::SleepFor(absl::Milliseconds(10));
    }
    return std::string("no leader");
  };
  EXPECT_EQ(propose("first"), "");
  EXPECT_EQ(propose("second"), "first");
  for (Member& member : members) {
    EXPECT_TRUE(raft::AwaitReadable(member.on_disk->replica()).ok());
    EXPECT_EQ(member.state.text(), "second");
  }
}

}  // namespace
