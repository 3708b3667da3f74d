// Leaders that plan ahead of what they apply, fall, and are followed by others, under random
// requests: what was planned is what is applied, on every replica.
#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <chrono>
#include <map>
#include <memory>
#include <optional>
#include <random>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "scheduler/replicated/leader/placement_planner.h"
#include "tests/raft/runtime/memory_stream.h"
#include "tests/scheduler/replicated/random_requests.h"
#include "tests/scheduler/replicated/recording_sink.h"

namespace blixard::scheduler {
namespace {

constexpr size_t kReplicas = 3;

// As the log of a group holds it, with what the leader expected of it.
struct LogEntry {
  raft::Term term;
  memory::Buffer payload;
  std::vector<std::optional<Outcome>> predicted;
};

struct Replica {
  explicit Replica(const PlacementOptions& options, PlannerOptions planning = {})
      : machine(options), planner(machine, std::move(planning)) {}

  PlacementStateMachine machine;
  PlacementPlanner planner;
  size_t applied = 0;  // entries of the log
};

// The same nodes under the same ids, with as much left of everything.
bool SameNodes(const Fleet& left, const Fleet& right) {
  if (left.size() != right.size() || left.last_registration() != right.last_registration()) {
    return false;
  }
  for (NodeId id = left.FirstNodeAtOrAfter(kNoNode); id != kNoNode;
       id = left.FirstNodeAtOrAfter(NodeId{static_cast<uint32_t>(id) + 1})) {
    if (!right.Contains(id) || left.spec(id) != right.spec(id) ||
        left.registration(id) != right.registration(id)) {
      return false;
    }
    const size_t row = Fleet::RowOf(id);
    if (left.room(row).free != right.room(row).free || left.room(row).vms != right.room(row).vms) {
      return false;
    }
  }
  return true;
}

template <class Reader>
auto ReadState(const PlacementStateMachine& machine, Reader&& reader) {
  return machine.Read([&](const ClusterState& state, raft::LogIndex) { return reader(state); });
}

std::optional<Outcome> FindPlannedOutcome(const PlacementPlanner& planner, const RequestId& id) {
  const std::optional<KnownRequest> known = planner.planned().FindKnown(id);
  return known ? std::optional(known->outcome) : std::nullopt;
}

struct GroupOptions {
  PlacementOptions placement{};
  RandomRequests::Clients clients = RandomRequests::Clients::kSilent;
  size_t max_remembered = kMaxRememberedRequests;
};

// One log, replicas that apply it each at its own pace, and one leader at a time. Their clocks
// agree on nothing but how fast they run.
class Group {
 public:
  Group(uint64_t seed, const GroupOptions& options)
      : random_(seed),
        requests_(seed, options.clients),
        clients_say_more_(options.clients != RandomRequests::Clients::kSilent),
        payload_bytes_(options.clients >= RandomRequests::Clients::kModern
                           ? std::array<size_t, 2>{4096, 16384}
                           : std::array<size_t, 2>{512, 4096}) {
    for (size_t i = 0; i < kReplicas; ++i) {
      const auto clock = [this, i] { return now_ + std::chrono::hours(i * 1000); };
      replicas_.push_back(std::make_unique<Replica>(
          options.placement,
          PlannerOptions{.clock = clock, .max_remembered = options.max_remembered}));
    }
    Elect();
  }

  void Step() {
    now_ += std::chrono::milliseconds(random_() % 2000);
    const uint64_t kind = random_() % 100;
    if (kind < 50) return PlanEntry();
    if (kind < 98) return ApplySome();
    Fall();
    Elect();
  }

  // Whether nothing has more than it may, and a snapshot gives back all of it.
  void ExpectSoundAndWhole(PlacementStateMachine& machine, const PlacementOptions& options) {
    ReadState(machine, [](const ClusterState& state) {
      const Fleet& fleet = state.ledger().fleet();
      size_t vms = 0;
      for (size_t row = 0; row < fleet.rows(); ++row) vms += fleet.room(row).vms;
      EXPECT_EQ(vms, state.vm_count());
      return 0;
    });
    raft::MemorySink sink;
    ASSERT_TRUE(machine.Freeze()->WriteTo(sink).ok());
    PlacementStateMachine other(options);
    raft::MemorySource source{sink.bytes()};
    const absl::Status restored = other.Restore(source);
    ASSERT_TRUE(restored.ok()) << restored;
    EXPECT_EQ(other.Summary().digest, machine.Summary().digest);
    ReadState(other, [&](const ClusterState& state) {
      EXPECT_EQ(state.digest(), state.ComputeDigestFromScratch());
      ReadState(machine, [&](const ClusterState& before) {
        EXPECT_TRUE(SameNodes(state.ledger().fleet(), before.ledger().fleet()));
        return 0;
      });
      return 0;
    });
    raft::MemorySink again;
    ASSERT_TRUE(other.Freeze()->WriteTo(again).ok());
    EXPECT_TRUE(again.bytes() == sink.bytes()) << "a state has two snapshots";
  }
  PlacementStateMachine& machine() { return replicas_.front()->machine; }

