// Stop waits for the entry that is being applied, and not for the backlog.
#include <gtest/gtest.h>

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <thread>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "raft/runtime/blocking_calls.h"
#include "raft/runtime/groups/group_set.h"
#include "raft/runtime/local_transport.h"
#include "tests/raft/runtime/replica_group.h"
#include "tests/raft/storage/volatile_directory.h"

namespace blixard::raft {
namespace {

class StopTest : public testing::Test {
 protected:
  static constexpr size_t kBacklog = 20;

  void BeforeCallback(Callback callback) {
    if (callback != Callback::kApply || !holds_) return;
    ++held_;
    ReplicaGroup::Await([this] { return !holds_; }, "the release");
  }
  ReplicaGroupOptions SoleVoter(const std::function<void(ReplicaConfig&)>& configure) {
    return {.size = 1,
            .configure = configure,
            .before_callback = [this](uint64_t, Callback callback) { BeforeCallback(callback); }};
  }

  static void WriteBacklog(Replica& replica) {
    for (size_t i = 0; i < kBacklog; ++i)
      ReplicaGroup::Await([&] { return ProposeAndWait(replica, "x").ok(); }, "a write");
  }

  // Releases the entry that is held once all replicas are stopping.
  void StopDuringAnEntry(const std::vector<Replica*>& replicas, const std::function<void()>& stop) {
    ReplicaGroup::Await([this] { return held_ > 0; }, "an entry");
    std::thread stopper(stop);
    for (Replica* replica : replicas) {
      ReplicaGroup::Await(
          [&] {
            auto probe = AcquireRaftProposal();
            probe->request = "probe";
            return absl::IsUnavailable(replica->Propose(probe));
          },
          "the stop");
    }
    holds_ = false;
    stopper.join();
  }

  std::atomic<bool> holds_ = false;
  std::atomic<int> held_ = 0;
};

TEST_F(StopTest, CommittedProposalsEndAsUnknownAndAreAppliedAfterARestart) {
  AnswerBox box;
  ReplicaGroup group(SoleVoter([](ReplicaConfig& config) { config.async_tasks = true; }));
  group.Start(1);
  group.Elect();
  Replica& replica = group.replica(1);
  holds_ = true;
  for (size_t i = 0; i < kBacklog; ++i) {
    const LogIndex before = replica.Status().node.commit_index;
    ASSERT_TRUE(group.Propose(1, absl::StrCat(i), box).ok());
    ReplicaGroup::Await([&] { return replica.Status().node.commit_index > before; }, "a commit");
  }
  std::thread reader([&] { EXPECT_TRUE(absl::IsUnavailable(AwaitReadable(replica))); });
  StopDuringAnEntry({&replica}, [&] { replica.Stop(); });
  reader.join();
  EXPECT_EQ(replica.Status().failure, absl::OkStatus());
  EXPECT_EQ(group.state_machine(1).journal().size(), 1U);
  ASSERT_EQ(box.size(), kBacklog);
  for (const AnswerBox::Answer& answer : box.Await(kBacklog))
    EXPECT_EQ(answer.end, answer.request == "0" ? ProposalEnd::kCommitted : ProposalEnd::kUnknown);
  group.Stop(1);
  group.Start(1);
  group.Elect();
  group.AwaitApplied(kBacklog);
}

TEST_F(StopTest, ReplayEndsAfterOneEntryAndLeavesNoSnapshotOfIt) {
  for (const bool inline_applies : {false, true}) {
    uint64_t snapshot_entries = UINT64_MAX;
    ReplicaGroupOptions options = SoleVoter([&](ReplicaConfig& config) {
      config.inline_applies = inline_applies;
      config.snapshot_entries = snapshot_entries;
    });
    options.snapshots = true;
    ReplicaGroup group(options);
    group.Start(1);
    group.Elect();
    WriteBacklog(group.replica(1));
    group.Stop(1);
    if (!inline_applies) snapshot_entries = 2;  // a task with a snapshot is never inline
    held_ = 0;
    holds_ = true;
    group.Start(1);
    StopDuringAnEntry({&group.replica(1)}, [&] { group.replica(1).Stop(); });
    EXPECT_EQ(group.replica(1).Status().failure, absl::OkStatus());
    EXPECT_EQ(group.state_machine(1).journal().size(), 1U);
    EXPECT_FALSE(group.snapshots(1).HasThrough(LogIndex{1}));
  }
}

TEST_F(StopTest, GroupsThatShareAThreadWaitForOneEntryInAll) {
  constexpr uint64_t kGroups = 4;
  const VolatileDirectory directory;
  LocalTransport wire;
  const auto hub = GroupHub::Create({.self = ReplicaId{1}}, wire).value();
  std::deque<JournalStateMachine> states;
  GroupSet groups({.self = ReplicaId{1}}, *hub, nullptr);
  const auto add = [&](uint64_t id) {
    states.emplace_back(0, [this](Callback callback) { BeforeCallback(callback); });
    return groups
        .Add({.cluster = ClusterId{id},
              .id = ReplicaId{1},
              .voters = {ReplicaId{1}},
              .tick = absl::Milliseconds(5)},
             {.directory = absl::StrCat(directory.path(), "/", id), .reserve_bytes = 0},
             {.state_machine = states.back()},
             [](const absl::Status& failure) { ADD_FAILURE() << failure; })
        .value();
  };
  for (uint64_t id = 1; id <= kGroups; ++id) {
    WriteBacklog(*add(id));
    ASSERT_TRUE(groups.Remove(ClusterId{id}).ok());
  }
  states.clear();
  holds_ = true;
  std::vector<std::shared_ptr<Replica>> handles;
  std::vector<Replica*> replicas;
  for (uint64_t id = 1; id <= kGroups; ++id) {
    replicas.push_back(handles.emplace_back(add(id)).get());
    ReplicaGroup::Await(
        [&] { return held_ > 0 && replicas.back()->Status().node.handed_out_index > LogIndex{2}; },
        "a backlog");
  }
  StopDuringAnEntry(replicas, [&] { groups.Stop(); });
  size_t applied = 0;
  for (const JournalStateMachine& state : states) applied += state.journal().size();
  EXPECT_EQ(applied, 1U);
}

}  // namespace
}  // namespace blixard::raft
