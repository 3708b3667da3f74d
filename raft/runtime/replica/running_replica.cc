#include "raft/runtime/replica/running_replica.h"

#include <glog/logging.h>

#include <algorithm>
#include <bit>
#include <chrono>
#include <random>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "raft/core/feature_level.h"
#include "raft/core/message_check.h"
#include "raft/runtime/replica/replica_duty.h"
#include "raft/runtime/replica/restore_state.h"
#include "raft/runtime/snapshots/opened_snapshot.h"

namespace blixard::raft {
namespace {

using Clock = std::chrono::steady_clock;

constexpr size_t kMaxQueuedRequests = 64;

RawNodeConfig CoreConfig(const ReplicaConfig& config, const StateMachine& state_machine) {
  std::random_device random;
  return {.cluster = config.cluster,
          .id = config.id,
          .election_ticks = config.election_ticks,
          .heartbeat_ticks = config.heartbeat_ticks,
          .seed = config.seed,
          .incarnation = std::uniform_int_distribution<uint64_t>(1)(random),
          .priority = ElectionPriorityOf(config),
          .max_entry_bytes = config.max_batch_bytes,
          .max_append_bytes = config.max_append_bytes,
          .max_inflight_messages = config.max_inflight_messages,
          .max_inflight_bytes = config.max_inflight_bytes,
          .max_uncommitted_bytes = config.max_uncommitted_bytes,
          .max_applying_bytes = config.max_unapplied_bytes,
          .max_waiting_bytes = config.max_waiting_bytes,
          .max_new_voter_lag = config.max_new_voter_lag,
          .lease = config.lease,
          .announce_commits = false,
          .async_storage_writes = true,
          .newest_level = {.raft = kNewestRaftLevel, .state_machine = state_machine.newest_level()},
          .holds_level = config.holds_level,
          .uses_founding_mark = true};
}

Configuration Bootstrap(const std::vector<ReplicaId>& voters) {
  Configuration configuration{.voters = voters};
  std::sort(configuration.voters.begin(), configuration.voters.end());
  return configuration;
}

Inbox::Bounds BoundsOf(const ReplicaConfig& config) {
  return {.proposals = config.max_queued_proposals,
          .reads = config.max_queued_reads,
          .messages = config.max_queued_messages,
          .requests = kMaxQueuedRequests};
}

// The log's buffers are reused after a snapshot. Each is up to twice as large as its entry.
size_t LogBufferBytes(const ReplicaConfig& config) {
  constexpr uint64_t kMaxBytes = uint64_t{1} << 40;  // the options may be "unlimited"
  return 2 * (std::min(config.snapshot_bytes, kMaxBytes) +
              std::min(config.max_retained_bytes, kMaxBytes));
}

// A planner may fill its whole buffer, whose capacity is a size class of the pool. So that capacity
// must be the limit of an entry.
ReplicaConfig FitBatchToBuffer(ReplicaConfig config, const LogStorage& storage) {
  size_t& bytes = config.max_batch_bytes;
  bytes = std::bit_ceil(std::max(bytes, memory::BufferPool::kMinBlockBytes));
  if (bytes > storage.max_payload_bytes()) bytes /= 2;
  config.max_uncommitted_bytes = std::max(config.max_uncommitted_bytes, bytes);
  return config;
}

}  // namespace

absl::StatusOr<std::unique_ptr<Replica>> RunningReplica::Make(
    const ReplicaConfig& given, const ReplicaParts& parts, RecoveredLog recovered,
    std::function<void(const absl::Status&)> on_failure, SharedRuntime* shared,
    const std::vector<ReplicaId>* initial_voters) {
  if (absl::Status valid = given.Validate(); !valid.ok()) return valid;
  if (given.max_batch_bytes > parts.storage.max_payload_bytes()) {
    return absl::InvalidArgumentError(absl::StrCat(
        "max_batch_bytes: want at most ", parts.storage.max_payload_bytes(),
        " (the largest entry that a segment of the log holds), got ", given.max_batch_bytes));
  }
  const ReplicaConfig config = FitBatchToBuffer(given, parts.storage);
  DiskState disk{
      .storage = parts.storage,
      .log = std::move(recovered),
      .snapshot = std::nullopt,
      .open_snapshot = [&parts](EntryId last) { return OpenData(*parts.snapshots, last); },
      .bootstrap = Bootstrap(initial_voters != nullptr ? *initial_voters : config.voters),
      .checkpoints = config.checkpoints};
  if (parts.snapshots != nullptr) disk.snapshot = parts.snapshots->newest();
  NamedStateMachine state_machine(parts.state_machine, config.cluster, config.id);
  absl::StatusOr<RestoredLog> restored = RestoreState(std::move(disk), state_machine);
  if (!restored.ok()) return restored.status();
  absl::StatusOr<std::unique_ptr<RawNode>> node =
      RawNode::Create(CoreConfig(config, parts.state_machine), *std::move(restored));
  if (!node.ok()) return node.status();
  return std::unique_ptr<Replica>(
      new RunningReplica(config, parts, *std::move(node), std::move(on_failure), shared));
}

// With async_tasks no round can block, so the lane's thread runs the next round itself. That saves
// a wake-up at every stage.
template <class Push>
void RunningReplica::ReturnFromLane(Push push) {
  push(config_.async_tasks ? Inbox::Waking::kNobody : Inbox::Waking::kTaker);
  if (config_.async_tasks) CarryOut();
}

// A leader's apply thread that has nothing else to do proposes what its answers have brought.
void RunningReplica::ReturnApplies(ApplyTasks& tasks) {
  const auto push = [&](Inbox::Waking waking) { inbox_.PushApplied(tasks, waking); };
  if (config_.async_tasks || shared_ != nullptr || leader() != config_.id ||
      apply_lane_.has_queued())
    return ReturnFromLane(push);
  push(Inbox::Waking::kNobody);
  CarryOutAfterApply();
}

RunningReplica::RunningReplica(const ReplicaConfig& config, const ReplicaParts& parts,
                               std::unique_ptr<RawNode> node,
                               std::function<void(const absl::Status&)> on_failure,
                               SharedRuntime* shared)
    : config_(config),
      shared_(shared),
      on_failure_(std::move(on_failure)),
      storage_(parts.storage),
      log_buffers_(memory::BufferPool::Default(),
                   shared == nullptr && parts.snapshots != nullptr ? LogBufferBytes(config) : 0),
      disk_(parts.storage, parts.snapshots,
            config.async_tasks ? DiskMonitor::Mode::kBackground : DiskMonitor::Mode::kInline,
            PoolOf(&SharedRuntime::background)),
      kept_log_(parts.storage, config.max_catch_up_bytes,
                shared != nullptr ? &shared->kept_logs : nullptr),
      state_machine_(parts.state_machine, config.cluster, config.id),
      inbox_(BoundsOf(config)),
      writer_(parts.storage, parts.transport, latencies_),
      applier_(state_machine_, node->snapshot().last, latencies_),
      loop_(config, std::move(node), MakeLoopParts(parts)),
      ticks_(config.id, absl::ToChronoNanoseconds(config.tick), Clock::now()),
      origin_(static_cast<uint64_t>(loop_.required_origin())),
      status_(CurrentStatus()),
      background_(parts.storage, parts.transport, PoolOf(&SharedRuntime::background), &kept_log_),
      storage_lane_(
          [this](AppendTasks& tasks) { WriteOrDefer(tasks); },
          [this](AppendTasks& tasks) {
            ReturnFromLane([&](Inbox::Waking waking) { inbox_.PushAppended(tasks, waking); });
          },
          PoolOf(&SharedRuntime::log)),
      apply_lane_(
          [this](ApplyTasks& tasks) {
            const ReplicaDuty duty = BeginApplyDuty();
            for (std::unique_ptr<ApplyTask>& task : tasks) applier_.Run(*task);
          },
          [this](ApplyTasks& tasks) { ReturnApplies(tasks); }, PoolOf(&SharedRuntime::apply)),
      plan_lane_(MakePlanLane(parts.planner)),
      saver_lane_(MakeSnapshotLane(parts.snapshots, PoolOf(&SharedRuntime::snapshots))),
      copy_lane_(config.checkpoints
                     ? MakeSnapshotLane(parts.snapshots, PoolOf(&SharedRuntime::copies))
                     : nullptr),
      courier_(MakeCourier(parts)) {
  if (shared_ != nullptr) {
    StartShared();
  } else {
    thread_ = std::thread([this] { Run(); });
  }
}

RunningReplica::~RunningReplica() { Stop(); }

ReplicaLoopParts RunningReplica::MakeLoopParts(const ReplicaParts& parts) {
  return {.transport = parts.transport,
          .planner = parts.planner,
          .latencies = latencies_,
          .leadership = parts.leadership,
          .snapshots = parts.snapshots,
          .tell_members =
              [this, &transport = parts.transport](const Configuration& members) {
                shared_ != nullptr ? transport.SetMembers(members)
                                   : background_.TellMembers(members);
              },
          .publish = [this] { Publish(); },
          .succession = {.spare_bytes = [this] { return disk_.ComputeSpareBytes(); },
                         .counts = shared_ != nullptr ? &shared_->leader_counts : nullptr,
                         .balances = shared_ != nullptr && shared_->balances_leaders},
          .history = kept_log_.history(),
          .wake = [this] { inbox_.Wake(); },
          .propose = [this](memory::Pooled<RaftProposal>& proposal) { return Propose(proposal); }};
}

absl::Status RunningReplica::Propose(memory::Pooled<RaftProposal>& proposal) {
  const size_t bytes = proposal->request.size();
  if (bytes == 0 || bytes > config_.max_request_bytes) {
    return absl::InvalidArgumentError(
        absl::StrCat("request: want 1 to ", config_.max_request_bytes, " bytes, got ", bytes));
  }
  const ReplicaId known = leader();
  const bool leads = known == config_.id;
  if (!leads && (!config_.forwards_proposals || known == kNoReplica)) return NotLeading();
  if (leads && disk_.space_is_low()) {
    refused_.fetch_add(1, std::memory_order_relaxed);
    return SpaceError();
  }
  if (!proposal->TakeFrom(share_)) {
    refused_.fetch_add(1, std::memory_order_relaxed);
    return absl::ResourceExhaustedError(
        absl::StrCat("this replica has ", share_.held(),
                     " proposals in flight and the process-wide pool is exhausted; retry later"));
  }
  proposal->queued_ns = clock_.NowNanoseconds();
  const Inbox::Push pushed = inbox_.PushProposal(proposal, WhomToWake());
  if (pushed == Inbox::Push::kTaken) return absl::OkStatus();
  proposal->GiveBackShare();
  if (pushed == Inbox::Push::kStopped) return absl::UnavailableError("this replica has stopped");
  refused_.fetch_add(1, std::memory_order_relaxed);
  return absl::ResourceExhaustedError(absl::StrCat(
      "the proposal queue is full (", config_.max_queued_proposals, " proposals); retry later"));
}

absl::Status RunningReplica::NotLeading() const {
  if (stopping_.load()) return absl::UnavailableError("this replica has stopped");
  const std::string wait = DescribeAwaitedFounders(awaited_founders());
  const std::string reason = config_.forwards_proposals ? "this replica knows no leader"
                                                        : "this replica is not the leader";
  return absl::FailedPreconditionError(wait.empty() ? reason : reason + ": it " + wait);
}

absl::Status RunningReplica::Read(const ReadRequest& read) {
  switch (inbox_.PushRead(read, WhomToWake())) {
    case Inbox::Push::kTaken:
      return absl::OkStatus();
    case Inbox::Push::kStopped:
      return absl::UnavailableError("this replica has stopped");
    case Inbox::Push::kFull:
      reads_refused_.fetch_add(1, std::memory_order_relaxed);
      return absl::ResourceExhaustedError(absl::StrCat(
          "the read queue is full (", config_.max_queued_reads, " reads); retry later"));
  }
  LOG(FATAL) << "no such answer of the inbox";
}

void RunningReplica::Request(ReplicaRequest request) {
  switch (inbox_.PushRequest(request)) {
    case Inbox::Push::kTaken:
      return;
    case Inbox::Push::kStopped:
      return request.End(absl::UnavailableError("this replica has stopped"));
    case Inbox::Push::kFull:
      return request.End(absl::ResourceExhaustedError(absl::StrCat(
          "the request queue is full (", kMaxQueuedRequests, " requests); retry later")));
  }
}

absl::Status RunningReplica::CheckAddress(const Message& message) const {
  if (message.cluster == config_.cluster && message.to == config_.id) {
    return CheckIdentity(GroupIdentity{origin_.load(std::memory_order_relaxed)}, message);
  }
  return absl::InvalidArgumentError(absl::StrCat(
      "message: want cluster ", static_cast<uint64_t>(config_.cluster), " and replica ",
      static_cast<uint64_t>(config_.id), ", got cluster ", static_cast<uint64_t>(message.cluster),
      " and replica ", static_cast<uint64_t>(message.to)));
}

void RunningReplica::Receive(memory::Pooled<Message> message) {
  // A full inbox drops it: to Raft that is a lost message, and its sender repeats it.
  const bool waits = WaitsForTick(*message);
  if (waits ? inbox_.PushMessageQuietly(std::move(message))
            : inbox_.PushMessage(std::move(message)))
    return;
  dropped_queue_full_.fetch_add(1, std::memory_order_relaxed);
}

void RunningReplica::ReceiveFrame(absl::string_view frame) {
  // Chunks do not name their origin, and a replica has no leader in a group that rejects it.
  if (courier_ != nullptr && leader() != kNoReplica) courier_->Receive(frame);
}

void RunningReplica::ReportDropped() { dropped_no_memory_.fetch_add(1, std::memory_order_relaxed); }

void RunningReplica::ReportUnreachable(ReplicaId peer) { inbox_.PushUnreachable(peer); }

void RunningReplica::CheckMayWait(const char* call) const {
  CHECK(!ReplicaDuty::IsFor(this))
      << call << " from a thread of the replica, which it waits for (" << config_.id
      << " of cluster " << config_.cluster
      << "): from a listener, the state machine and on_failure have another thread do it";
}

void RunningReplica::Stop() {
  CheckMayWait("Stop");
  applier_.Stop();
  std::lock_guard lock(stop_mutex_);
  stopping_.store(true);
  inbox_.Stop();
  if (thread_.joinable()) thread_.join();
  if (!failure_job_) return;
  FinishShared();
  failure_job_->Stop();
}

void RunningReplica::Run() {
  const ReplicaDuty duty(this, ReplicaDuty::Kind::kProtocol);
  failure_ = RunUntilStop();
  Finish();
}

void RunningReplica::Finish() {
  // Where the data are gone, that is why something failed, whatever it was.
  const absl::Status place = failure_.ok() ? failure_ : disk_.CheckPlace();
  if (!place.ok()) failure_ = place;
  End();
  if (!failure_.ok() && on_failure_) on_failure_(failure_);
}

// Returns OK when stopped from outside.
absl::Status RunningReplica::RunUntilStop() {
  Inbox::Batch batch;
  while (true) {
    inbox_.Take(ticks_.next(), loop_.wants(), batch);
    // Also when a round of another thread failed: what came since has to be answered.
    RunRound(batch, Runner::kOwnThread);
    if (failure_.ok()) failure_ = TendAfterTick();
    if (!failure_.ok()) return failure_;
    background_.WakeIfWanted();
    AnswerStatus();
    if (batch.stop) return absl::OkStatus();
  }
}

// Whichever round has worked the tick off.
absl::Status RunningReplica::TendAfterTick() {
  if (std::exchange(tended_until_, ticks_.next()) == ticks_.next()) return absl::OkStatus();
  if (absl::Status checked = disk_.Tick(loop_.stalls()); !checked.ok()) return checked;
  // A full disk responds, is reported as full, and is not cured by a restart.
  if (found_disk_full_.exchange(false)) loop_.stalls().ResetAge(StallDetector::Work::kWrite);
  loop_.succession().set_lacks_space(disk_.space_is_low() || log_waits_.load());
  storage_lane_.Resume();
  background_.Tick();
  if (saver_lane_ != nullptr) saver_lane_->Tick();
  if (copy_lane_ != nullptr) copy_lane_->Tick();
  if (courier_ != nullptr) courier_->Tick();
  if (!log_account_) return absl::OkStatus();
  loop_.LimitLog(log_account_->Update(loop_.held_log_bytes()));
  shared_->restores.RetryStart();
  shared_->copies.RetryStart();
  return absl::OkStatus();
}

std::unique_ptr<TaskLane<PlanTask*>> RunningReplica::MakePlanLane(Planner& planner) {
  if (!config_.async_planning) return nullptr;
  return std::make_unique<TaskLane<PlanTask*>>(
      [this, &planner](std::vector<PlanTask*>& tasks) {
        const ReplicaDuty duty = BeginApplyDuty();
        tasks.front()->Run(planner);
      },
      [this](std::vector<PlanTask*>& tasks) {
        tasks.clear();
        ReturnFromLane([this](Inbox::Waking waking) { inbox_.PushPlanned(waking); });
      },
      PoolOf(&SharedRuntime::apply));
}

std::unique_ptr<SnapshotCourier> RunningReplica::MakeCourier(const ReplicaParts& parts) {
  if (parts.snapshots == nullptr) return nullptr;
  SnapshotExchange::Options options;
  options.cluster = config_.cluster;
  options.self = config_.id;
  options.kept_log = &kept_log_;
  // Receivers of every release hold 4 MiB, which include the chunk of their file that is not full.
  options.transfer.window_bytes = (4 << 20) - (2 * options.transfer.chunk_bytes);
  options.transfer.bytes_per_tick = config_.snapshot_bytes_per_tick;
  return std::make_unique<SnapshotCourier>(
      options, *parts.snapshots, parts.transport,
      [this](SnapshotEvents& events) { inbox_.PushSnapshotEvents(events); },
      PoolOf(&SharedRuntime::background));
}

std::unique_ptr<SnapshotLane> RunningReplica::MakeSnapshotLane(SnapshotStore* store,
                                                               WorkerPool* pool) {
  if (store == nullptr) return nullptr;
  return std::make_unique<SnapshotLane>(
      SnapshotLane::Parts{.replica = *this,
                          .inbox = inbox_,
                          .store = *store,
                          .database = state_machine_.AsDurable(),
                          .kept_log = kept_log_,
                          .bytes_per_tick = config_.snapshot_bytes_per_tick},
      pool);
}

// Without disk space or a free descriptor, the replica goes on without its log: it stays readable
// and up. The write is retried at each tick.
void RunningReplica::WriteOrDefer(AppendTasks& tasks) {
  using enum LogWriter::Outcome;
  const ReplicaDuty duty(this, ReplicaDuty::Kind::kTasks);
  const LogWriter::Outcome outcome = log_is_given_up_ ? kDone : writer_.Write(tasks);
  const bool has_waited = log_waits_.exchange(outcome != kDone, std::memory_order_relaxed);
  if (outcome == kDiskFull) {
    LOG_EVERY_N(WARNING, 100) << "the disk of the log is full; waiting for space";
    found_disk_full_.store(true);
  }
  LOG_IF(WARNING, outcome == kNoDescriptor && !has_waited)
      << "the log is waiting for a free file descriptor: " << tasks.front()->status.message();
  if (outcome != kDone) {
    log_is_given_up_ = stopping_.load();
    if (!log_is_given_up_) storage_lane_.Defer();
  }
  // What comes after a batch that was given up would leave a hole, should there be room again.
  if (!log_is_given_up_) return;
  for (std::unique_ptr<AppendTask>& task : tasks) task->is_abandoned = true;
}

absl::Status RunningReplica::SpaceError() const {
  const LogSpace space = disk_.space();
  return absl::ResourceExhaustedError(absl::StrCat("low disk space in ", space.directory, ": ",
                                                   space.free_bytes, " bytes free, ",
                                                   space.wanted_bytes, " required; retry later"));
}

// The lanes finish first, and answer the proposals that they hold.
void RunningReplica::End() {
  stopping_.store(true);
  leader_.store(0, std::memory_order_release);
  inbox_.Stop();
  TellStatus(Goes::kNoFurther);  // callbacks in the threads awaited below may ask
  if (saver_lane_ != nullptr) saver_lane_->Cancel();
  if (copy_lane_ != nullptr) copy_lane_->Cancel();
  loop_.CancelPlan();
  if (plan_lane_ != nullptr) plan_lane_->Stop();
  storage_lane_.Stop();
  apply_lane_.Stop();
  if (saver_lane_ != nullptr) saver_lane_->Stop();
  if (copy_lane_ != nullptr) copy_lane_->Stop();
  if (courier_ != nullptr) courier_->Stop();
  background_.Stop();
  disk_.Stop();
  // Proposals may have come in since the last round; nothing is added after Stop.
  Inbox::Batch rest;
  inbox_.Take(Clock::now(), {}, rest);
  loop_.EndAll();
  PublishAwaitedFounders({});
  kept_log_.Close();
  ProposalBatch refused;
  refused.proposals.swap(rest.proposals);
  refused.End(ProposalEnd::kRefused);
  for (const ReadRequest& read : rest.reads) {
    read.listener->OnReadEnd(read.token, ReadEnd::kRefused, LogIndex{0});
  }
  for (const ReplicaRequest& request : rest.requests) {
    request.End(absl::UnavailableError("this replica has stopped"));
  }
  TellStatus(Goes::kNoFurther);
}

}  // namespace blixard::raft
