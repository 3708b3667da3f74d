// A loop whose disk, state machine and snapshots are executed by the test, step by step.
#include "raft/runtime/replica/replica_loop.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "memory_optimization/buffer_pool.h"
#include "raft/core/checksum.h"
#include "raft/core/configuration_change.h"
#include "raft/core/configuration_codec.h"
#include "raft/core/message.h"
#include "raft/runtime/pass_through_planner.h"
#include "raft/runtime/replica.h"
#include "raft/runtime/replica/applier.h"
#include "raft/runtime/snapshots/snapshot_saver.h"
#include "raft/runtime/snapshots/write_pace.h"
#include "tests/raft/runtime/stateless_machine.h"
#include "tests/raft/storage/memory_file_system.h"
#include "tests/raft/storage/snapshot_text.h"

namespace blixard::raft {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

class NoTransport : public Transport {
  void Send(const Message&) override {}
  void Flush() override {}
};

class PlayedClock : public StageClock {
 public:
  uint64_t NowNanoseconds() override { return now_ns_; }
  void Pass(uint64_t milliseconds) { now_ns_ += milliseconds * 1'000'000; }

 private:
  uint64_t now_ns_ = 0;
};

class CountingMachine : public StatelessMachine {
 public:
  void Apply(EntryId, absl::string_view, OutcomeSink&) override {
    ++applied_;
    if (on_apply) on_apply();
  }
  size_t applied() const { return applied_; }

  std::function<void()> on_apply;

 private:
  size_t applied_ = 0;
};

class Answers : public ProposalListener, public ReadListener {
 public:
  void OnProposalEnd(const RaftProposal&, ProposalEnd end) override { proposals.push_back(end); }
  void OnReadEnd(uint64_t, ReadEnd end, LogIndex) override { reads.push_back(end); }

  std::vector<ProposalEnd> proposals;
  std::vector<ReadEnd> reads;
};

// Of a group of one, in office.
class ReplicaLoopTest : public ::testing::Test {
 protected:
  ReplicaLoopTest()
      : store_(SnapshotStore::Open(files_, {.directory = "/snapshots", .cluster = config_.cluster})
                   .value()),
        applier_(state_machine_, EntryId{}, latencies_) {
    config_.snapshot_entries = 10;
    RestoredLog restored;
    restored.snapshot.configuration.voters = config_.voters;
    auto node = RawNode::Create({.cluster = config_.cluster,
                                 .id = config_.id,
                                 .incarnation = 1,
                                 .async_storage_writes = true},
                                std::move(restored))
                    .value();
    node->Campaign();
    loop_.emplace(config_, std::move(node),
                  ReplicaLoopParts{.transport = transport_,
                                   .planner = planner_,
                                   .latencies = latencies_,
                                   .snapshots = store_.get()});
    Settle();
  }

  void Propose(const std::string& request = "x") {
    memory::Pooled<RaftProposal> proposal = AcquireRaftProposal();
    proposal->request = request;
    proposal->listener = &answers_;
    batch_.proposals.push_back(std::move(proposal));
  }
  void Read() { batch_.reads.push_back({.listener = &answers_}); }
  void Ask(ReplicaRequest::Kind kind) {
    ReplicaRequest request{.kind = kind};
    request.done = [this](const absl::Status& end) { requests_.push_back(end); };
    batch_.requests.push_back(std::move(request));
  }

  absl::Status Round() { return loop_->Round(batch_, 0); }

  // After so many proposals have come.
  uint64_t EntriesAfter(size_t proposals) {
    for (size_t i = 0; i < proposals; ++i) Propose();
    EXPECT_TRUE(Round().ok());
    return loop_->Status().counters.entries_proposed;
  }

  // Leaves three proposals committed but not applied, and one that has been waiting for them.
  uint64_t EntriesAfterCommitOfAWave() {
    const uint64_t before = EntriesAfter(3);
    EXPECT_EQ(EntriesAfter(1), before);
    Store();
    return EntriesAfter(0) - before;
  }

