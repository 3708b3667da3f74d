#include "tests/raft/runtime/stepped_group.h"

#include <glog/logging.h>

#include <algorithm>
#include <iterator>
#include <optional>
#include <vector>

#include "absl/strings/match.h"
#include "memory_optimization/buffer_pool.h"
#include "raft/runtime/pass_through_planner.h"
#include "raft/runtime/replica.h"
#include "raft/runtime/replica/applier.h"
#include "raft/runtime/replica/log_writer.h"
#include "raft/runtime/replica/replica_loop.h"
#include "raft/runtime/replica/restore_state.h"
#include "raft/runtime/snapshots/kept_log.h"
#include "raft/runtime/snapshots/snapshot_exchange.h"
#include "raft/runtime/snapshots/snapshot_saver.h"
#include "raft/storage/wal.h"

namespace blixard::raft {
namespace {

// Its full snapshots end in spaces, which a restore ignores.
class PaddedCounter final : public DurableCounter {
 public:
  explicit PaddedCounter(SteppedGroup::Machine& machine)
      : DurableCounter(machine.database), machine_(machine) {}

  std::unique_ptr<StateView> FreezeDatabase() override {
    return std::make_unique<PaddedView>(DurableCounter::FreezeDatabase(), machine_);
  }

 private:
  struct PaddedView final : StateView {
    PaddedView(std::unique_ptr<StateView> count, SteppedGroup::Machine& machine)
        : count(std::move(count)), machine(machine) {}
    absl::Status WriteTo(SnapshotSink& sink) override {
      ++machine.scans;
      const absl::Status written = count->WriteTo(sink);
      return written.ok() ? sink.Write(std::string(machine.copy_bytes, ' ')) : written;
    }
    std::unique_ptr<StateView> count;
    SteppedGroup::Machine& machine;
  };

  SteppedGroup::Machine& machine_;
};

template <class Item>
void MoveItems(std::vector<Item>& from, std::vector<Item>& to) {
  std::ranges::move(from, std::back_inserter(to));
  from.clear();
}

}  // namespace

class SteppedGroup::Process final : Transport, StageClock {
 public:
  Process(SteppedGroup& group, const ReplicaConfig& config)
      : group_(group),
        config_(config),
        machine_(group.machine(static_cast<uint64_t>(config.id))),
        counter_(machine_) {
    std::unique_ptr<RawNode> node = Recover();
    kept_log_.emplace(*wal_, config.max_catch_up_bytes);
    writer_.emplace(*wal_, static_cast<Transport&>(*this), latencies_);
    applier_.emplace(counter_, node->snapshot().last, latencies_);
    saver_.emplace(*store_, pace_, &counter_, &*kept_log_);
    exchange_.emplace(
        SnapshotExchange::Options{
            .cluster = config.cluster, .self = config.id, .kept_log = &*kept_log_},
        *store_, static_cast<Transport&>(*this));
    loop_.emplace(
        config, std::move(node),
        ReplicaLoopParts{.transport = *this,
                         .planner = planner_,
                         .latencies = latencies_,
                         .snapshots = store_.get(),
                         .succession = {.spare_bytes = [this] { return wal_->space().free_bytes; }},
                         .history = group.has_history ? kept_log_->history() : nullptr,
                         .propose = std::bind_front(&Process::TakeForwarded, this)});
  }
  ~Process() override {
    is_dead_ = true;
    loop_->EndAll();
    for (const std::unique_ptr<ApplyTask>& task : loop_->applies()) task->Abandon();
  }

  void Propose(const std::string& request, ProposalListener* listener) {
    memory::Pooled<RaftProposal> proposal = AcquireRaftProposal();
    proposal->request = request;
    proposal->listener = listener;
    batch.proposals.push_back(std::move(proposal));
  }

  void Tick() {
    exchange_->Tick();
    while (kept_log_->TrimStep()) {
    }
    CHECK_EQ(loop_->Round(batch, 1), absl::OkStatus());
  }

