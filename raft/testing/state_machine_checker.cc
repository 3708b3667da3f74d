#include "raft/testing/state_machine_checker.h"

#include <algorithm>
#include <array>
#include <deque>
#include <iostream>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "memory_optimization/buffer_pool.h"
#include "raft/core/types.h"
#include "raft/runtime/durable_state_machine.h"
#include "raft/runtime/session_planner.h"
#include "raft/runtime/snapshots/snapshot_access.h"
#include "raft/testing/checker_model.h"
#include "raft/testing/checker_streams.h"

namespace blixard::raft {
namespace {

using checker_internal::DescribeDifference;
using checker_internal::DescribeEvents;
using checker_internal::LoggedEntry;
using checker_internal::Member;
using checker_internal::Outcomes;
using checker_internal::PieceSource;
using checker_internal::Quote;
using checker_internal::StringSink;

constexpr size_t kMembers = 3;
constexpr size_t kMaxLiveViews = 2;
constexpr size_t kFullBatchRequests = 1024;  // at least; as many as a Replica offers at once

// One log, of which the entries after `committed_` exist only on the leader. After the first
// failure, no further step is taken.
class Checker {
 public:
  Checker(const CheckerOptions& options, memory::Buffer& payload)
      : options_(options), payload_(payload) {}

  absl::Status Run() {
    Start(reference_);
    Start(restorer_);
    for (Member& member : members_) Start(member);
    if (ok()) Elect();
    for (size_t step = 0; step < options_.steps && ok(); ++step) {
      RaiseLevelIfDue(step);
      if (!ok()) break;
      // Late, because it may leave a large state.
      step == options_.steps * 9 / 10 ? CommitFullBatch() : Step();
    }
    Commit(last());
    for (Member& member : members_) {
      CatchUp(member, committed_);
      while (ok() && !member.views.empty()) WriteView(member);
      EndTerm(member);
    }
    if (ok()) Replay();
    return failure_;
  }

 private:
  bool ok() const { return failure_.ok(); }
  size_t last() const { return log_.size() - 1; }
  Member& leader() { return members_[leader_]; }
  bool OneIn(uint64_t times) { return random_.Below(times) == 0; }
  size_t Between(size_t low, size_t high) { return low + random_.Below(high - low + 1); }

  void Step() {
    Member& member = members_[random_.Below(kMembers)];
    const uint64_t percent = random_.Below(100);
    if (percent < 32) return Propose(OneIn(16) ? Between(1, 64) : Between(1, 3));
    if (percent < 52) return Commit(Between(committed_, last()));
    if (percent < 74) return CatchUp(member, Between(member.applied, committed_));
    if (percent < 81) return Freeze(member);
    if (percent < 87) return WriteViewAndPerhapsRestart(member);
    if (percent < 92) return InstallSnapshot(member);
    if (percent < 94) return Restart(member);
    if (percent < 96) return Elect();
    if (percent < 98) return DeposeAndReelect();
    options_.config.async_planning ? OvertakePlan() : AppendEmptyEntry();
  }

  // The log and the planner.

  void AppendEmptyEntry() { log_.push_back({.term = term_, .level = log_.back().level}); }

  // Spreads the levels over the first half of the run, and skips some.
  void RaiseLevelIfDue(size_t step) {
    const FeatureLevel newest = {.raft = kNewestRaftLevel,
                                 .state_machine = reference_.parts.state_machine->newest_level()};
    const FeatureLevel now = log_.back().level;
    if (now == newest) return;
    const bool is_late = step >= options_.steps / 2;
    if (!is_late && !OneIn(1 + options_.steps / 4 / (uint64_t{newest.state_machine} + 1))) return;
    const uint32_t next = now.state_machine + (now.raft > 0 ? 1 : 0);
    Raise(is_late || OneIn(8) ? newest : FeatureLevel{newest.raft, next});
  }

