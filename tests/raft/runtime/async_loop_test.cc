// Asynchronous planning and stall detection in a ReplicaLoop that the test drives step by step.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "raft/runtime/pass_through_planner.h"
#include "raft/runtime/replica.h"
#include "raft/runtime/replica/applier.h"
#include "raft/runtime/replica/replica_loop.h"
#include "tests/raft/runtime/stateless_machine.h"

namespace blixard::raft {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

constexpr ReplicaId kSelf{1};
constexpr ReplicaId kPeer{2};
constexpr int kStallTicks = 4;

// Everything around the loop. Records what the loop does to it.
struct Surroundings : Planner, Transport, ProposalListener, StageClock {
  void BeginTerm(Term) override { calls.emplace_back("begin"); }
  void EndTerm() override { calls.emplace_back("end"); }
  void CancelPlan() override { calls.emplace_back("cancel"); }
  size_t Plan(LogIndex index, absl::Span<const absl::string_view> requests,
              memory::Buffer& payload) override {
    calls.push_back(absl::StrCat(requests.front(), "@", index.value));
    return AppendPassThroughRequests(requests, payload);
  }
  void Send(const Message& message) override { sent.push_back(message); }
  void Flush() override {}
  void OnProposalEnd(const RaftProposal&, ProposalEnd end) override { ends.push_back(end); }
  uint64_t NowNanoseconds() override { return 0; }

  std::vector<std::string> calls;
  std::vector<Message> sent;
  std::vector<ProposalEnd> ends;
};

struct IgnoringMachine : StatelessMachine {
  void Apply(EntryId, absl::string_view, OutcomeSink&) override {}
};

// Starts as the leader of two voters in term 1, with entry 1 applied. The peer agrees to
// everything.
class AsyncLoopTest : public ::testing::Test {
 protected:
  void SetUp() override {
    config_.async_planning = true;
    config_.stall_timeout = kStallTicks * config_.tick;
    RestoredLog restored;
    restored.snapshot.configuration.voters = {kSelf, kPeer};
    auto node = RawNode::Create(
        {.cluster = config_.cluster, .id = kSelf, .incarnation = 1, .async_storage_writes = true},
        std::move(restored));
    loop_ = std::make_unique<ReplicaLoop>(
        config_, std::move(node).value(),
        ReplicaLoopParts{.transport = world_, .planner = world_, .latencies = latencies_});
    Request({.kind = ReplicaRequest::Kind::kCampaign});
    RunPlanner();
    ASSERT_THAT(std::exchange(world_.calls, {}), ElementsAre("begin"));
  }

  Message& Receive(MessageType type, Term term) {
    Message& message = *batch_.messages.emplace_back(AcquireMessage());
    message.type = type;
    message.cluster = config_.cluster;
    message.from = kPeer;
    message.to = kSelf;
    message.term = term;
    return message;
  }
  void Reply(const Message& sent) {
    if (sent.to != kPeer) return;
    if (sent.type == MessageType::kPreVote) Receive(MessageType::kPreVoteReply, sent.term);
    if (sent.type == MessageType::kVote) Receive(MessageType::kVoteReply, sent.term);
    if (sent.type == MessageType::kTimeoutNow) peer_was_asked_to_campaign_ = true;
    if (sent.type != MessageType::kAppend) return;
    Message& reply = Receive(MessageType::kAppendReply, sent.term);
    reply.log.index = sent.log.index + sent.entries.size();
    reply.context = sent.context;
  }
  void Write() {
    for (const auto& task : loop_->appends()) {
      for (const Message& promise : task->promises_to_send()) Reply(promise);
    }
    batch_.appended.swap(loop_->appends());
  }

  // Runs everything but the planner.
  void Settle(uint64_t ticks = 0) {
    do {
      ASSERT_TRUE(loop_->Round(batch_, std::exchange(ticks, 0)).ok());
      if (plan_ == nullptr) plan_ = loop_->TakePlanTask();
      for (const Message& sent : std::exchange(world_.sent, {})) Reply(sent);
      if (!disk_hangs_) Write();
      for (const auto& task : loop_->applies()) applier_.Run(*task);
      batch_.applied.swap(loop_->applies());
    } while (!batch_.appended.empty() || !batch_.applied.empty() || !batch_.messages.empty());
  }
  void RunPlanner() {
    for (Settle(); plan_ != nullptr; Settle()) {
      std::exchange(plan_, nullptr)->Run(world_);
      batch_.planned = true;
    }
  }
  void Propose(const std::string& request) {
    RaftProposal& proposal = *batch_.proposals.emplace_back(AcquireRaftProposal());
    proposal.request = request;
    proposal.listener = &world_;
    Settle();
  }
  void Request(ReplicaRequest request) {
    batch_.requests.push_back(std::move(request));
    Settle();
  }
  void AddLearner() {
    Request({.kind = ReplicaRequest::Kind::kChangeMembers,
             .change = {.changes = {{.type = MemberChangeType::kAddLearner, .id = ReplicaId{3}}}}});
  }
  // The peer leads term 2 and has committed entry 2.
  void Depose() {
    Message& append = Receive(MessageType::kAppend, Term{2});
    append.log = {.term = Term{1}, .index = LogIndex{1}};
    append.commit = LogIndex{2};
    append.entries.push_back({.term = Term{2},
                              .index = LogIndex{2},
                              .type = EntryType::kEmpty,
                              .payload_crc32c = 0,
                              .payload = {}});
    Settle();
  }
  Role role() const { return loop_->node().role(); }

