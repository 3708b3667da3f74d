#include "tests/simulation/virtual_replica.h"

#include <glog/logging.h>

#include <algorithm>
#include <chrono>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "memory_optimization/buffer_pool.h"
#include "raft/core/node_status.h"
#include "raft/core/raft_log.h"
#include "raft/runtime/replica/peer_note.h"
#include "raft/runtime/replica/restore_state.h"
#include "raft/runtime/snapshots/opened_snapshot.h"
#include "raft/storage/wal.h"

namespace blixard::raft {
namespace {

// Limits so small that every one of them is met.
ReplicaConfig ConfigOf(const VirtualReplicaOptions& options) {
  const size_t times = options.state.times_larger;
  return {
      .cluster = kSimulatedCluster,
      .id = options.id,
      .voters = options.voters,
      .seed = options.seed,
      .tick = absl::Nanoseconds(kTickTime),
      .priority = options.priority,
      .lease = options.elections.lease,
      .max_request_bytes = 64 * times,
      .max_batch_bytes = 128 * times,
      .max_append_bytes = 512 * times,
      .max_inflight_messages = 8,
      .max_inflight_bytes = 2048 * times,
      .max_uncommitted_bytes = 256 * times,
      .max_unapplied_bytes = 1024 * times,
      .max_waiting_bytes = 1024 * times,
      .snapshot_entries = 60,
      .snapshot_bytes = 4096 * times,
      .max_retained_bytes = 1024 * times,
      .async_planning = options.asynchronous,
      .async_tasks = options.asynchronous,
      .stall_timeout = options.asynchronous ? absl::Milliseconds(1500) : absl::InfiniteDuration(),
      .checkpoints = options.database_checks != nullptr,
      .prefers_log = options.prefers_log,
      .max_catch_up_bytes = options.max_catch_up_bytes,
      .tie_breaker = options.tie_breaker,
      .forwards_proposals = options.forwarding_checks != nullptr};
}

// So small that a snapshot is many pieces, and more than fit the window.
SnapshotExchange::Options ExchangeOptions(const ReplicaConfig& config, size_t times,
                                          KeptLog& kept_log) {
  return {.cluster = config.cluster,
          .self = config.id,
          .transfer = {.chunk_bytes = 96 * times,
                       .window_bytes = 384 * times,
                       .bytes_per_tick = 1024 * times,
                       .retry_ticks = 3,
                       .timeout_ticks = 30},
          .kept_log = &kept_log};
}

RawNodeConfig CoreConfig(const ReplicaConfig& config, const VirtualReplicaOptions& options,
                         uint32_t life, const StateMachine& state) {
  const FeatureLevel newest = {.raft = kNewestRaftLevel, .state_machine = state.newest_level()};
  return {.cluster = config.cluster,
          .id = config.id,
          .election_ticks = config.election_ticks,
          .heartbeat_ticks = config.heartbeat_ticks,
          .seed = config.seed,
          .incarnation = static_cast<uint64_t>(config.id) << 32 | life,
          .priority = ElectionPriorityOf(config),
          .max_entry_bytes = config.max_batch_bytes,
          .max_append_bytes = config.max_append_bytes,
          .max_inflight_messages = config.max_inflight_messages,
          .max_inflight_bytes = config.max_inflight_bytes,
          .max_uncommitted_bytes = config.max_uncommitted_bytes,
          .max_committed_bytes_per_ready = 512 * options.state.times_larger,
          .max_applying_bytes = config.max_unapplied_bytes,
          .max_waiting_bytes = config.max_waiting_bytes,
          .max_new_voter_lag = config.max_new_voter_lag,
          .check_quorum = options.elections.check_quorum,
          .lease = config.lease,
          .async_storage_writes = true,
          .newest_level = life > options.old_lives ? newest : options.state.old_level,
          .uses_founding_mark = life > options.old_lives || options.marks_when_old};
}

WalOptions LogOptions(const ReplicaConfig& config, size_t times) {
  return {.directory = std::string(kLogDirectory),
          .cluster = config.cluster,
          .replica = config.id,
          .segment_bytes = 8 * 1024 * times,
          .reserve_bytes = 16 * 1024 * times};
}

template <class Task>
void MoveTo(std::vector<Task>& from, std::vector<Task>& to) {
  for (Task& task : from) to.push_back(std::move(task));
  from.clear();
}

}  // namespace

VirtualReplica::VirtualReplica(const VirtualReplicaOptions& options,
                               ReplicaSurroundings& surroundings, const ReplicaWatchers& watchers)
    : options_(options),
      config_(ConfigOf(options)),
      surroundings_(surroundings),
      outlet_(*this),
      checks_(watchers.checks),
      coverage_(watchers.coverage),
      latencies_(surroundings),
      desk_(options.id, surroundings) {
  const absl::Status valid = config_.Validate();
  CHECK(valid.ok()) << valid;
  if (config_.forwards_proposals)
    desk_.on_proposal_end =
        std::bind_front(&ForwardingChecks::OnEnd, options.forwarding_checks, id());
}

VirtualReplica::~VirtualReplica() { End(); }

absl::Status VirtualReplica::Start() {
  CHECK(!running());
  absl::Status opened = Open();
  if (!opened.ok()) {
    storage_.reset();
    snapshots_.reset();
    disk_.EndProcess();
  }
  return opened;
}

absl::Status VirtualReplica::Open() {
  absl::StatusOr<OpenedWal> wal = Wal::Open(disk_, memory::BufferPool::Default(),
                                            LogOptions(config_, options_.state.times_larger));
  if (!wal.ok()) return wal.status();
  RecoveredLog& log = wal->recovered;
  if (log.torn_bytes > 0) coverage_.Hit(Rare::kTornTailCut);
  checks_.OnRestart(options_.id,
                    {.hard_state = log.hard_state, .base = log.base, .entries = log.entries});
  checks_.OnStateEmpty(options_.id);
  storage_ = std::make_unique<CheckedStorage>(
      std::move(wal->wal), options_.id,
      CheckedStorage::Watchers{.checks = checks_, .coverage = coverage_});
  absl::StatusOr<std::unique_ptr<SnapshotStore>> store = SnapshotStore::Open(
      disk_, {.directory = std::string(kSnapshotDirectory), .cluster = config_.cluster});
  if (!store.ok()) return store.status();
  snapshots_ = *std::move(store);
  if (!snapshots_->damage().empty()) coverage_.Hit(Rare::kSnapshotSetAside);
  NoteSnapshots();
  DiskState disk = {.storage = *storage_,
                    .log = std::move(log),
                    .snapshot = snapshots_->newest(),
                    .open_snapshot = [this](EntryId last) { return OpenData(*snapshots_, last); },
                    .bootstrap = {.voters = options_.voters},
                    .checkpoints = config_.checkpoints};
  state_machine_ = MakeStateMachine(disk);
  absl::StatusOr<RestoredLog> restored = RestoreState(std::move(disk), *state_machine_);
  if (!restored.ok()) return restored.status();
  ++life_;
  config_.seed = options_.seed + life_;
  absl::StatusOr<std::unique_ptr<RawNode>> node =
      RawNode::Create(CoreConfig(config_, options_, life_, *state_machine_), *restored);
  if (is_old() && absl::IsFailedPrecondition(node.status())) {
    // It was about to leave the group when the level was raised. Its operator does as it says.
    Upgrade();
    node = RawNode::Create(CoreConfig(config_, options_, life_, *state_machine_),
                           *std::move(restored));
  }
  if (!node.ok()) return node.status();
  StartLoop(*std::move(node));
  return absl::OkStatus();
}

std::unique_ptr<KvStateMachine> VirtualReplica::MakeStateMachine(const DiskState& disk) {
  if (has_database()) return OpenDatabase(disk);
  if (options_.state.make == nullptr) return std::make_unique<KvStateMachine>();
  return options_.state.make(options_.id, life_ + 1);
}

void VirtualReplica::NoteSnapshots() {
  const std::optional<SnapshotMeta> newest = snapshots_->newest();
  checks_.OnSnapshotsKept(options_.id, {.newest = newest.has_value() ? newest->last : EntryId{},
                                        .before = snapshots_->fallback().value_or(EntryId{})});
}

void VirtualReplica::StartLoop(std::unique_ptr<RawNode> node) {
  failure_ = absl::OkStatus();
  role_ = Role::kFollower;
  joint_ = node->configuration().IsJoint();
  level_ = node->configuration().feature_level.raft;
  members_ = node->configuration().Members().size();
  preparing_ = courier_wakes_ = false;
  forced_term_ = {};
  const EntryId applied = node->snapshot().last;
  if (applied.index > LogIndex{0}) {
    coverage_.Hit(Rare::kSnapshotRestored);
    checks_.OnRestored(options_.id, applied.index, state_machine_->digest());
    state_machine_->records().clear();
  }
  // Otherwise its replay would wait for a peer, which may be waiting for a full snapshot.
  checks_.Require(node->commit_index() >= database_.content().last.index,
                  "a start does not know that the database's last entry is committed", id(),
                  node->commit_index());
  writer_ = std::make_unique<LogWriter>(*storage_, outlet_, latencies_);
  kept_log_.emplace(*storage_, config_.max_catch_up_bytes);
  feed_checks_.emplace(*node, kept_log_->history(), config_.prefers_log);
  saver_ =
      std::make_unique<SnapshotSaver>(*snapshots_, pace_, state_machine_->AsDurable(), &*kept_log_);
  exchange_ = std::make_unique<SnapshotExchange>(
      ExchangeOptions(config_, options_.state.times_larger, *kept_log_), *snapshots_, outlet_,
      [this] { WakeCourier(); });
  applier_ = std::make_unique<Applier>(*state_machine_, applied, latencies_);
  desk_.Open(*state_machine_);
  loop_ = std::make_unique<ReplicaLoop>(
      config_, std::move(node),
      ReplicaLoopParts{
          .transport = outlet_,
          .planner = state_machine_->planner(),
          .latencies = latencies_,
          .leadership = this,
          .snapshots = snapshots_.get(),
          .succession = {.spare_bytes =
                             [this] { return storage_->space().low() ? uint64_t{0} : UINT64_MAX; }},
          .history = kept_log_->history(),
          .propose = std::bind_front(&VirtualReplica::TakeForwarded, this)});
  loop_->SetAwaitsAllFounders(!options_.founders.empty());
  ticks_.emplace(options_.id, std::chrono::nanoseconds(kTickTime), LocalNow());
  Round();
}

void VirtualReplica::End() {
  if (!running()) return;
  is_ending_ = true;
  desk_.Close();
  loop_->EndAll();
  // What a stage had in hand ends with it.
  for (std::unique_ptr<ApplyTask>& task : applies_) {
    for (ApplyItem& item : task->items) {
      if (item.batch) item.batch->End(ProposalEnd::kUnknown);
    }
  }
  for (memory::Pooled<RaftProposal>& proposal : waiting_) {
    EndProposal(*proposal, ProposalEnd::kRefused);
  }
  for (const ReadRequest& read : waiting_reads_) {
    read.listener->OnReadEnd(read.token, ReadEnd::kRefused, LogIndex{0});
  }
  waiting_.clear();
  waiting_reads_.clear();
  plan_ = nullptr;
  applied_term_ = {};
  applies_.clear();
  appends_.clear();
  snapshot_tasks_.clear();
  copy_task_.reset();
  to_send_.clear();
  frames_.clear();
  batch_ = {};
  loop_.reset();
  applier_.reset();
  saver_.reset();
  exchange_.reset();
  state_machine_.reset();
  writer_.reset();
  feed_checks_.reset();
  kept_log_.reset();
  snapshots_.reset();
  storage_.reset();
  if (desk_.open() != 0) checks_.Fail(absl::StrCat(desk_.open(), " requests were never ended"));
  disk_.EndProcess();
  is_ending_ = false;
}

void VirtualReplica::Fail(absl::Status failure) {
  failure_ = std::move(failure);
  End();
}

TickCounter::TimePoint VirtualReplica::LocalNow() const {
  return TickCounter::TimePoint(TickCounter::Duration(surroundings_.LocalNow(options_.id)));
}

void VirtualReplica::JumpAhead(uint32_t ticks) { Round(ticks); }

void VirtualReplica::OnRemoved() { surroundings_.OnToldOfRemoval(id()); }

void VirtualReplica::Tick() {
  loop_->succession().set_lacks_space(storage_->space_is_low());
  TrimKeptLog();
  // The clients write too little for several checkpoints during one copy.
  if (copy_task_.has_value())
    batch_.requests.push_back({.kind = ReplicaRequest::Kind::kTakeSnapshot});
  if (exchange_->is_active()) {
    exchange_->Tick();
    NoteSnapshots();  // a tick can complete a paced transfer
    WakeCourier();
  }
  Round();
  if (running()) WatchWindows(loop_->node());
}

void VirtualReplica::ReplaceDisk() {
  CHECK(!running());
  disk_.Replace();
  database_ = {};
  has_stored_proposal_ = false;
  options_.voters.clear();
  Upgrade();  // whoever puts in a disk does that, too
  config_.voters.clear();
  checks_.OnDiskReplaced(options_.id);
}

void VirtualReplica::BeginAnew() {
  ReplaceDisk();
  checks_.OnRemovedForGood(options_.id);
}

void VirtualReplica::Deliver(memory::Pooled<Message> message) {
  feed_checks_->OnMessage(*message);
  batch_.messages.push_back(std::move(message));
  const size_t waiting = waiting_.size();
  Round();
  if (running() && waiting_.size() > waiting) Round();  // a peer has forwarded a proposal
}

absl::Status VirtualReplica::TakeForwarded(memory::Pooled<RaftProposal>& proposal) {
  if (storage_->space().low()) return absl::ResourceExhaustedError("low disk space");
  options_.forwarding_checks->OnTaken(*proposal);
  waiting_.push_back(std::move(proposal));
  return absl::OkStatus();
}

void VirtualReplica::Request(const ClientRequest& request) {
  if (request.command.kind == OperationKind::kRead) {
    const RawNode& node = loop_->node();
    if (node.LeaseRead().has_value()) coverage_.Hit(Rare::kReadByLease);
    const bool new_leader =
        node.role() == Role::kLeader && node.log().TermAt(node.commit_index()) != node.term();
    if (new_leader) coverage_.Hit(Rare::kReadPostponed);
    waiting_reads_.push_back(desk_.TakeRead(request));
  } else if (storage_->space().low()) {
    coverage_.Hit(Rare::kSpaceRefusal);
    desk_.Refuse(request);
  } else if (memory::Pooled<RaftProposal> proposal = desk_.TakeProposal(request)) {
    waiting_.push_back(std::move(proposal));
  }
  Round();
}

void VirtualReplica::Request(ReplicaRequest request) {
  batch_.requests.push_back(std::move(request));
  Round();
}

void VirtualReplica::DeliverPiece(const std::string& frame) {
  if (node().leader() == kNoReplica) return;
  frames_.push_back(frame);
  WakeCourier();
}

void VirtualReplica::WakeCourier() {
  if (std::exchange(courier_wakes_, true)) return;
  surroundings_.ScheduleCourier(options_.id);
}

void VirtualReplica::FillBatch() {
  const Inbox::Wants wants = loop_->wants();
  const bool is_overloaded = overload_.queue > 0 && node().role() == Role::kLeader;
  if (is_overloaded && !waiting_.empty()) coverage_.Hit(Rare::kProposalsQueued);
  if (wants.proposals && !is_overloaded) batch_.proposals.swap(waiting_);
  if (wants.reads) batch_.reads.swap(waiting_reads_);
}

void VirtualReplica::TakeWork() {
  const bool appends_idle = appends_.empty();
  MoveTo(loop_->appends(), appends_);
  if (appends_idle && !appends_.empty()) surroundings_.ScheduleAppends(options_.id);
  const bool applies_idle = applies_.empty();
  MoveTo(loop_->applies(), applies_);
  if (applies_idle && !applies_.empty()) surroundings_.ScheduleApplies(options_.id);
  if (PlanTask* const task = loop_->TakePlanTask()) {
    plan_ = task;
    surroundings_.SchedulePlan(options_.id);
  }
  const bool was_idle = snapshot_tasks_.empty();
  for (SnapshotTask& task : loop_->snapshot_tasks()) {
    const bool sends = task.is_for_exchange();
    if (task.kind == SnapshotTask::Kind::kSend) CheckSnapshotSend(task);
    if (task.kind == SnapshotTask::Kind::kResume) CheckResume(task);
    if (task.kind == SnapshotTask::Kind::kCopy) {
      TakeCopy(std::move(task));
    } else {
      (sends ? to_send_ : snapshot_tasks_).push_back(std::move(task));
    }
  }
  loop_->snapshot_tasks().clear();
  if (!to_send_.empty()) WakeCourier();
  if (was_idle && !snapshot_tasks_.empty()) surroundings_.ScheduleSnapshots(options_.id);
  if (!preparing_ && storage_->WantsPrepare()) {
    preparing_ = true;
    surroundings_.SchedulePrepare(options_.id);
  }
}

void VirtualReplica::Round(uint64_t more_ticks) {
  FillBatch();
  const TickCounter::Passed passed = ticks_->CountUntil(LocalNow());
  const bool leased = passed.missed > 0 && loop_->node().LeaseRead().has_value();
  const bool may_compact = passed.ticks + more_ticks > 0 || !batch_.snapshot_events.empty();
  const std::optional<Retention> before =
      may_compact ? std::optional(DescribeRetention()) : std::nullopt;
  absl::Status status = loop_->Round(batch_, passed.ticks + more_ticks, passed.missed);
  if (!status.ok()) return Fail(std::move(status));
  if (database_.failures().any()) checks_.Fail("a replica runs on after its database has failed");
  if (before.has_value()) CheckRetention(*before);
  if (leased && !loop_->node().LeaseRead().has_value()) coverage_.Hit(Rare::kLeaseEndedByStall);
  TakeWork();
  Watch();
}

VirtualReplica::Retention VirtualReplica::DescribeRetention() const {
  const RaftLog& log = node().log();
  Retention retention = {
      .role = node().role(), .base = log.base().index, .handed_out = log.handed_out_index()};
  if (retention.role != Role::kLeader) return retention;
  retention.unneeded = log.last_index();
  for (const PeerStatus& peer : node().GetStatus().peers)
    retention.unneeded = std::min(retention.unneeded, peer.match);
  return retention;
}

// No peer may be sent a snapshot while the log that it misses fits max_retained_bytes. The fault is
// caught where the entries are dropped, since a restart or a new member needs a snapshot anyway.
void VirtualReplica::CheckRetention(const Retention& before) {
  const RaftLog& log = node().log();
  const LogIndex base = log.base().index;
  const bool has_compacted = base > before.base && base <= before.handed_out;  // else installed
  if (!has_compacted || node().role() != before.role ||
      base <= std::max(before.unneeded, DescribeRetention().unneeded))
    return;
  uint64_t retained = 0;
  for (LogIndex index = base + 1; index <= log.last_index(); ++index)
    retained += EntryBytes(log.At(index));
  // The rest allows for the last entry dropped, and the distance between the marks of LogBytes.
  if (retained < config_.max_retained_bytes * 3 / 4)
    checks_.Fail("a peer would need a snapshot although the log that it misses fits");
}

// Here everything leaves the replica, from its loop and from its log.
void VirtualReplica::Outlet::Send(const Message& message) {
  if (replica_.is_ending_) return;
  if (message.type == MessageType::kVote && message.force) replica_.forced_term_ = message.term;
  if (replica_.is_feeding_) replica_.checks_.OnFed(message);
  if (IsPeerNote(message) && ReadPeerNote(message).kind == PeerNote::Kind::kFitnessQuery &&
      replica_.node().last_index() == LogIndex{0})
    replica_.coverage_.Hit(Rare::kOriginAsked);
  if (IsPeerNote(message) && ReadPeerNote(message).kind == PeerNote::Kind::kProposal &&
      replica_.overload_.links > 0)
    replica_.checks_.Fail("a proposal is forwarded although its link has no room");
  replica_.surroundings_.Send(message);
}

ForwardBacklog VirtualReplica::Outlet::forward_backlog(ReplicaId /*peer*/) const {
  if (replica_.overload_.links == 0) return ForwardBacklog::kShort;
  replica_.coverage_.Hit(Rare::kLinkFull);
  return ForwardBacklog::kFull;
}

void VirtualReplica::Outlet::SendFrame(ReplicaId to, absl::string_view frame) {
  replica_.surroundings_.SendPiece({.from = replica_.options_.id, .to = to, .frame = frame});
}

std::vector<ReplicaId> VirtualReplica::Outlet::ListConfiguredPeers() const {
  std::vector<ReplicaId> peers = replica_.options_.founders;
  std::erase(peers, replica_.id());
  peers.resize((peers.size() + 1) / 2);  // so that the leader is often a stranger
  return peers;
}

void VirtualReplica::Watch() {
  const RawNode& node = loop_->node();
  if (node.role() != role_) {
    if (role_ == Role::kLeader) {
      coverage_.Hit(Rare::kLeaderDeposed);
      if (loop_->stalls().stalled()) coverage_.Hit(Rare::kStalledLeaderDeposed);
      if (!node.configuration().HasVoter(node.id())) coverage_.Hit(Rare::kLeaderRemoved);
    }
    role_ = node.role();
    if (role_ == Role::kLeader) {
      coverage_.Hit(Rare::kLeaderElected);
      if (node.term() == forced_term_) coverage_.Hit(Rare::kTransferDone);
    }
  }
  if (role_ == Role::kLeader && loop_->stalls().stalled() &&
      node.configuration().voters.size() > 1) {
    checks_.Fail("a stalled replica leads although there are other voters");
  }
  if (!node.awaited_founders().empty()) coverage_.Hit(Rare::kFounderAwaited);
  WatchMembers(node);
  WatchLimits(node);
  checks_.OnStep(node, node.configuration());
}

void VirtualReplica::WatchLimits(const RawNode& node) {
  const RaftLog& log = node.log();
  if (log.handed_out_index() < std::min(log.commit_index(), log.stable_index())) {
    coverage_.Hit(Rare::kApplyingFull);
  }
  if (node.role() != Role::kLeader) return;
  const bool full = node.UncommittedBytesLeft() < config_.max_batch_bytes;
  if (full && !waiting_.empty()) coverage_.Hit(Rare::kUncommittedFull);
}

// Allocates, so not after everything.
void VirtualReplica::WatchWindows(const RawNode& node) {
  if (node.role() != Role::kLeader) return;
  for (const PeerStatus& peer : node.GetStatus().peers) {
    const bool full =
        peer.paused == PauseReason::kInflightMessages || peer.paused == PauseReason::kInflightBytes;
    if (full) coverage_.Hit(Rare::kWindowFull);
  }
}

void VirtualReplica::WatchMembers(const RawNode& node) {
  const Configuration& now = node.configuration();
  if (now.feature_level.raft > level_) {
    level_ = now.feature_level.raft;
    coverage_.Hit(Rare::kLevelRaised);
  }
  if (now.IsJoint() != joint_) {
    joint_ = now.IsJoint();
    coverage_.Hit(joint_ ? Rare::kJointEntered : Rare::kJointLeft);
  }
  const size_t members = now.voters.size() + now.learners.size();
  if (members == members_) return;
  coverage_.Hit(members > members_ ? Rare::kMemberAdded : Rare::kMemberRemoved);
  members_ = members;
}

void VirtualReplica::RunAppends() {
  if (writer_->Write(appends_) == LogWriter::Outcome::kDiskFull) {
    coverage_.Hit(Rare::kDiskFullWait);
    feed_checks_->OnShortage();
    return surroundings_.ScheduleAppends(options_.id);
  }
  for (const std::unique_ptr<AppendTask>& task : appends_) {
    has_stored_proposal_ |=
        options_.marks_when_old && task->status.ok() &&
        std::ranges::count(task->entries, EntryType::kCommand, &Entry::type) > 0;
  }
  batch_.appended.swap(appends_);
  Round();
}

void VirtualReplica::RunApplies() {
  for (std::unique_ptr<ApplyTask>& task : applies_) {
    applier_->Run(*task);
    applied_term_ = task->applied.term;
    if (task->status.ok() || has_database()) ReportApplied(*task);
    CheckFreeze(*task);
    state_machine_->records().clear();
  }
  batch_.applied.swap(applies_);
  Round();
}

void VirtualReplica::RunPlan() {
  CheckPlannerContract();
  std::exchange(plan_, nullptr)->Run(state_machine_->planner());
  batch_.planned = true;
  Round();
}

void VirtualReplica::CheckPlannerContract() {
  const bool begins = plan_->kind == PlanTask::Kind::kBeginTerm;
  if (begins == plan_->in_term) checks_.Fail("BeginTerm and EndTerm do not alternate");
  if (plan_->kind == PlanTask::Kind::kEndTerm) return;
  if (applied_term_ != plan_->entry.term) checks_.Fail("a planner sees the state of another term");
  if (node().role() != Role::kLeader || node().term() != plan_->entry.term) {
    coverage_.Hit(Rare::kPlanOutlivedTerm);
  } else if (begins) {
    for (LogIndex index = applied() + 1; index <= node().last_index(); ++index) {
      if (node().log().At(index).type != EntryType::kCommand) continue;
      checks_.Fail("BeginTerm is called with a command in flight");
    }
  } else if (node().last_index() >= plan_->entry.index) {
    coverage_.Hit(Rare::kPlanOvertaken);
  }
}

void VirtualReplica::RunPrepare() {
  preparing_ = storage_->PrepareStep();
  if (preparing_) surroundings_.SchedulePrepare(options_.id);
}

void VirtualReplica::RunSnapshots() {
  for (SnapshotTask& task : snapshot_tasks_) {
    const bool writes = task.kind == SnapshotTask::Kind::kWrite;
    if (writes) CheckSnapshotWrite(task.meta);
    batch_.snapshot_events.push_back(saver_->Execute(task));
    if (writes && batch_.snapshot_events.back().status.ok()) coverage_.Hit(Rare::kSnapshotWritten);
  }
  snapshot_tasks_.clear();
  if (absl::Status status = snapshots_->status(); !status.ok()) return Fail(std::move(status));
  NoteSnapshots();
  Round();
}

// As the runtime's courier does.
void VirtualReplica::RunCourier() {
  courier_wakes_ = false;
  SnapshotEvents events;
  for (SnapshotTask& task : std::exchange(to_send_, {})) {
    if (task.kind == SnapshotTask::Kind::kSend) coverage_.Hit(Rare::kSnapshotSent);
    is_feeding_ = task.kind == SnapshotTask::Kind::kFeed;
    exchange_->Send(task, events);
    is_feeding_ = false;
  }
  exchange_->set_is_blank(loop_->is_blank());
  for (const std::string& frame : std::exchange(frames_, {})) exchange_->Receive(frame);
  const size_t events_before_work = events.size();
  exchange_->Work(events);
  for (size_t i = events_before_work; i < events.size(); ++i) {
    if (events[i].kind == SnapshotEvent::Kind::kFullWanted)
      coverage_.Hit(Rare::kCheckpointFoundAfterWait);
  }
  if (absl::Status status = snapshots_->status(); !status.ok()) return Fail(std::move(status));
  NoteSnapshots();
  // The next start would make it a voter that has forgotten its vote.
  if (const auto newest = snapshots_->newest();
      loop_->is_blank() && newest && newest->configuration.HasVoter(options_.id))
    checks_.Fail("a replica without data stores a snapshot in which it is a voter");
  if (events.empty()) return;
  for (SnapshotEvent& event : events) {
    if (event.kind == SnapshotEvent::Kind::kFullWanted) {
      NoteFullWanted();
    } else if (event.kind == SnapshotEvent::Kind::kStarted) {
      feed_checks_->OnStarted(event.message.to, event.meta.last.index);
    } else if (event.kind == SnapshotEvent::Kind::kFed) {
      NoteFed(event);
    } else if (event.status.ok()) {
      coverage_.Hit(Rare::kSnapshotDelivered);
    } else if (event.is_refused) {
      surroundings_.OnCopyFailed(id());
    }
    batch_.snapshot_events.push_back(std::move(event));
  }
  Round();
}

// A task that failed has acknowledged the entries before the failure.
void VirtualReplica::ReportApplied(const ApplyTask& task) {
  const std::optional<LogIndex> failed = database_.failures().entry;
  if (failed.has_value() && *failed <= applied())
    return checks_.Fail("an entry is acknowledged although its Execute failed");
  if (task.restore.has_value() && task.restore->last.index > applied()) return;
  auto record = state_machine_->records().begin();
  if (task.restore.has_value() && task.restore->last.index > LogIndex{0}) {  // else it has no data
    checks_.OnRestored(options_.id, task.restore->last.index, record->digest);
    ++record;
  }
  for (const ApplyItem& item : task.items) {
    if (item.entry.index > applier_->applied()) return;
    SafetyChecks::Applied applied{.id = item.entry.id(),
                                  .payload_crc32c = item.entry.payload_crc32c,
                                  .has_state = item.entry.type == EntryType::kCommand};
    if (applied.has_state) {
      CHECK(record->id == applied.id);
      applied.digest = record->digest;
      applied.fresh = record->fresh;
      ++record;
    }
    checks_.OnApplied(options_.id, applied);
  }
}

}  // namespace blixard::raft