  // Within one term, the leader plans before the raise, while it is in flight, and after it.
  void Raise(FeatureLevel level) {
    Propose(Between(1, 3));
    AppendEmptyEntry();
    log_.back().level = level;
    Propose(Between(1, 3));
    Commit(last());
    CatchUp(leader(), committed_);
    Propose(Between(16, 32));
    Commit(last());
  }

  void Elect() {
    const size_t kept = Between(committed_, last());
    // Only another leader overwrites entries.
    ChangeLeader((leader_ + Between(kept < last() ? 1 : 0, kMembers - 1)) % kMembers, kept);
  }

  // The leader's plans are lost, and it leads again before anything else has happened to it.
  void DeposeAndReelect() {
    Propose(Between(1, 8));
    const size_t deposed = leader_;
    ChangeLeader((leader_ + 1) % kMembers, committed_);
    ChangeLeader(deposed, last());
    Propose(Between(1, 8));
    Commit(last());
  }

  // The log ends at entry `kept`, followed by the successor's empty entry.
  void ChangeLeader(size_t successor, size_t kept) {
    if (kept < last()) {
      leader().events.push_back(absl::StrCat("lost its entries ", kept + 1, " to ", last()));
    }
    // An asynchronous EndTerm can come after the entries and snapshots of later leaders.
    if (!options_.config.async_planning || OneIn(2)) EndTerm(leader());
    leader_ = successor;
    EndTerm(leader());
    log_.resize(kept + 1);
    ++term_;
    AppendEmptyEntry();
  }

  void BeginTermIfDue() {
    if (leader().in_term) return;
    Commit(last());
    CatchUp(leader(), committed_);
    if (!ok()) return;
    leader().events.push_back(absl::StrCat("began term ", term_.value, " at entry ", last()));
    leader().parts.planner->BeginTerm(term_);
    leader().in_term = true;
  }

  void EndTerm(Member& member) {
    if (!std::exchange(member.in_term, false)) return;
    member.events.push_back(absl::StrCat("ended its term at entry ", member.applied));
    member.parts.planner->EndTerm();
  }

  // Returns whether the leader can plan at least that many requests, which have that many bytes.
  bool PrepareBatch(size_t requests, size_t bytes = 0) {
    BeginTermIfDue();
    for (size_t added = 0; ok() && (backlog_.size() < requests || added < bytes);) {
      backlog_.push_back(options_.next_request(request_random_, log_[leader().applied].level));
      const size_t size = backlog_.back().size();
      added += size;
      if (size > 0 && size <= options_.config.max_request_bytes) continue;
      failure_ = absl::InvalidArgumentError(absl::StrCat(
          "next_request: want 1 to ", options_.config.max_request_bytes, " bytes, got ", size));
    }
    return ok();
  }

  size_t Plan() {
    const std::vector<absl::string_view> requests(backlog_.begin(), backlog_.end());
    payload_.Resize(0);
    return leader().parts.planner->Plan(LogIndex{last() + 1}, requests, payload_);
  }

  void Propose(size_t requests, size_t bytes = 0) {
    if (!PrepareBatch(requests, bytes)) return;
    const size_t taken = Plan();
    if (taken == 0 || taken > backlog_.size() || payload_.size() == 0) {
      return Fail(leader(), last() + 1,
                  absl::StrCat("Plan took ", taken, " of ", backlog_.size(), " requests and wrote ",
                               payload_.size(), " bytes"));
    }
    AppendEmptyEntry();
    log_.back().planned_by = DescribeEvents(leader());
    log_.back().payload = std::string(payload_.view());
    if (leader().parts.read_planned) log_.back().planned_read = leader().parts.read_planned();
    for (size_t i = 0; i < taken; ++i) {
      log_.back().requests.push_back(
          {std::move(backlog_.front()), "", log_[leader().applied].level});
      backlog_.pop_front();
    }
  }

  // Offers more than fits into an entry, and then the rest.
  void CommitFullBatch() {
    Propose(kFullBatchRequests, payload_.capacity());
    Propose(1);
    Commit(last());
    backlog_.clear();
  }