  // Returns whether there is more to do.
  bool Step() {
    CHECK_EQ(loop_->Round(batch, 0), absl::OkStatus());
    if (writer_->Write(loop_->appends()) == LogWriter::Outcome::kDone)
      MoveItems(loop_->appends(), batch.appended);
    while (wal_->PrepareStep()) {
    }
    if (!machine_.holds_applies) {
      for (const std::unique_ptr<ApplyTask>& task : loop_->applies()) applier_->Run(*task);
      MoveItems(loop_->applies(), batch.applied);
    }
    StepSnapshots();
    if (!machine_.holds_forwarded) MoveItems(forwarded_, batch.proposals);
    return !batch.proposals.empty() || !batch.appended.empty() || !batch.applied.empty() ||
           !batch.snapshot_events.empty();
  }

  ReplicaStatus Status() const {
    ReplicaStatus status = loop_->Status();
    status.kept_log_bytes = kept_log_->bytes();
    return status;
  }

  void DeliverFrames(size_t count) {
    for (size_t i = 0; i < count; ++i) exchange_->Receive(frames_.at(i));
  }
  bool has_frames() const { return !frames_.empty() && !machine_.holds_frames; }

  Inbox::Batch batch;

 private:
  std::unique_ptr<RawNode> Recover() {
    OpenedWal log = Wal::Open(machine_.disk, memory::BufferPool::Default(),
                              {.directory = "/wal",
                               .cluster = config_.cluster,
                               .replica = config_.id,
                               .segment_bytes = kSegmentBytes,
                               .reserve_bytes = kReserveBytes})
                        .value();
    wal_ = std::move(log.wal);
    store_ = SnapshotStore::Open(machine_.disk, {.directory = "/snapshots",
                                                 .cluster = config_.cluster,
                                                 .writer = {.reserve_bytes = kReserveBytes / 2}})
                 .value();
    DiskState disk = {.storage = *wal_,
                      .log = std::move(log.recovered),
                      .snapshot = store_->newest(),
                      .open_snapshot = [this](EntryId last) { return OpenData(*store_, last); },
                      .bootstrap = {.voters = config_.voters},
                      .checkpoints = config_.checkpoints};
    return RawNode::Create({.cluster = config_.cluster,
                            .id = config_.id,
                            .incarnation = ++machine_.starts,
                            .priority = ElectionPriorityOf(config_),
                            .max_entry_bytes = config_.max_batch_bytes,
                            .max_append_bytes = config_.max_append_bytes,
                            .max_applying_bytes = config_.max_unapplied_bytes,
                            .max_waiting_bytes = config_.max_waiting_bytes,
                            .max_new_voter_lag = config_.max_new_voter_lag,
                            .async_storage_writes = true},
                           RestoreState(std::move(disk), counter_).value())
        .value();
  }

  bool IsHeld(const SnapshotTask& task) const {
    if (task.kind == SnapshotTask::Kind::kFeed) return machine_.holds_feeds;
    if (task.kind == SnapshotTask::Kind::kCopy) return machine_.holds_copies;
    return !task.is_for_exchange() && machine_.holds_saves;
  }

  void StepSnapshots() {
    for (SnapshotTask& task : std::exchange(loop_->snapshot_tasks(), {})) {
      if (IsHeld(task)) {
        loop_->snapshot_tasks().push_back(std::move(task));
      } else if (task.is_for_exchange()) {
        exchange_->Send(task, batch.snapshot_events);
      } else {
        batch.snapshot_events.push_back(saver_->Execute(task));
      }
    }
    exchange_->set_is_blank(loop_->is_blank());
    if (has_frames()) {
      for (const std::string& frame : std::exchange(frames_, {})) exchange_->Receive(frame);
    }
    exchange_->Work(batch.snapshot_events);
  }