  // Applies everything everywhere and compares what must agree.
  void Settle() {
    for (const auto& replica : replicas_) ApplyThrough(*replica, log_.size());
    ExpectPlannedIsApplied();
    for (const auto& replica : replicas_) {
      const auto digest = [](const ClusterState& state) { return state.digest(); };
      const auto scratch = [](const ClusterState& state) {
        return state.ComputeDigestFromScratch();
      };
      EXPECT_EQ(ReadState(replica->machine, digest), ReadState(replica->machine, scratch));
      EXPECT_EQ(ReadState(replica->machine, digest), ReadState(replicas_.front()->machine, digest));
      EXPECT_TRUE(ReadState(replica->machine, [&](const ClusterState& state) {
        return ReadState(replicas_.front()->machine, [&](const ClusterState& first) {
          return SameNodes(first.ledger().fleet(), state.ledger().fleet());
        });
      }));
    }
  }

  uint64_t count(OutcomeCode code) const {
    const auto at = outcomes_.find(code);
    return at == outcomes_.end() ? 0 : at->second;
  }
  size_t entries() const { return log_.size(); }

 private:
  Replica& leader() { return *replicas_[leader_]; }

  // Index i of the log is entry i + 1: no gaps, as elections' empty entries leave them, are needed
  // here.
  raft::LogIndex IndexOf(size_t entry) const { return {entry + 1}; }

  void Elect() {
    leader_ = random_() % kReplicas;
    ++term_;
    ApplyThrough(leader(), log_.size());
    leader().planner.BeginTerm(term_);
    first_of_term_ = log_.size();
  }

  // What was not applied anywhere may be lost, from any entry on.
  void Fall() {
    leader().planner.EndTerm();
    size_t kept = first_of_term_;
    for (const auto& replica : replicas_) kept = std::max(kept, replica->applied);
    kept += random_() % (log_.size() - kept + 1);
    log_.resize(kept);
  }

  void PlanEntry() {
    std::vector<std::string> requests(1 + random_() % 8);
    for (std::string& request : requests) request = requests_.Next();
    const std::vector<absl::string_view> views(requests.begin(), requests.end());
    LogEntry entry;
    entry.term = term_;
    entry.payload = memory::BufferPool::Default().Acquire(payload_bytes_[random_() % 2]).value();
    const size_t taken = leader().planner.Plan(IndexOf(log_.size()), views, entry.payload);
    // Of a request that is twice in the entry the last is predicted: the first may have been
    // forgotten and executed again in between.
    for (auto at = views.begin(); at != views.begin() + taken; ++at) {
      const bool last = std::find(at + 1, views.begin() + taken, *at) == views.begin() + taken;
      entry.predicted.push_back(last ? Predict(*at) : std::nullopt);
    }
    log_.push_back(std::move(entry));
  }

  std::optional<Outcome> Predict(absl::string_view bytes) {
    const absl::StatusOr<Request> request = DecodeRequest(bytes);
    if (!request.ok()) return Outcome{.code = OutcomeCode::kInvalid};
    if (clients_say_more_) return std::nullopt;  // refusals leave nothing to find
    return FindPlannedOutcome(leader().planner, request->id);
  }

  void ApplySome() {
    Replica& replica = *replicas_[random_() % kReplicas];
    ApplyThrough(replica, replica.applied + random_() % (log_.size() - replica.applied + 1));
  }