  // Stores what was submitted, as `disk` says.
  void Store(const absl::Status& disk = absl::OkStatus()) {
    for (const std::unique_ptr<AppendTask>& task : loop_->appends()) {
      task->status = disk;
      if (task->compact_through) compacted_.push_back(*task->compact_through);
    }
    batch_.appended.swap(loop_->appends());
  }
  void Apply() {
    for (const std::unique_ptr<ApplyTask>& task : loop_->applies()) applier_.Run(*task);
    batch_.applied.swap(loop_->applies());
  }
  // Until nothing is left but tasks of snapshots.
  void Settle() {
    do {
      ASSERT_TRUE(Round().ok());
      Store();
      Apply();
    } while (!batch_.appended.empty() || !batch_.applied.empty());
  }
  void SaveSnapshots() {
    UnlimitedWritePace pace;
    SnapshotSaver saver(*store_, pace);
    for (SnapshotTask& task : std::exchange(loop_->snapshot_tasks(), {})) {
      batch_.snapshot_events.push_back(saver.Execute(task));
    }
  }
  void ProposeMany(size_t count) {
    for (size_t i = 0; i < count; ++i) {
      Propose();
      Settle();
    }
  }

  ReplicaConfig config_{.cluster = ClusterId{7}, .id = ReplicaId{1}, .voters = {ReplicaId{1}}};
  MemoryFileSystem files_;
  std::unique_ptr<SnapshotStore> store_;
  NoTransport transport_;
  PassThroughPlanner planner_;
  PlayedClock clock_;
  StageLatencies latencies_{clock_};
  CountingMachine state_machine_;
  Applier applier_;
  Answers answers_;
  std::vector<absl::Status> requests_;
  std::vector<EntryId> compacted_;
  std::optional<ReplicaLoop> loop_;
  Inbox::Batch batch_;  // destroyed first, because its tasks hold objects of the loop's pool
};

TEST_F(ReplicaLoopTest, ProposalIsStoredThenAppliedThenAnswered) {
  Propose();
  ASSERT_TRUE(Round().ok());
  EXPECT_EQ(loop_->appends().size(), 1u);
  EXPECT_THAT(loop_->applies(), IsEmpty()) << "a lone voter's entry is committed by its disk";
  Store();
  EXPECT_THAT(answers_.proposals, IsEmpty());
  ASSERT_TRUE(Round().ok());
  EXPECT_EQ(loop_->applies().size(), 1u);
  EXPECT_EQ(state_machine_.applied(), 0u);
  Apply();
  EXPECT_THAT(answers_.proposals, ElementsAre(ProposalEnd::kCommitted));
}

TEST_F(ReplicaLoopTest, WorkThatIsOutKeepsLaterWorkFromOvertakingIt) {
  Propose();
  ASSERT_TRUE(Round().ok());
  EXPECT_TRUE(loop_->appends_are_alone());
  AppendTasks out;
  out.swap(loop_->appends());
  Propose();
  ASSERT_TRUE(Round().ok());
  EXPECT_FALSE(loop_->appends_are_alone());
  batch_.appended.swap(out);
  Settle();
  EXPECT_EQ(answers_.proposals.size(), 2u);
}

TEST_F(ReplicaLoopTest, ProposalsGatherWhileAsManyAreOnTheirWay) {
  EXPECT_EQ(EntriesAfter(3), 1u);
  EXPECT_EQ(EntriesAfter(2), 1u) << "they wait for others, or for the commit";
  EXPECT_EQ(EntriesAfter(1), 2u);
  EXPECT_EQ(EntriesAfter(2), 2u);
  Settle();
  EXPECT_EQ(loop_->Status().counters.entries_proposed, 3u);
  EXPECT_EQ(answers_.proposals.size(), 8u);
}

TEST_F(ReplicaLoopTest, WhereCommitsAreSlowNothingWaitsForThem) {
  EXPECT_EQ(EntriesAfter(1), 1u);
  clock_.Pass(50);
  Settle();
  EXPECT_EQ(EntriesAfter(3), 2u);
  EXPECT_EQ(EntriesAfter(1), 3u);
  EXPECT_EQ(EntriesAfter(1), 4u);
  Settle();
  EXPECT_EQ(answers_.proposals.size(), 6u);
}

TEST_F(ReplicaLoopTest, ProposalsDoNotWaitForAnswersWhileCommitsOutlastTheLocalWrite) {
  const auto commit = [this](bool is_write_slow) {
    for (int i = 0; i < 20; ++i) {
      EntriesAfter(1);
      AppendTask& write = *loop_->appends().back();
      clock_.Pass(2);
      write.stored_ns = is_write_slow ? clock_.NowNanoseconds() : write.submitted_ns;
      Settle();
    }
  };
  commit(/*is_write_slow=*/false);
  EXPECT_EQ(EntriesAfterCommitOfAWave(), 1u);
  Settle();
  commit(/*is_write_slow=*/true);
  EXPECT_EQ(EntriesAfterCommitOfAWave(), 0u);
  Settle();
}

TEST_F(ReplicaLoopTest, EntriesOfOneWaveShareAWrite) {
  for (int i = 0; i < 32; ++i) Propose(std::string(4096, 'x'));  // 15 fill an entry
  EXPECT_EQ(EntriesAfter(0), 3u);
  ASSERT_EQ(loop_->appends().size(), 1u);
  EXPECT_EQ(loop_->appends().front()->entries.size(), 3u);
  EXPECT_EQ(EntriesAfter(31), 3u) << "the next wave gathers until it is as large";
  EXPECT_EQ(loop_->wants().min_proposals, 1u);
  EXPECT_EQ(EntriesAfter(1), 4u);
  EXPECT_EQ(loop_->wants().min_proposals, 32u);
  Settle();
  EXPECT_EQ(loop_->wants().min_proposals, 1u);
}

TEST_F(ReplicaLoopTest, ProposalsGatherUntilAQuickApplyHasAnswered) {
  EXPECT_EQ(EntriesAfterCommitOfAWave(), 0u);
  EXPECT_NE(loop_->gathers_until_ns(), 0u);
  Apply();
  EXPECT_EQ(EntriesAfter(1), 2u);
  EXPECT_EQ(loop_->gathers_until_ns(), 0u);
  Settle();
  EXPECT_EQ(loop_->Status().counters.entries_proposed, 2u);
  EXPECT_EQ(answers_.proposals.size(), 5u);
}

TEST_F(ReplicaLoopTest, ProposalsDoNotGatherBehindAnApplyThatHangs) {
  EXPECT_EQ(EntriesAfterCommitOfAWave(), 0u);
  clock_.Pass(2);
  EXPECT_EQ(EntriesAfter(0), 2u);
  Settle();
}

TEST_F(ReplicaLoopTest, SlowStateMachineWorksWhileTheNextEntryIsReplicated) {
  state_machine_.on_apply = [this] { clock_.Pass(1); };
  ProposeMany(1);
  EXPECT_EQ(EntriesAfterCommitOfAWave(), 1u);
  EXPECT_EQ(loop_->gathers_until_ns(), 0u);
  Settle();
}

TEST_F(ReplicaLoopTest, ProposalsDoNotGatherBehindTheApplyOfALargeWave) {
  for (int i = 0; i < 60; ++i) Propose(std::string(4096, 'x'));
  EXPECT_EQ(EntriesAfter(0), 4u);
  EXPECT_EQ(EntriesAfter(1), 4u);
  Store();
  EXPECT_EQ(EntriesAfter(0), 5u);
  Settle();
}

TEST_F(ReplicaLoopTest, FailedDiskOfTheLogEndsIt) {
  Propose();
  ASSERT_TRUE(Round().ok());
  Store(absl::DataLossError("fdatasync: Input/output error"));
  Propose();
  Read();
  Ask(ReplicaRequest::Kind::kForgetLeader);
  const absl::Status failed = Round();
  EXPECT_EQ(failed, absl::DataLossError("fdatasync: Input/output error"));
  EXPECT_THAT(answers_.proposals, ElementsAre(ProposalEnd::kRefused)) << "what came with the news";
  EXPECT_THAT(answers_.reads, ElementsAre(ReadEnd::kRefused));
  EXPECT_THAT(requests_, ElementsAre(failed));
  loop_->EndAll();
  EXPECT_THAT(answers_.proposals, ElementsAre(ProposalEnd::kRefused, ProposalEnd::kUnknown));
}

// Another thread may have run the round that failed, while these came in.
TEST_F(ReplicaLoopTest, WhatComesAfterAFailureIsAnsweredAsWell) {
  Propose();
  ASSERT_TRUE(Round().ok());
  Store(absl::DataLossError("gone"));
  const absl::Status failed = Round();
  Propose();
  Read();
  Ask(ReplicaRequest::Kind::kForgetLeader);
  EXPECT_EQ(Round(), failed);
  EXPECT_THAT(answers_.proposals, ElementsAre(ProposalEnd::kRefused));
  EXPECT_THAT(answers_.reads, ElementsAre(ReadEnd::kRefused));
  EXPECT_THAT(requests_, ElementsAre(failed));
  EXPECT_THAT(batch_.proposals, IsEmpty());
  EXPECT_THAT(loop_->appends(), IsEmpty()) << "the disk is touched no more";
}

TEST_F(ReplicaLoopTest, FailedDiskOfTheSnapshotsEndsItAndSaysSo) {
  Ask(ReplicaRequest::Kind::kTakeSnapshot);
  Settle();
  files_.FailSync(1);
  SaveSnapshots();
  Propose();
  const absl::Status failed = Round();
  EXPECT_FALSE(failed.ok());
  EXPECT_THAT(std::string(failed.message()), HasSubstr("snapshots: /snapshots/"));
  EXPECT_THAT(answers_.proposals, ElementsAre(ProposalEnd::kRefused));
}

TEST_F(ReplicaLoopTest, FullDiskOfTheSnapshotsPutsThemOff) {
  files_.set_capacity_bytes(0);
  ProposeMany(10);
  ASSERT_EQ(loop_->snapshot_tasks().size(), 1u);
  SaveSnapshots();
  ProposeMany(8);
  EXPECT_THAT(loop_->snapshot_tasks(), IsEmpty()) << "not again at once";
  EXPECT_EQ(loop_->Status().counters.snapshots.failed, 1u);
  EXPECT_EQ(loop_->Status().counters.snapshots.taken, 0u);
  files_.set_capacity_bytes(UINT64_MAX);
  ProposeMany(2);
  ASSERT_EQ(loop_->snapshot_tasks().size(), 1u);
  SaveSnapshots();
  Settle();
  EXPECT_EQ(store_->newest()->last.index, loop_->node().snapshot().last.index);
  EXPECT_EQ(answers_.proposals.size(), 20u);
  EXPECT_EQ(loop_->Status().counters.snapshots.failed, 1u);
  EXPECT_EQ(loop_->Status().counters.snapshots.taken, 1u);
}

TEST_F(ReplicaLoopTest, SnapshotIsCountedAlthoughATickFindsItBeforeItsEvent) {
  ProposeMany(10);
  SaveSnapshots();
  ASSERT_TRUE(loop_->Round(batch_, config_.election_ticks).ok());
  EXPECT_EQ(loop_->Status().counters.snapshots.taken, 1U);
}

TEST_F(ReplicaLoopTest, SnapshotThatExistsIsNotCountedAgain) {
  for (int i = 0; i < 2; ++i) {
    Ask(ReplicaRequest::Kind::kTakeSnapshot);
    Settle();
    SaveSnapshots();
    Settle();
    EXPECT_EQ(loop_->Status().counters.snapshots.taken, 1U);
  }
}

// A burst that ends while a snapshot is written must not leave its log to the next burst.
TEST_F(ReplicaLoopTest, OneThatFellDueWhileAnotherWasWrittenIsTakenAtItsEnd) {
  ProposeMany(10);
  ASSERT_EQ(loop_->snapshot_tasks().size(), 1u);
  ProposeMany(11);
  ASSERT_EQ(loop_->snapshot_tasks().size(), 1u) << "one at a time";
  SaveSnapshots();
  Settle();
  ASSERT_EQ(loop_->snapshot_tasks().size(), 1u);
  EXPECT_EQ(loop_->snapshot_tasks()[0].meta.last.index, loop_->node().applied_index());
  ProposeMany(8);
  SaveSnapshots();
  Settle();
  EXPECT_THAT(loop_->snapshot_tasks(), IsEmpty()) << "too few came meanwhile";
}

TEST_F(ReplicaLoopTest, SnapshotsForPeersAreCountedByTheirEnd) {
  for (const absl::Status& end : {absl::OkStatus(), absl::UnavailableError("silent")}) {
    SnapshotEvent event{.kind = SnapshotEvent::Kind::kDelivered};
    event.peer = ReplicaId{2};
    event.status = end;
    batch_.snapshot_events.push_back(std::move(event));
    Settle();
    EXPECT_EQ(loop_->Status().counters.snapshots.sent, 1u);
    EXPECT_EQ(loop_->Status().counters.snapshots.not_sent, end.ok() ? 0u : 1u);
  }
}

TEST_F(ReplicaLoopTest, OneSnapshotIsUnderWayAtATime) {
  ProposeMany(25);
  ASSERT_EQ(loop_->snapshot_tasks().size(), 1u);
  Ask(ReplicaRequest::Kind::kTakeSnapshot);
  Settle();
  EXPECT_EQ(loop_->snapshot_tasks().size(), 1u);
  EXPECT_THAT(requests_, ElementsAre(absl::OkStatus()));
  SaveSnapshots();
  Settle();
  ProposeMany(1);
  EXPECT_EQ(loop_->snapshot_tasks().size(), 1u) << "the next one was due meanwhile";
}

// Should the newest turn out damaged, the older one and the log make the state.
TEST_F(ReplicaLoopTest, LogOnDiskGoesOnFromTheOlderOfTwoSnapshots) {
  std::vector<EntryId> taken;
  for (int i = 0; i < 3; ++i) {
    ProposeMany(10);
    SaveSnapshots();
    Settle();
    taken.push_back(store_->newest()->last);
  }
  EXPECT_THAT(compacted_, ElementsAre(taken[0], taken[1]));
}

// Data come another way; before they are durable the message means nothing.
TEST_F(ReplicaLoopTest, SnapshotMessageWithoutItsDataIsDropped) {
  const auto snapshot_of = [](uint64_t index) {
    memory::Pooled<Message> message = AcquireMessage();
    message->type = MessageType::kSnapshot;
    message->cluster = ClusterId{7};
    message->from = ReplicaId{2};
    message->to = ReplicaId{1};
    message->term = Term{9};
    message->log = MetaOf(index, 8).last;
    const std::string members = Encode(MetaOf(index).configuration);
    message->payload = memory::BufferPool::Default().AcquireCopy(members).value();
    return message;
  };
  batch_.messages.push_back(snapshot_of(50));
  Settle();
  EXPECT_EQ(loop_->node().term(), Term{1});
  ASSERT_TRUE(WriteSnapshot(*store_, MetaOf(50, 8), "").ok());
  batch_.messages.push_back(snapshot_of(50));
  ASSERT_TRUE(Round().ok());
  EXPECT_EQ(loop_->node().term(), Term{9});
  ASSERT_EQ(loop_->appends().size(), 1u);
  EXPECT_EQ(loop_->appends()[0]->snapshot->last, MetaOf(50, 8).last);
}

TEST_F(ReplicaLoopTest, EndAllEndsEverythingOnce) {
  Propose();
  ASSERT_TRUE(Round().ok());  // in the log, not stored
  loop_->EndAll();
  EXPECT_THAT(answers_.proposals, ElementsAre(ProposalEnd::kUnknown));
  loop_->EndAll();
  EXPECT_EQ(answers_.proposals.size(), 1u);
}

// Leads alone: replica 2 was a voter when the snapshot was taken, and was removed since.
class ReturnedVoterTest : public ReplicaLoopTest {
 protected:
  ReturnedVoterTest() {
    RestoredLog restored;
    restored.hard_state = {.term = Term{1}, .commit = LogIndex{2}};
    restored.snapshot.last = {.term = Term{1}, .index = LogIndex{1}};
    restored.snapshot.configuration.voters = {ReplicaId{1}, kReturned};
    restored.applied = LogIndex{1};
    memory::Buffer removal = *memory::BufferPool::Default().AcquireCopy(Encode(
        ConfigurationChange{.changes = {{.type = MemberChangeType::kRemove, .id = kReturned}}}));
    const uint32_t crc = PayloadCrc32c(removal.view());
    restored.entries.push_back({.term = Term{1},
                                .index = LogIndex{2},
                                .type = EntryType::kConfiguration,
                                .payload_crc32c = crc,
                                .payload = std::move(removal)});
    config_.snapshot_entries = 1000;
    auto node = RawNode::Create({.cluster = config_.cluster,
                                 .id = config_.id,
                                 .incarnation = 1,
                                 .max_new_voter_lag = 1000,
                                 .async_storage_writes = true},
                                std::move(restored))
                    .value();
    loop_.emplace(config_, std::move(node),
                  ReplicaLoopParts{.transport = peers_,
                                   .planner = planner_,
                                   .latencies = latencies_,
                                   .snapshots = store_.get()});
    Settle();
    Ask(ReplicaRequest::Kind::kCampaign);
    Settle();
  }