  void OvertakePlan() {
    if (!PrepareBatch(Between(1, 3))) return;
    const bool is_cancelled_first = OneIn(2);
    if (is_cancelled_first) leader().parts.planner->CancelPlan();
    Plan();
    if (!is_cancelled_first) leader().parts.planner->CancelPlan();
    leader().events.push_back(absl::StrCat("had its plan of entry ", last() + 1, " discarded"));
    AppendEmptyEntry();
    EndTerm(leader());
  }

  // Applying and comparing.

  void Commit(size_t index) {
    while (ok() && committed_ < index) {
      LoggedEntry& entry = log_[++committed_];
      Outcomes outcomes = ApplyNext(reference_);
      for (size_t i = 0; i < entry.requests.size(); ++i) {
        entry.requests[i].outcome = std::move(outcomes.values[i]).value_or("");
        history_.push_back(entry.requests[i]);
      }
      entry.history_size = history_.size();
      entry.saved = Write(reference_, committed_, *reference_.parts.state_machine->Freeze());
      if (reference_.parts.read) entry.read = reference_.parts.read();
      if (const auto planned = std::exchange(entry.planned_read, std::nullopt)) {
        CompareRead(reference_, *planned, "the leader's read_planned");
      }
      CheckInvariant(reference_);
      // The members restore too few snapshots to notice a field that matters at few entries.
      restorer_.events.resize(1);
      if (ok()) RestoreOverState(restorer_, committed_);
    }
  }

  Outcomes ApplyNext(Member& member) {
    const size_t index = ++member.applied;
    const LoggedEntry& entry = log_[index];
    StateMachine& machine = *member.parts.state_machine;
    Outcomes outcomes;
    outcomes.values.resize(entry.requests.size());
    if (entry.level != log_[index - 1].level) {
      member.events.push_back(
          absl::StrCat("reached level ", entry.level.state_machine, " at entry ", index));
      machine.SetLevel(entry.level);
    }
    if (entry.requests.empty()) return outcomes;
    lent_payload_ = entry.payload;
    machine.Apply({.term = entry.term, .index = LogIndex{index}}, lent_payload_, outcomes);
    std::ranges::fill(lent_payload_, '?');  // it was valid during the call only
    if (!outcomes.failure.ok()) Fail(member, index, "Apply failed: " + outcomes.failure.ToString());
    if (outcomes.wrong_position.has_value()) {
      Fail(member, index,
           absl::StrCat("Apply set outcome ", *outcomes.wrong_position,
                        " twice, or beyond its batch of ", entry.requests.size()));
    }
    return outcomes;
  }

  void ApplyAndCompareOutcomes(Member& member) {
    const Outcomes outcomes = ApplyNext(member);
    for (size_t i = 0; i < outcomes.values.size(); ++i) {
      const AppliedRequest& want = log_[member.applied].requests[i];
      const std::string got = outcomes.values[i].value_or("");
      if (got == want.outcome) continue;
      return Fail(member, member.applied,
                  absl::StrCat("the outcome of ", Quote(want.request), " ",
                               DescribeDifference(got, want.outcome)));
    }
  }

  void CatchUp(Member& member, size_t index) {
    while (ok() && member.applied < index) {
      ApplyAndCompareOutcomes(member);
      CheckState(member, "the saved state");
    }
  }

  void CheckState(Member& member, absl::string_view subject) {
    if (member.is_replaying()) return;
    // First, since a difference in text is easier to understand.
    if (ok() && member.parts.read) CompareRead(member, member.parts.read(), "its read");
    if (ok()) CompareView(member, member.applied, *member.parts.state_machine->Freeze(), subject);
    CheckInvariant(member);
  }

  void CompareRead(const Member& member, absl::string_view got, absl::string_view subject) {
    const std::string& want = log_[member.applied].read;
    if (got == want) return;
    Fail(member, member.applied, absl::StrCat(subject, " ", DescribeDifference(got, want)));
  }

