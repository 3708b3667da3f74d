#include "tests/scheduler/lifecycle/test_cluster.h"

#include <utility>

#include "absl/status/status.h"
#include "glog/logging.h"
#include "scheduler/replicated/format/feature_levels.h"
#include "scheduler/replicated/format/lifecycle_limits.h"
#include "scheduler/replicated/lifecycle/editor/restore.h"
#include "scheduler/replicated/machine/state_snapshot.h"
#include "scheduler/replicated/store/rewinds.h"
#include "tests/raft/runtime/memory_stream.h"
#include "tests/scheduler/lifecycle/invariants.h"

namespace blixard::scheduler::lifecycle {

TestCluster::TestCluster(SimulatedHosts& hosts, const std::string& snapshot,
                         TransitionChecks transitions)
    : hosts_(hosts),
      planner_(
          machine_,
          {.clock = [this] { return now_; },
           .transitions = std::move(transitions),
           .unix_ms = [this] { return now_.time_since_epoch() / std::chrono::milliseconds(1); }}) {
  machine_.SetLevel({.raft = 1, .state_machine = kNewestLevel});
  planner_.set_cold_start(false);
  snapshot.empty() ? BeginTerm() : Restart(snapshot);
  client_id_ += machine_.applied_index().value;
  Try({.op = RequestOp::kDeleteVm, .name = "raises-the-level"});
}

void TestCluster::Set(size_t /*position*/, absl::string_view outcome) {
  const Outcome decoded = DecodeOutcome(outcome.substr(0, kOutcomeBytes)).value();
  reply_ = {.code = decoded.code,
            .id = decoded.created_id(),
            .retry_seconds = decoded.retry_seconds(),
            .message = std::string(outcome.substr(kOutcomeBytes))};
}

void TestCluster::Commit(absl::string_view request) {
  const raft::LogIndex index = machine_.applied_index() + 1;
  memory::Buffer entry = memory::BufferPool::Default().Acquire(kMaxLifecycleDecisionBytes).value();
  planner_.Plan(index, {request}, entry);
  CHECK_LE(entry.size(), kMaxLifecycleDecisionBytes);
  machine_.Apply({.term = term_, .index = index}, entry.view(), *this);
  CHECK_NE(state().last_conflict(), index);
  hosts_.OnCommitted(index, entry.view());
  automation_->OnApplied(entry.view());
  if (!table().cluster().has_pending_hold()) CheckInvariants(state());
  if (!allows_overfull_nodes_) CheckNoNodeIsOverfull(state());
  if (observer_) observer_();
}

TestCluster::Reply TestCluster::Try(const Call& call) {
  Commit(call.Encode({.client_id = client_id_, .sequence = ++sequence_}));
  return reply_;
}

uint64_t TestCluster::Do(const Call& call) {
  const Reply reply = Try(call);
  CHECK(reply.code == OutcomeCode::kOk)
      << call.name << ": " << OutcomeCodeName(reply.code) << ": " << reply.message;
  return reply.id;
}

Prediction TestCluster::DryRun(const Call& call) const {
  return planner_.DryRun(DecodeRequest(call.Encode({1, 1})).value(), [] { return false; }).value();
}

void TestCluster::Wait(int seconds) {
  constexpr int kPollsPerSecond = 10;
  for (; seconds > 0; --seconds) {
    Sleep(1);
    for (const std::string& request : hosts_.Step(machine_, *driver_, now_)) Commit(request);
    RunAutomation();
    for (int i = 0; i < kPollsPerSecond; ++i) {
      const std::optional<std::string> body = driver_->Poll(now_);
      if (!body) break;
      Do({.body = *body});
    }
  }
}

void TestCluster::RunAutomation() {
  for (const std::string& request : automation_->Step(now_)) Commit(request);
}

void TestCluster::Settle() {
  constexpr int kQuietSeconds = 70;
  StateDigest digest;
  for (int round = 0; digest != state().placement_digest(); ++round) {
    CHECK_LT(round, 10) << "the cluster never comes to rest";
    digest = state().placement_digest();
    Wait(kQuietSeconds);
  }
}

std::string TestCluster::Snapshot() const {
  CHECK(state().digest() == state().ComputeDigestFromScratch());
  raft::MemorySink sink;
  CHECK(machine_.CopyState()->WriteTo(sink).ok());
  return sink.bytes();
}

void TestCluster::Restart(const std::string& snapshot) {
  planner_.EndTerm();
  raft::MemorySource source{snapshot};
  const absl::Status restored = machine_.Restore(source);
  CHECK(restored.ok()) << restored;
  BeginTerm();
}

void TestCluster::BeginTerm() {
  planner_.BeginTerm(++term_);
  driver_.emplace(planner_);
  automation_.emplace(planner_, *driver_, hosts_,
                      (uint64_t{2} << 32) + machine_.applied_index().value);
}

void TestCluster::ForceQuorum(const std::string& snapshot) {
  term_.value += kForcedQuorumStep;
  StartCold(snapshot);
  // The service serves no assignment before the leader's first entry.
  Do({.body = driver_->Poll(now_).value()});
}

void TestCluster::StartCold(const std::string& snapshot) {
  for (auto& [name, host] : hosts_.all()) host.agent.listed_at = {};  // the log index may go back
  planner_.set_cold_start(true);
  Restart(snapshot);
}

void TestCluster::RestoreBackup(const std::string& snapshot,
                                std::optional<uint64_t> rehearsal_owner, RestoreMode mode) {
  raft::MemorySource source{snapshot};
  RestoredState backup =
      ReadState(source, {.limits = kSmallMachine.limits,
                         .checkpoint_interval = kSmallMachine.checkpoint_interval})
          .value();
  UpgradeState(*backup.cluster);
  const raft::LogIndex first_index = machine_.applied_index() + restore_gap_;
  PrepareRestoredState(*backup.cluster, first_index, mode);
  term_.value %= kForcedQuorumStep;
  backup.cluster->SkipNumbers(first_index);
  if (rehearsal_owner) PrepareRehearsal(*backup.cluster, *rehearsal_owner);
  raft::MemorySink sink;
  CHECK(WriteState({.cluster = backup.cluster->Freeze(),
                    .checkpoints = backup.checkpoints,
                    .applied = first_index},
                   sink)
            .ok());
  Restart(sink.bytes());
}

}  // namespace blixard::scheduler::lifecycle