  void ApplyThrough(Replica& replica, size_t entries) {
    for (; replica.applied < entries; ++replica.applied) {
      const LogEntry& entry = log_[replica.applied];
      RecordingSink sink;
      replica.machine.Apply({.term = entry.term, .index = IndexOf(replica.applied)},
                            entry.payload.view(), sink);
      ASSERT_EQ(sink.outcomes().size(), entry.predicted.size());
      for (size_t i = 0; i < entry.predicted.size(); ++i) {
        const Outcome& outcome = sink.outcomes()[i];
        ++outcomes_[outcome.code];
        // Nothing: not predicted, or forgotten again within its own entry.
        if (entry.predicted[i]) {
          ASSERT_EQ(outcome, *entry.predicted[i]) << "entry " << IndexOf(replica.applied);
        }
      }
      const StateDigest digest = replica.machine.Summary().digest;
      ASSERT_EQ(digests_.try_emplace(replica.applied, digest).first->second, digest);
    }
  }

  void ExpectPlannedIsApplied() {
    const PlannedState& planned = leader().planner.planned();
    ReadState(leader().machine, [&](const ClusterState& state) {
      EXPECT_TRUE(SameNodes(planned.ledger().fleet(), state.ledger().fleet()));
      EXPECT_EQ(planned.vm_count(), state.vm_count());
      EXPECT_EQ(planned.next_vm_id(), state.next_vm_id());
      return 0;
    });
  }