  void CheckInvariant(const Member& member) {
    if (!ok() || !member.parts.invariant) return;
    const absl::Status status = member.parts.invariant(
        absl::MakeConstSpan(history_).first(log_[member.applied].history_size));
    if (status.ok()) return;
    Fail(member, member.applied, absl::StrCat("the invariant fails: ", status.message()));
  }

  std::string Write(const Member& member, size_t index, StateView& view) {
    StringSink sink;
    const absl::Status status = view.WriteTo(sink);
    if (!status.ok()) Fail(member, index, "WriteTo failed: " + status.ToString());
    return std::move(sink.bytes);
  }

  void CompareView(const Member& member, size_t index, StateView& view, absl::string_view subject) {
    const std::string bytes = Write(member, index, view);
    if (bytes == log_[index].saved) return;
    Fail(member, index, absl::StrCat(subject, " ", DescribeDifference(bytes, log_[index].saved)));
  }

  // The others are frozen after every entry, which could hide a Freeze that changes the state.
  void Replay() {
    absl::SleepFor(options_.replay_delay);
    Member late = {.name = "the last replica"};
    Start(late);
    late.events.push_back(absl::StrCat("replayed the log ",
                                       absl::FormatDuration(options_.replay_delay),
                                       " later, without a call of Freeze"));
    while (ok() && late.applied < committed_) ApplyAndCompareOutcomes(late);
    CheckState(late, "the saved state, which was not compared at earlier entries,");
  }

  // Snapshots and restarts.

  void Freeze(Member& member) {
    if (member.applied == 0) return;
    if (member.views.size() == kMaxLiveViews) member.views.pop_front();
    const bool is_checkpoint = options_.config.checkpoints && (member.is_replaying() || !OneIn(3));
    member.views.push_back({member.applied, is_checkpoint,
                            SnapshotAccess::Freeze(*member.parts.state_machine,
                                                   MetaOf(member.applied, is_checkpoint))});
  }

  void WriteView(Member& member) {
    if (member.views.empty()) return;
    const auto [index, is_checkpoint, view] = std::move(member.views.front());
    member.views.pop_front();
    member.events.push_back(
        absl::StrCat("wrote the view of entry ", index, " at entry ", member.applied));
    if (DurableStateMachine* const database = member.parts.state_machine->AsDurable()) {
      const absl::Status synced = database->Sync(LogIndex{member.snapshot});
      if (!synced.ok()) return Fail(member, index, "Sync failed: " + synced.ToString());
      member.events.push_back(absl::StrCat("synced, pruning through entry ", member.snapshot));
      if (database->ReadOutcomes(LogIndex{member.snapshot}).ok()) {
        return Fail(member, member.snapshot, "Sync did not delete the entry's outcomes");
      }
      if (OneIn(4)) return;  // the snapshot is lost, so a restart needs all later outcomes
    }
    if (is_checkpoint) return KeepSnapshot(member, index, Write(member, index, *view));
    CompareView(member, index, *view, "the view");
    if (OneIn(4) && !log_[index].saved.empty()) {
      StringSink full;
      full.fails_at = random_.Below(log_[index].saved.size());
      if (view->WriteTo(full).ok()) Fail(member, index, "WriteTo ignored the error of its sink");
      CompareView(member, index, *view, "the view, when written again,");
    }
    KeepSnapshot(member, index, std::nullopt);
  }

  // A missing sync, or pruning too much, shows only until the next snapshot.
  void WriteViewAndPerhapsRestart(Member& member) {
    const bool syncs = options_.config.checkpoints && !member.views.empty();
    WriteView(member);
    if (syncs && ok() && OneIn(2)) Restart(member);
  }

  void KeepSnapshot(Member& member, size_t index, std::optional<std::string> checkpoint) {
    if (index <= member.snapshot) return;
    member.snapshot = index;
    member.checkpoint = std::move(checkpoint);
    ForgetOldStates();
  }

