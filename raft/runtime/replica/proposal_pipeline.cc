#include "raft/runtime/replica/proposal_pipeline.h"

#include <glog/logging.h>

#include <algorithm>
#include <iterator>
#include <utility>

#include "absl/time/time.h"
#include "raft/runtime/pool_budgets.h"

namespace blixard::raft {
namespace {

// Requests looked at for one entry; the rest of the backlog goes into the next ones.
constexpr size_t kMaxRequestsPerEntry = 1024;
// More than these return to the pool, where TrimIdle can free them.
constexpr size_t kMaxSpareBatches = 64;

// Where commits take longer, the network is what they wait for, and one more costs it nothing.
constexpr uint64_t kQuickCommitNs = 2'000'000;
// Where replication takes this much longer than the local write, the link gains more by carrying
// several entries at a time than by their merging.
constexpr uint64_t kNearNs = 1'000'000;
// A slower state machine gains more by working while the next entry is replicated.
constexpr uint64_t kQuickApplyNs = 250'000;
// So does a disk with more than this in flight, since the cost of a write then follows its size.
constexpr uint64_t kMaxGatheredBytes = 192 << 10;
// Two of the shortest ticks.
constexpr uint64_t kMinElectionTimeoutNs = 2'000'000;

void WarnIfPlannerBlocked(const ReplicaConfig& config, uint64_t duration_ns) {
  if (duration_ns < kMinElectionTimeoutNs) return;  // spares a quick plan the arithmetic below
  const absl::Duration duration = absl::Nanoseconds(duration_ns);
  LOG_IF(WARNING, duration >= config.tick * config.election_ticks)
      << "replica " << config.id << " of cluster " << config.cluster << ": the planner blocked for "
      << absl::Trunc(duration, absl::Milliseconds(1))
      << ", which stops heartbeats for an election timeout; set ReplicaConfig::async_planning";
}

}  // namespace

ProposalPipeline::ProposalPipeline(const ReplicaConfig& config, RawNode& node, Planner& planner,
                                   StageLatencies& latencies)
    : config_(config),
      node_(node),
      planner_(planner),
      latencies_(latencies),
      batches_(kBatchBudget.pool, kBatchBudget.Configure({.exempt_from_registry_seal = true})) {}

bool ProposalPipeline::wants_proposals() const {
  if (node_.role() != Role::kLeader) return backlog_.empty();
  return planned_ == PlannedState::kValid && waiting() < kMaxRequestsPerEntry;
}

void ProposalPipeline::Take(std::vector<memory::Pooled<RaftProposal>>& proposals) {
  if (proposals.empty()) return;
  if (backlog_.empty()) {
    backlog_.swap(proposals);
    return;
  }
  backlog_.insert(backlog_.end(), std::make_move_iterator(proposals.begin()),
                  std::make_move_iterator(proposals.end()));
  proposals.clear();
}

void ProposalPipeline::Run(const ApplyState& state) {
  FollowLeadership();
  if (!led_term_.has_value()) RefuseBacklog();
  if (has_plan() && IsOvertaken()) DiscardPlannedState();
  gathers_until_ns_ = ComputeGatherDeadline(state);
  do {
    if (task_state_ == TaskState::kDone) FinishTask();
  } while (task_state_ == TaskState::kIdle && StartNextTask(state));
  backlog_.erase(backlog_.begin(), backlog_.begin() + static_cast<ptrdiff_t>(backlog_done_));
  backlog_done_ = 0;
}

PlanTask* ProposalPipeline::TakeTask() {
  if (task_state_ != TaskState::kStarted) return nullptr;
  task_state_ = TaskState::kInFlight;
  return &task_;
}

void ProposalPipeline::OnTaskDone() {
  CHECK(task_state_ == TaskState::kInFlight) << "no planner task is in flight";
  task_state_ = TaskState::kDone;
}

bool ProposalPipeline::blocks_applies() const {
  if (task_state_ == TaskState::kIdle || task_.kind == PlanTask::Kind::kEndTerm) return false;
  return led_term_ != task_.entry.term;
}

// The planned state is rebuilt from the applied state, which must first hold all earlier plans.
void ProposalPipeline::DiscardPlannedState() {
  if (planned_ != PlannedState::kValid) return;
  planned_ = PlannedState::kDiscarded;
  caught_up_at_ = node_.last_index();
  if (has_plan()) planner_.CancelPlan();
}

// Another entry has taken the plan's index, or a leadership transfer has closed the log.
bool ProposalPipeline::IsOvertaken() const {
  if (node_.last_index() + 1 != task_.entry.index) return true;
  return node_.UncommittedBytesLeft() < config_.max_batch_bytes;
}

// Another entry at the index of a pending one means that ours was lost; FollowLeadership, which
// comes before anything new is proposed, ends those.
memory::Pooled<ProposalBatch> ProposalPipeline::TakeBatchOf(EntryId entry) {
  if (pending_.empty()) return {};
  if (pending_.front()->entry != entry) return {};
  committed_at_ns_ = latencies_.NowNanoseconds();
  commit_ns_ = committed_at_ns_ - std::min(committed_at_ns_, pending_.front()->proposed_ns);
  // Capped, so that one slow write of a peer is not taken for distance.
  const uint64_t sample_ns = std::min(commit_ns_ - std::min(commit_ns_, write_ns_), 2 * kNearNs);
  distance_ns_ = (7 * distance_ns_ + sample_ns) / 8;
  return pending_.pop_front();
}

void ProposalPipeline::ReuseBatch(memory::Pooled<ProposalBatch> batch) {
  CHECK(batch->proposals.empty()) << "proposals of entry " << batch->entry.index
                                  << " have not ended";
  if (spare_batches_.size() < kMaxSpareBatches) spare_batches_.push_back(std::move(batch));
}

void ProposalPipeline::EndAll() {
  RefuseBacklog();
  refused_.clear();
  if (std::exchange(task_.in_term, false)) planner_.EndTerm();
  EndPending();
}

void ProposalPipeline::FollowLeadership() {
  std::optional<Term> leads;
  if (node_.role() == Role::kLeader) leads = node_.term();
  if (leads == led_term_) return;
  if (led_term_.has_value()) EndTerm();
  led_term_ = leads;
  if (leads.has_value()) caught_up_at_ = node_.last_index();  // its own empty entry
}

// Decisions of a term die with it: what was not committed is answered "unknown", never proposed
// again.
void ProposalPipeline::EndTerm() {
  DiscardPlannedState();
  if (task_state_ == TaskState::kIdle && planned_ == PlannedState::kDiscarded) {
    StartTask(PlanTask::Kind::kEndTerm);
  }
  EndPending();
}

void ProposalPipeline::EndPending() {
  while (!pending_.empty()) pending_.pop_front()->End(ProposalEnd::kUnknown);
}

bool ProposalPipeline::StartNextTask(const ApplyState& state) {
  switch (planned_) {
    case PlannedState::kNone:
      if (!led_term_.has_value() || state.applied < caught_up_at_) return false;
      StartTask(PlanTask::Kind::kBeginTerm);
      break;
    case PlannedState::kValid:
      if (waiting() == 0 || !HasRoomForAnEntry(state)) return false;
      StartPlan();
      break;
    case PlannedState::kDiscarded:
      StartTask(PlanTask::Kind::kEndTerm);
      break;
  }
  return true;
}

// The proposals stay in the backlog until their entry is appended.
void ProposalPipeline::StartPlan() {
  const size_t end = std::min(backlog_.size(), backlog_done_ + kMaxRequestsPerEntry);
  task_.requests.clear();
  for (size_t i = backlog_done_; i < end; ++i) task_.requests.push_back(backlog_[i]->request);
  if (unplanned_of_wave_ == 0) unplanned_of_wave_ = newest_wave_ = task_.requests.size();
  plan_begun_ns_ = latencies_.NowNanoseconds();
  StartTask(PlanTask::Kind::kPlan);
}

void ProposalPipeline::StartTask(PlanTask::Kind kind) {
  task_.kind = kind;
  task_.entry = {.term = node_.term(), .index = node_.last_index() + 1};
  planned_ = kind == PlanTask::Kind::kEndTerm ? PlannedState::kNone : PlannedState::kValid;
  task_state_ = TaskState::kStarted;
  if (config_.async_planning) return;
  const uint64_t begun_ns =
      kind == PlanTask::Kind::kPlan ? plan_begun_ns_ : latencies_.NowNanoseconds();
  task_.Run(planner_);
  task_state_ = TaskState::kDone;
  WarnIfPlannerBlocked(config_, latencies_.NowNanoseconds() - begun_ns);
}

void ProposalPipeline::FinishTask() {
  if (has_plan() && planned_ == PlannedState::kValid) ProposeEntry();
  refused_.clear();
  task_state_ = TaskState::kIdle;
}

// Many callers propose again as soon as they are answered. If the first of them got an entry of its
// own, they would take turns in two waves from then on, at twice the writes and messages. Stages
// with threads of their own are there to overlap, so they do not wait for each other.
uint64_t ProposalPipeline::ComputeGatherDeadline(const ApplyState& state) {
  if (!led_term_.has_value() || state.waiting_bytes == 0) return 0;
  if (config_.async_planning || config_.async_tasks) return 0;
  if (commit_ns_ > kQuickCommitNs || distance_ns_ > kNearNs) return 0;
  if (state_machine_ns_ > kQuickApplyNs) return 0;
  const uint64_t uncommitted = node_.config().max_uncommitted_bytes - node_.UncommittedBytesLeft();
  if (uncommitted + state.waiting_bytes > kMaxGatheredBytes) return 0;
  const uint64_t deadline_ns = committed_at_ns_ + kQuickCommitNs;
  return latencies_.NowNanoseconds() < deadline_ns ? deadline_ns : 0;
}

// While as many are on their way as wait, those that wait are joined by others: fewer entries mean
// fewer syncs and messages for each proposal. The entries of one wave share those too.
bool ProposalPipeline::IsGathering() const {
  if (pending_.empty() && gathers_until_ns_ == 0) return false;
  if (unplanned_of_wave_ > 0 || commit_ns_ > kQuickCommitNs) return false;
  return waiting() < newest_wave_;
}

// What is planned must also be appended, so everything that could fail is looked at before.
bool ProposalPipeline::HasRoomForAnEntry(const ApplyState& state) {
  if (IsGathering()) return false;
  if (state.waiting_bytes >= config_.max_unapplied_bytes) return false;
  if (node_.UncommittedBytesLeft() < config_.max_batch_bytes) return false;
  if (!next_batch_ && !spare_batches_.empty()) {
    next_batch_ = std::move(spare_batches_.back());
    spare_batches_.pop_back();
  }
  if (!next_batch_) next_batch_ = batches_.Acquire();
  if (!next_batch_) return false;
  if (task_.payload && task_.payload.unique()) return true;
  absl::StatusOr<memory::Buffer> scratch =
      memory::BufferPool::Default().Acquire(config_.max_batch_bytes);
  if (!scratch.ok()) return false;
  task_.payload = *std::move(scratch);
  return true;
}

void ProposalPipeline::ProposeEntry() {
  memory::Pooled<ProposalBatch> batch = std::move(next_batch_);
  memory::Buffer payload = TakePayload(*batch);
  batch->proposed_ns = latencies_.NowNanoseconds();
  latencies_.Record(Stage::kPlan, {.begin_ns = plan_begun_ns_, .end_ns = batch->proposed_ns});
  for (const memory::Pooled<RaftProposal>& proposal : batch->proposals) {
    latencies_.Record(Stage::kQueue, {.begin_ns = proposal->queued_ns, .end_ns = plan_begun_ns_});
  }
  absl::StatusOr<EntryId> entry = node_.Propose(std::move(payload));
  CHECK(entry.ok()) << "the planner wrote an empty or oversized payload: " << entry.status();
  batch->entry = *entry;
  unplanned_of_wave_ -= std::min(unplanned_of_wave_, batch->proposals.size());
  if (distance_ns_ > kNearNs) {  // each entry is a wave of its own
    newest_wave_ = batch->proposals.size();
    unplanned_of_wave_ = 0;
  }
  proposals_ += batch->proposals.size();
  ++entries_;
  pending_.push_back(std::move(batch));
}

// Moves the planned proposals from the backlog into `batch`.
memory::Buffer ProposalPipeline::TakePayload(ProposalBatch& batch) {
  const size_t taken = task_.taken;
  CHECK(taken >= 1 && taken <= task_.requests.size())
      << "planner took " << taken << " of " << task_.requests.size() << " requests";
  for (size_t i = 0; i < taken; ++i) {
    batch.proposals.push_back(std::move(backlog_[backlog_done_++]));
  }
  absl::StatusOr<memory::Buffer> payload =
      memory::BufferPool::Default().AcquireCopy(task_.payload.view());
  // Short of memory: give the large buffer away.
  return payload.ok() ? *std::move(payload) : task_.payload;
}

void ProposalPipeline::RefuseBacklog() {
  for (; backlog_done_ < backlog_.size(); ++backlog_done_) {
    EndProposal(*backlog_[backlog_done_], ProposalEnd::kRefused);
  }
  if (has_plan() && refused_.empty()) refused_.swap(backlog_);
  backlog_.clear();
  backlog_done_ = 0;
  unplanned_of_wave_ = 0;
}

}  // namespace blixard::raft