  std::mt19937_64 random_;
  RandomRequests requests_;
  const bool clients_say_more_;
  const std::array<size_t, 2> payload_bytes_;
  raft::LogClock::TimePoint now_;
  std::vector<std::unique_ptr<Replica>> replicas_;
  std::vector<LogEntry> log_;
  std::map<size_t, StateDigest> digests_;  // of the first replica to apply the entry
  std::map<OutcomeCode, uint64_t> outcomes_;
  size_t leader_ = 0;
  size_t first_of_term_ = 0;
  raft::Term term_;
};

void RunGroups(const PlacementOptions& placement) {
  const GroupOptions options = {.placement = placement};
  std::map<OutcomeCode, uint64_t> seen;
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    SCOPED_TRACE(testing::Message() << "seed " << seed);
    Group group(seed, options);
    for (int step = 0; step < 600; ++step) {
      group.Step();
      if (step % 100 == 99) group.Settle();
      ASSERT_FALSE(testing::Test::HasFailure());
    }
    for (int code = 1; code <= 8; ++code) {
      seen[OutcomeCode{static_cast<uint8_t>(code)}] +=
          group.count(OutcomeCode{static_cast<uint8_t>(code)});
    }
  }
  EXPECT_EQ(seen[OutcomeCode::kConflict], 0u) << "a planner that plans right never conflicts";
  for (const auto& [code, count] : seen) {
    if (code == OutcomeCode::kConflict || code == OutcomeCode::kLimitReached) continue;
    EXPECT_GT(count, 50u) << "the workload does not cover \"" << OutcomeCodeName(code) << "\"";
  }
}

TEST(PlanAndApplyTest, WhatIsPlannedIsWhatIsApplied) {
  RunGroups({.limits = {.remembered_requests = 4000}, .checkpoint_interval = 4});
}

TEST(PlanAndApplyTest, AlsoWhenLimitsAreReached) {
  RunGroups({.limits = {.max_nodes = 6, .max_vms = 15, .remembered_requests = 10},
             .checkpoint_interval = 4});
}

TEST(PlanAndApplyTest, AlsoWhenRequestIdsExpireOrAreReused) {
  std::map<OutcomeCode, uint64_t> seen;
  for (uint64_t seed = 1; seed <= 30; ++seed) {
    SCOPED_TRACE(testing::Message() << "seed " << seed);
    Group group(seed,
                {.placement = {.limits = {.remembered_requests = 4000}, .checkpoint_interval = 4},
                 .clients = RandomRequests::Clients::kMixed,
                 .max_remembered = seed % 2 == 0 ? size_t{40} : kMaxRememberedRequests});
    for (int step = 0; step < 900; ++step) {
      group.Step();
      if (step % 100 == 99) group.Settle();
      ASSERT_FALSE(testing::Test::HasFailure());
    }
    for (int code = 1; code <= 11; ++code) {
      seen[OutcomeCode{static_cast<uint8_t>(code)}] +=
          group.count(OutcomeCode{static_cast<uint8_t>(code)});
    }
  }
  EXPECT_EQ(seen[OutcomeCode::kConflict], 0u) << "a planner that plans right never conflicts";
  for (const OutcomeCode code :
       {OutcomeCode::kBusy, OutcomeCode::kIdReused, OutcomeCode::kIdAnswered}) {
    EXPECT_GT(seen[code], 50u) << "the workload does not cover \"" << OutcomeCodeName(code) << "\"";
  }
}

// Nodes with traits, batches and gangs, groups, quotas, adopted VMs and changes in place.
TEST(PlanAndApplyTest, AlsoWithEverythingThatRequestsCanSay) {
  const PlacementOptions placement = {.checkpoint_interval = 4};
  std::map<OutcomeCode, uint64_t> seen;
  for (uint64_t seed = 1; seed <= 30; ++seed) {
    SCOPED_TRACE(testing::Message() << "seed " << seed);
    Group group(seed, {.placement = placement, .clients = RandomRequests::Clients::kLevel3});
    for (int step = 0; step < 900; ++step) {
      group.Step();
      if (step % 100 != 99) continue;
      group.Settle();
      group.ExpectSoundAndWhole(group.machine(), placement);
      ASSERT_FALSE(testing::Test::HasFailure()) << "step " << step;
    }
    for (uint8_t code = 1; code <= static_cast<uint8_t>(kLastOutcomeCode); ++code) {
      seen[OutcomeCode{code}] += group.count(OutcomeCode{code});
    }
  }
  EXPECT_EQ(seen[OutcomeCode::kConflict], 0u) << "a planner that plans right never conflicts";
  for (const OutcomeCode code :
       {OutcomeCode::kOk, OutcomeCode::kNoFit, OutcomeCode::kNotFound, OutcomeCode::kAlreadyExists,
        OutcomeCode::kNodeNotEmpty, OutcomeCode::kQuota, OutcomeCode::kUnsuitable,
        OutcomeCode::kStaleVersion, OutcomeCode::kBadArgument}) {
    EXPECT_GT(seen[code], 50u) << "the workload does not cover \"" << OutcomeCodeName(code) << "\"";
  }
}

// The planning thread reads while the applying thread applies.
TEST(PlanAndApplyTest, PlanningRunsBesideApplying) {
  constexpr size_t kEntries = 1000;
  constexpr uint64_t kSeed = 11;
  SCOPED_TRACE(testing::Message() << "seed " << kSeed);
  Replica replica({.limits = {.remembered_requests = 64}, .checkpoint_interval = 4});
  std::vector<LogEntry> log(kEntries);
  std::atomic<size_t> planned{0};
  std::vector<std::vector<Outcome>> outcomes(kEntries);
  std::thread applier([&] {
    for (size_t at = 0; at < kEntries; ++at) {
      while (planned.load(std::memory_order_acquire) <= at) std::this_thread::yield();
      RecordingSink sink;
      replica.machine.Apply({.term = {1}, .index = {at + 1}}, log[at].payload.view(), sink);
      outcomes[at] = sink.outcomes();
    }
  });
  RandomRequests requests(kSeed);
  replica.planner.BeginTerm({1});
  for (size_t at = 0; at < kEntries; ++at) {
    const std::vector<std::string> batch = {requests.Next()};
    const std::vector<absl::string_view> views(batch.begin(), batch.end());
    log[at].payload = memory::BufferPool::Default().Acquire(4096).value();
    ASSERT_EQ(replica.planner.Plan({at + 1}, views, log[at].payload), batch.size());
    for (const absl::string_view bytes : views) {
      const absl::StatusOr<Request> request = DecodeRequest(bytes);
      log[at].predicted.push_back(request.ok() ? FindPlannedOutcome(replica.planner, request->id)
                                               : std::nullopt);
    }
    planned.store(at + 1, std::memory_order_release);
  }
  applier.join();
  for (size_t at = 0; at < kEntries; ++at) {
    ASSERT_EQ(outcomes[at].size(), log[at].predicted.size());
    for (size_t i = 0; i < outcomes[at].size(); ++i) {
      if (log[at].predicted[i]) {
        EXPECT_EQ(outcomes[at][i], *log[at].predicted[i]);
      }
    }
  }
  EXPECT_TRUE(ReadState(replica.machine, [&](const ClusterState& state) {
    return SameNodes(state.ledger().fleet(), replica.planner.planned().ledger().fleet());
  }));
}

}  // namespace
}  // namespace blixard::scheduler