  SnapshotMeta MetaOf(size_t index, bool is_checkpoint = false) const {
    return {.last = {.term = log_[index].term, .index = LogIndex{index}},
            .configuration = {},
            .is_checkpoint = is_checkpoint};
  }

  // Keeps the memory from growing with the product of entries and state.
  void ForgetOldStates() {
    size_t needed = committed_;
    for (const Member& member : members_) {
      needed = std::min(needed, member.snapshot);
      if (!member.views.empty()) needed = std::min(needed, member.views.front().index);
    }
    for (; forgotten_ < needed; ++forgotten_) {
      std::string().swap(log_[forgotten_].saved);
      std::string().swap(log_[forgotten_].read);
    }
  }

  void InstallSnapshot(Member& member) {
    const size_t reached = std::max(member.applied, member.replay_end);
    if (&member == &leader() || reached == committed_) return;
    const size_t index = Between(reached + 1, committed_);
    if (member.applied > 0 && OneIn(8)) return InstallDamagedSnapshot(member, index);
    RestoreOverState(member, index);
  }

  void RestoreOverState(Member& member, size_t index) {
    member.events.push_back(absl::StrCat("restored the snapshot of entry ", index,
                                         " over its state of entry ", member.applied));
    member.checkpoint.reset();
    Restore(member, index);
    DurableStateMachine* const database = member.parts.state_machine->AsDurable();
    if (!ok() || database == nullptr) return;
    if (database->ReadLastEntry().value_or(EntryId{}) == MetaOf(index).last) return;
    Fail(member, index, "RestoreDatabase did not store the last entry");
  }

  void InstallDamagedSnapshot(Member& member, size_t index) {
    const absl::string_view bytes = log_[index].saved;
    if (bytes.empty()) return;
    member.events.push_back(absl::StrCat("got a read error in the snapshot of entry ", index));
    PieceSource source(bytes.substr(0, random_.Below(bytes.size())), random_.Next());
    source.is_damaged = true;
    if (SnapshotAccess::Restore(*member.parts.state_machine, MetaOf(index), source).ok()) {
      return Fail(member, index, "Restore succeeded without the whole snapshot");
    }
    CheckState(member, "the state after a failed Restore");
    if (ok()) Restart(member);  // a failed Restore stops the replica
  }

  void Restore(Member& member, size_t index) {
    StateMachine& machine = *member.parts.state_machine;
    PieceSource source(member.checkpoint ? *member.checkpoint : log_[index].saved, random_.Next());
    const absl::Status status =
        SnapshotAccess::Restore(machine, MetaOf(index, member.checkpoint.has_value()), source);
    if (!status.ok()) return Fail(member, index, "Restore failed: " + status.ToString());
    if (log_[index].level.raft > 0) machine.SetLevel(log_[index].level);
    member.applied = member.snapshot = index;
    CheckState(member, "the restored state");
  }

  void Restart(Member& member) {
    EndTerm(member);
    member.views.clear();
    member.parts.planner = nullptr;  // first, since it may refer to the state machine
    const std::function<CheckedReplica()> reopen = std::move(member.parts.reopen);
    member.parts = {};
    member.events.clear();
    Start(member, options_.config.checkpoints ? reopen : options_.create);
    if (&member == &leader()) Elect();
  }

  void Start(Member& member) { Start(member, options_.create); }

