#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <filesystem>
#include <memory>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/numbers.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "raft/runtime/blocking_calls.h"
#include "raft/runtime/local_transport.h"
#include "raft/runtime/replica_on_disk.h"
#include "raft/runtime/session_request.h"
#include "raft/runtime/session_state_machine.h"
#include "raft/runtime/string_state_machine.h"
#include "tests/raft/runtime/replica_group.h"
#include "tests/raft/storage/volatile_directory.h"

namespace blixard::raft {
namespace {

// The parameter: whether a snapshot covers the requests.
class SessionRecordTest : public testing::TestWithParam<bool> {
 protected:
  enum class Use : uint8_t { kPlain, kSessions, kWrappedSessions };

  struct Tally final : StringStateMachine {
    std::string CarryOut(absl::string_view /*request*/) override { return std::to_string(++count); }
    std::string Save() override { return std::to_string(count); }
    absl::Status Load(absl::string_view state) override {
      if (!absl::SimpleAtoi(state, &count)) return absl::DataLossError("not a count");
      return absl::OkStatus();
    }
    int count = 0;
  };
  // It does not forward AsSessions.
  struct Opaque final : StateMachine {
    explicit Opaque(StateMachine& inner) : inner(inner) {}
    void Apply(EntryId id, absl::string_view payload, OutcomeSink& outcomes) override {
      inner.Apply(id, payload, outcomes);
    }
    std::unique_ptr<StateView> Freeze() override { return inner.Freeze(); }
    absl::Status Restore(SnapshotSource& source) override { return inner.Restore(source); }
    void SetLevel(const FeatureLevel& level) override { inner.SetLevel(level); }
    StateMachine& inner;
  };
  struct Process {
    Tally tally;
    SessionStateMachine sessions{tally, {}};
    Opaque opaque{sessions};
    std::unique_ptr<ReplicaOnDisk> on_disk;
  };

  absl::Status Start(Use use) {
    process_ = nullptr;
    process_ = std::make_unique<Process>();
    StateMachine* machine = &process_->tally;
    if (use == Use::kSessions) machine = &process_->sessions;
    if (use == Use::kWrappedSessions) machine = &process_->opaque;
    auto started = ReplicaOnDisk::Start(
        {.cluster = ClusterId{1},
         .id = ReplicaId{1},
         .voters = {ReplicaId{1}},
         .tick = absl::Milliseconds(2)},
        {.directory = directory_.path(), .reserve_bytes = 0, .segment_bytes = 1 << 20},
        {.transport = network_, .state_machine = *machine}, nullptr);
    if (!started.ok()) return started.status();
    process_->on_disk = *std::move(started);
    ReplicaGroup::Await([&] { return replica().Status().node.origin != kNoIdentity; }, "a leader");
    return absl::OkStatus();
  }
  Replica& replica() { return process_->on_disk->replica(); }

  std::string Commit(const std::string& request) {
    absl::StatusOr<std::string> outcome;
    ReplicaGroup::Await([&] { return (outcome = ProposeAndWait(replica(), request)).ok(); },
                        "a commit");
    return *outcome;
  }
  void Write(Use use) {
    ASSERT_EQ(Start(use), absl::OkStatus());
    std::string request = "plain";
    if (use != Use::kPlain) EncodeSessionRequest({}, request);
    Commit(request);
    if (!GetParam()) return;
    replica().Request({.kind = ReplicaRequest::Kind::kTakeSnapshot});
    ReplicaGroup::Await([&] { return replica().Status().counters.snapshots.taken > 0; },
                        "a snapshot");
  }
  std::string PathOf(const std::string& record) const {
    return directory_.path() + "/wal/SESSIONS-" + record;
  }
  void ExpectRefused(Use use, const std::string& text) {
    const absl::Status refusal = Start(use);
    EXPECT_EQ(refusal.code(), absl::StatusCode::kFailedPrecondition);
    EXPECT_THAT(std::string(refusal.message()), testing::HasSubstr(text));
  }

  const VolatileDirectory directory_;
  LocalTransport network_;
  std::unique_ptr<Process> process_;
};

TEST_P(SessionRecordTest, AddingSessionsIsRefused) {
  Write(Use::kPlain);
  ExpectRefused(Use::kSessions, "written without client sessions");
  ASSERT_EQ(Start(Use::kPlain), absl::OkStatus());
  EXPECT_EQ(Commit("x"), "2");
}

TEST_P(SessionRecordTest, RemovingSessionsIsRefused) {
  Write(Use::kSessions);
  ExpectRefused(Use::kPlain, "written with client sessions");
  EXPECT_EQ(Start(Use::kSessions), absl::OkStatus());
}

TEST_P(SessionRecordTest, ChangeBeforeTheFirstRequestIsRecorded) {
  ASSERT_EQ(Start(Use::kPlain), absl::OkStatus());
  Write(Use::kSessions);
  EXPECT_EQ(Start(Use::kSessions), absl::OkStatus());
  ExpectRefused(Use::kPlain, PathOf("ON"));
}

TEST_P(SessionRecordTest, ChangedWrapperStartsOnceTheNamedFileIsDeleted) {
  Write(Use::kWrappedSessions);
  ExpectRefused(Use::kSessions, "delete " + PathOf("OFF"));
  ASSERT_TRUE(std::filesystem::remove(PathOf("OFF")));
  EXPECT_EQ(Start(Use::kSessions), absl::OkStatus());
  ExpectRefused(Use::kWrappedSessions, "delete " + PathOf("ON"));
}

TEST_P(SessionRecordTest, DirectoryWithoutARecordOpensAndGetsOne) {
  Write(Use::kSessions);
  Commit("a request without a header");
  ASSERT_TRUE(std::filesystem::remove(PathOf("ON")));
  EXPECT_EQ(Start(Use::kSessions), absl::OkStatus());
  ExpectRefused(Use::kPlain, PathOf("ON"));
}

TEST_P(SessionRecordTest, AddingSessionsWithoutARecordFailsAndRecordsNothing) {
  Write(Use::kPlain);
  ASSERT_TRUE(std::filesystem::remove(PathOf("OFF")));
  EXPECT_FALSE(Start(Use::kSessions).ok());
  ASSERT_EQ(Start(Use::kPlain), absl::OkStatus());
  EXPECT_EQ(Commit("x"), "2");
}

TEST_P(SessionRecordTest, TimePassesWithoutAGivenPlanner) {
  Write(Use::kSessions);
  std::string registration;
  EncodeSessionRequest({}, registration);
  ReplicaGroup::Await(
      [&] {
        Commit(registration);
        return process_->sessions.log_time() > LogTime{0};
      },
      "a second of log time");
  EXPECT_GT(process_->sessions.log_time(), LogTime{0});
}

INSTANTIATE_TEST_SUITE_P(Snapshot, SessionRecordTest, testing::Bool());

}  // namespace
}  // namespace blixard::raft