  void Send(const Message& message) override {
    if (!is_dead_) group_.Inject(message);
  }
  void Flush() override {}
  void SendFrame(ReplicaId to, absl::string_view frame) override {
    if (const auto& peer = group_.processes_.at(static_cast<uint64_t>(to)))
      peer->frames_.emplace_back(frame);
  }
  ForwardBacklog forward_backlog(ReplicaId) const override { return machine_.backlog; }
  TransferSlots* transfer_slots() override { return slots_; }
  uint64_t NowNanoseconds() override { return 0; }

  absl::Status TakeForwarded(memory::Pooled<RaftProposal>& proposal) {
    if (machine_.refusal.ok()) forwarded_.push_back(std::move(proposal));
    return machine_.refusal;
  }

  SteppedGroup& group_;
  const ReplicaConfig config_;
  Machine& machine_;
  TransferSlots* const slots_ = group_.slots;
  bool is_dead_ = false;  // a killed process says no more
  PaddedCounter counter_;
  PassThroughPlanner planner_;
  StageLatencies latencies_{*this};
  UnlimitedWritePace pace_;
  std::unique_ptr<Wal> wal_;
  std::unique_ptr<SnapshotStore> store_;
  std::optional<KeptLog> kept_log_;
  std::optional<LogWriter> writer_;
  std::optional<Applier> applier_;
  std::optional<SnapshotSaver> saver_;
  std::optional<SnapshotExchange> exchange_;
  std::optional<ReplicaLoop> loop_;
  std::vector<std::string> frames_;
  std::vector<memory::Pooled<RaftProposal>> forwarded_;
};

SteppedGroup::SteppedGroup()
    : config({.cluster = ClusterId{7},
              .max_request_bytes = 1024,
              .max_batch_bytes = 2048,
              .max_append_bytes = 4096,
              .max_inflight_bytes = 32 << 10,
              .max_unapplied_bytes = 4096,
              .max_waiting_bytes = 16 << 10,
              .snapshot_bytes = 16 << 10,
              .max_retained_bytes = 4096}) {}

SteppedGroup::~SteppedGroup() = default;

void SteppedGroup::Found() {
  for (const uint64_t id : {1, 2, 3}) Start(id);
  Request(1, {.kind = ReplicaRequest::Kind::kCampaign});
  CHECK_EQ(FindLeader(), 1U);
  Write(1);
  Tick(2);
}

void SteppedGroup::Start(uint64_t id) {
  ReplicaConfig own = config;
  own.id = ReplicaId{id};
  own.tie_breaker = id == tie_breaker;
  // A founder that comes back with an empty disk must not found the group again.
  const bool is_founder = id <= 3 && (!machine(id).disk.Paths().empty() || FindLeader() == 0);
  if (is_founder) own.voters = {ReplicaId{1}, ReplicaId{2}, ReplicaId{3}};
  if (!config.checkpoints) machine(id).database.rows = {};
  processes_.at(id) = std::make_unique<Process>(*this, own);
}

void SteppedGroup::Kill(uint64_t id) {
  processes_.at(id) = nullptr;
  machine(id).disk.EndProcess();
}

SteppedGroup::DiskImage SteppedGroup::CopyDisk(uint64_t id) {
  DiskImage image;
  for (const std::string& path : machine(id).disk.Paths()) {
    if (!absl::EndsWith(path, "LOCK")) image[path] = machine(id).disk.Content(path);
  }
  return image;
}

void SteppedGroup::RestartOn(uint64_t id, const DiskImage& image) {
  Kill(id);
  MemoryFileSystem& disk = machine(id).disk;
  disk.Replace();
  for (const auto& [path, content] : image) {
    CHECK_EQ(disk.MakeDirectory(path.substr(0, path.rfind('/'))), absl::OkStatus());
    CHECK_EQ(disk.Open(path, OpenMode::kCreate).value()->WriteSynced(0, content), absl::OkStatus());
  }
  Start(id);
}

void SteppedGroup::Settle() {
  constexpr int kMaxRounds = 10'000;
  bool is_busy = true;
  for (int round = 0; is_busy; ++round) {
    CHECK_LT(round, kMaxRounds) << "the replicas keep each other busy without a tick";
    for (const Message& message : std::exchange(messages_, {})) {
      const auto& to = processes_.at(static_cast<uint64_t>(message.to));
      if (to == nullptr || (loses && loses(message))) continue;
      *to->batch.messages.emplace_back(AcquireMessage()) = message;
    }
    is_busy = false;
    for (const auto& process : processes_) is_busy |= process != nullptr && process->Step();
    for (const auto& process : processes_) is_busy |= process != nullptr && process->has_frames();
    is_busy |= !messages_.empty();
  }
}

void SteppedGroup::Tick(int ticks) {
  for (; ticks > 0; --ticks) {
    for (const auto& process : processes_) {
      if (process != nullptr) process->Tick();
    }
    Settle();
  }
}

bool SteppedGroup::TickUntil(const std::function<bool()>& holds) {
  for (int ticks = 0; ticks < 2000 && !holds(); ++ticks) Tick();
  return holds();
}

void SteppedGroup::Write(int entries) {
  for (int entry = 1; entry <= entries; ++entry) {
    processes_.at(FindLeader())->Propose(std::string(1000, 'x'), nullptr);
    Settle();
    if (entry % 8 == 0) Tick();
  }
}

void SteppedGroup::Request(uint64_t id, ReplicaRequest request) {
  processes_.at(id)->batch.requests.push_back(std::move(request));
  Settle();
}

void SteppedGroup::Proposed::OnProposalEnd(const RaftProposal& proposal, ProposalEnd how) {
  CHECK(!end.has_value()) << "a proposal ends twice";
  end = how;
  outcome = proposal.outcome;
  reason = proposal.reason;
}

const SteppedGroup::Proposed& SteppedGroup::Propose(uint64_t id, const std::string& request) {
  Proposed& proposed = proposed_.emplace_back();
  processes_.at(id)->Propose(request, &proposed);
  Settle();
  return proposed;
}

void SteppedGroup::DeliverFrames(uint64_t id, size_t count) {
  processes_.at(id)->DeliverFrames(count);
  Settle();
}

void SteppedGroup::Read(uint64_t id, const ReadRequest& read) {
  processes_.at(id)->batch.reads.push_back(read);
  Settle();
}

void SteppedGroup::Lead(uint64_t id) {
  CHECK(TickUntil([&] { return FindLeader() != 0; }));
  Request(FindLeader(), {.kind = ReplicaRequest::Kind::kTransfer, .to = ReplicaId{id}});
  CHECK(TickUntil([&] { return FindLeader() == id; }));
}

void SteppedGroup::Change(const MemberChange& change) {
  std::optional<absl::Status> result;
  Request(FindLeader(), {.kind = ReplicaRequest::Kind::kChangeMembers,
                         .change = {.changes = {change}},
                         .done = [&](const absl::Status& status) { result = status; }});
  CHECK(TickUntil([&] { return result.has_value(); }));
  CHECK_EQ(*result, absl::OkStatus());
}

bool SteppedGroup::CatchesUp(uint64_t id) {
  return TickUntil([&] {
    const uint64_t leader = FindLeader();
    return leader != 0 && Status(id).applied == Status(leader).node.last_index &&
           machine(id).database.count() == machine(leader).database.count();
  });
}

ReplicaStatus SteppedGroup::Status(uint64_t id) { return processes_.at(id)->Status(); }

uint64_t SteppedGroup::FindLeader() {
  uint64_t leader = 0;
  for (uint64_t id = 1; id < processes_.size(); ++id) {
    if (processes_.at(id) == nullptr || Status(id).node.role != Role::kLeader) continue;
    if (leader == 0 || Status(id).node.term > Status(leader).node.term) leader = id;
  }
  return leader;
}

}  // namespace blixard::raft