  void Start(Member& member, const std::function<CheckedReplica()>& create) {
    member.applied = 0;
    member.parts = create();
    if (member.parts.state_machine == nullptr) {
      return failure_.Update(absl::InvalidArgumentError("create returned no state machine"));
    }
    if (member.parts.planner == nullptr) {
      // Without a clock, so that a seed always gives the same entries.
      member.parts.planner = MakeDefaultPlanner(*member.parts.state_machine, /*clock=*/nullptr);
    }
    if (member.parts.read_planned && !member.parts.read) {
      return failure_.Update(absl::InvalidArgumentError("with read_planned, a replica needs read"));
    }
    const char* const kind = member.checkpoint ? "checkpoint" : "snapshot";
    member.events.push_back(member.snapshot == 0 ? "started empty"
                                                 : absl::StrCat("restarted from the ", kind,
                                                                " of entry ", member.snapshot));
    OpenDatabase(member);
    if (ok() && member.snapshot > 0) Restore(member, member.snapshot);
  }

  void OpenDatabase(Member& member) {
    const bool checkpoints = options_.config.checkpoints;
    const absl::StatusOr<EntryId> stored =
        SnapshotAccess::Open(*member.parts.state_machine, checkpoints);
    if (absl::IsInvalidArgument(stored.status())) return failure_.Update(stored.status());
    if (checkpoints && !member.parts.reopen) {
      return failure_.Update(
          absl::InvalidArgumentError("with checkpoints, a replica needs reopen"));
    }
    if (!stored.ok()) return Fail(member, 0, "the start failed: " + stored.status().ToString());
    const size_t index = member.replay_end = stored->index.value;
    if (index > 0) member.events.push_back(absl::StrCat("had a database at entry ", index));
    if (index <= committed_ && *stored == MetaOf(index).last) return;
    Fail(member, index,
         absl::StrCat("ReadLastEntry returned term ", stored->term.value,
                      ", which is not that of an applied entry"));
  }

  void Fail(const Member& member, size_t index, absl::string_view problem) {
    std::string message = absl::StrCat("seed ", options_.seed, ", entry ", index, ", ", member.name,
                                       ": ", problem, "\n", DescribeEvents(member));
    if (index <= last() && !log_[index].planned_by.empty()) {
      absl::StrAppend(&message, "\nbefore it planned the entry, ", log_[index].planned_by);
    }
    failure_.Update(absl::InternalError(message));
  }

  const CheckerOptions& options_;
  memory::Buffer& payload_;
  memory::SplitMix random_{options_.seed};
  memory::SplitMix request_random_{random_.Next()};
  absl::Status failure_;

  std::deque<LoggedEntry> log_{1};  // by index; entry 0 is the empty state
  size_t committed_ = 0;
  size_t forgotten_ = 0;  // the entries before it have no `saved` and `read` any more
  std::vector<AppliedRequest> history_;
  std::deque<std::string> backlog_;
  std::string lent_payload_;

  Member reference_ = {.name = "the reference replica"};
  Member restorer_ = {.name = "the replica that restores every snapshot"};
  std::array<Member, kMembers> members_ = {
      {{.name = "replica 1"}, {.name = "replica 2"}, {.name = "replica 3"}}};
  size_t leader_ = 0;
  Term term_;
};

}  // namespace

absl::Status CheckStateMachine(const CheckerOptions& options) {
  if (!options.create || !options.next_request) {
    return absl::InvalidArgumentError("the checker needs both create and next_request");
  }
  if (options.runs == 0) return absl::InvalidArgumentError("runs: want > 0, got 0");
  ReplicaConfig config = options.config;
  config.cluster = ClusterId{1};
  config.id = ReplicaId{1};
  config.voters.clear();
  if (absl::Status valid = config.Validate(); !valid.ok()) return valid;
  absl::StatusOr<memory::Buffer> payload =
      memory::BufferPool::Default().Acquire(config.max_batch_bytes);
  if (!payload.ok()) return payload.status();
  CheckerOptions run = options;
  for (size_t done = 0; done < options.runs; ++done, ++run.seed) {
    std::cerr << absl::StrCat("checking a state machine with seed ", run.seed, "\n");
    if (absl::Status status = Checker(run, *payload).Run(); !status.ok()) return status;
    run.replay_delay = absl::ZeroDuration();
  }
  return absl::OkStatus();
}

}  // namespace blixard::raft