  ReplicaConfig config_{.cluster = ClusterId{7}, .id = kSelf};
  Surroundings world_;
  StageLatencies latencies_{world_};
  IgnoringMachine machine_;
  Applier applier_{machine_, EntryId{}, latencies_};
  std::unique_ptr<ReplicaLoop> loop_;
  Inbox::Batch batch_;
  PlanTask* plan_ = nullptr;
  bool disk_hangs_ = false;
  bool peer_was_asked_to_campaign_ = false;
};

TEST_F(AsyncLoopTest, ProposalsThatArriveDuringAPlanShareTheNextEntry) {
  for (const char* request : {"a", "b", "c"}) Propose(request);
  RunPlanner();
  EXPECT_THAT(world_.calls, ElementsAre("a@2", "b@3"));
  EXPECT_EQ(world_.ends, std::vector(3, ProposalEnd::kCommitted));
}

TEST_F(AsyncLoopTest, PlanOvertakenByAnotherEntryIsPlannedAgain) {
  Propose("a");
  AddLearner();  // the change and its confirmation take entries 2 and 3
  RunPlanner();
  EXPECT_THAT(world_.calls, ElementsAre("cancel", "a@2", "end", "begin", "a@4"));
  EXPECT_THAT(world_.ends, ElementsAre(ProposalEnd::kCommitted));
}

TEST_F(AsyncLoopTest, PlannedStateIsRebuiltOnlyAfterEarlierPlansAreApplied) {
  disk_hangs_ = true;
  Propose("a");
  RunPlanner();
  Propose("b");
  AddLearner();
  RunPlanner();
  EXPECT_THAT(world_.calls, ElementsAre("a@2", "cancel", "b@3", "end"));
  disk_hangs_ = false;
  RunPlanner();
  EXPECT_EQ(world_.ends, std::vector(2, ProposalEnd::kCommitted));
}

TEST_F(AsyncLoopTest, PlanOvertakenByATransferIsPlannedAgainIfTheTransferIsAborted) {
  Propose("a");
  Request({.kind = ReplicaRequest::Kind::kTransfer, .to = kPeer});
  RunPlanner();
  EXPECT_THAT(world_.ends, IsEmpty());
  Request({.kind = ReplicaRequest::Kind::kTransfer, .to = kSelf});
  RunPlanner();
  EXPECT_THAT(world_.calls, ElementsAre("cancel", "a@2", "end", "begin", "a@2"));
  EXPECT_THAT(world_.ends, ElementsAre(ProposalEnd::kCommitted));
}

TEST_F(AsyncLoopTest, StepDownRefusesProposalsAtOnceAndKeepsTheirRequestsReadable) {
  Propose("a");
  Depose();
  EXPECT_THAT(world_.ends, ElementsAre(ProposalEnd::kRefused));
  Propose("b");
  RunPlanner();
  EXPECT_THAT(world_.calls, ElementsAre("cancel", "a@2", "end"));
  EXPECT_EQ(world_.ends, std::vector(2, ProposalEnd::kRefused));
}

TEST_F(AsyncLoopTest, EntriesOfTheNextLeaderWaitForThePlanner) {
  Propose("a");
  Depose();
  EXPECT_EQ(applier_.applied(), LogIndex{1});
  RunPlanner();
  EXPECT_EQ(applier_.applied(), LogIndex{2});
}

TEST_F(AsyncLoopTest, PlanOfAnEarlierTermIsDiscardedAfterReelection) {
  Propose("a");
  Depose();
  Request({.kind = ReplicaRequest::Kind::kCampaign});
  Propose("b");
  RunPlanner();
  EXPECT_THAT(world_.calls, ElementsAre("cancel", "a@2", "end", "begin", "b@4"));
  EXPECT_THAT(world_.ends, ElementsAre(ProposalEnd::kRefused, ProposalEnd::kCommitted));
}

TEST_F(AsyncLoopTest, StopDuringAPlanRefusesItsProposalsAndEndsTheTerm) {
  Propose("a");
  loop_->CancelPlan();
  plan_->Run(world_);
  loop_->EndAll();
  EXPECT_THAT(world_.calls, ElementsAre("cancel", "a@2", "end"));
  EXPECT_THAT(world_.ends, ElementsAre(ProposalEnd::kRefused));
}

TEST_F(AsyncLoopTest, LeaderStepsDownWhenItsOldestWriteExceedsTheTimeout) {
  disk_hangs_ = true;
  for (int tick = 0; tick < kStallTicks; ++tick) {
    Propose("a");
    RunPlanner();
    Settle(1);
  }
  EXPECT_EQ(role(), Role::kLeader);
  Settle(1);
  EXPECT_EQ(loop_->Status().stall, "a log write has not finished for 250ms");
  EXPECT_EQ(role(), Role::kFollower);
  EXPECT_TRUE(peer_was_asked_to_campaign_);
  EXPECT_EQ(world_.ends, std::vector(kStallTicks, ProposalEnd::kUnknown));
}

TEST_F(AsyncLoopTest, StalledReplicaCampaignsOnlyAfterItRecovers) {
  Propose("a");
  Settle(kStallTicks + 1);
  const uint64_t campaigns = loop_->Status().node.campaigns;
  Settle(100);
  Receive(MessageType::kTimeoutNow, Term{2});
  Settle();
  EXPECT_EQ(loop_->Status().node.campaigns, campaigns);
  RunPlanner();
  Request({.kind = ReplicaRequest::Kind::kCampaign});
  EXPECT_EQ(role(), Role::kLeader);
}

TEST_F(AsyncLoopTest, PauseOfTheWholeProcessIsNotAStall) {
  Propose("a");
  ASSERT_TRUE(loop_->Round(batch_, 1, /*missed_ticks=*/1000).ok());
  EXPECT_EQ(loop_->Status().stall, "");
}

}  // namespace
}  // namespace blixard::raft