  // Replica 2, with an empty disk, answers what it was sent.
  void AnswerBlank() {
    for (const Message& sent : std::exchange(peers_.messages, {})) {
      if (sent.type != MessageType::kAppend) continue;
      memory::Pooled<Message> reply = AcquireMessage();
      *reply = Message{};
      reply->type = MessageType::kAppendReply;
      reply->cluster = config_.cluster;
      reply->from = kReturned;
      reply->to = config_.id;
      reply->term = sent.term;
      reply->reject = true;
      reply->rejected_index = sent.log.index;
      reply->context = sent.context;
      reply->wants_snapshot = true;
      batch_.messages.push_back(std::move(reply));
    }
  }

  struct KeptMessages final : Transport {
    void Send(const Message& message) override { messages.push_back(message); }
    void Flush() override {}
    std::vector<Message> messages;
  };

  KeptMessages peers_;
  static constexpr ReplicaId kReturned{2};
};

TEST_F(ReturnedVoterTest, OneSnapshotOfAfterItsRemovalIsTakenForIt) {
  ASSERT_EQ(loop_->node().role(), Role::kLeader);
  batch_.requests.push_back(
      {.kind = ReplicaRequest::Kind::kChangeMembers,
       .change = {.changes = {{.type = MemberChangeType::kAddLearner, .id = kReturned}}}});
  Settle();
  for (uint32_t tick = 0; tick <= config_.election_ticks; ++tick) {
    AnswerBlank();
    ASSERT_TRUE(loop_->Round(batch_, 1).ok());
    Store();
    Settle();
  }
  ASSERT_EQ(loop_->snapshot_tasks().size(), 1u);
  SaveSnapshots();
  Settle();
  EXPECT_EQ(loop_->node().snapshot().last.index, loop_->node().applied_index());
  EXPECT_THAT(loop_->snapshot_tasks(), IsEmpty()) << "the one that was written is enough";
}

}  // namespace
}  // namespace blixard::raft
