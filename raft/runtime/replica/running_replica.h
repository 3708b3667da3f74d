// What Replica::Start starts.
#ifndef BLIXARD_RAFT_RUNTIME_REPLICA_RUNNING_REPLICA_H_
#define BLIXARD_RAFT_RUNTIME_REPLICA_RUNNING_REPLICA_H_

#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <thread>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "absl/types/span.h"
#include "memory_optimization/buffer_pool.h"
#include "memory_optimization/object_pool.h"
#include "raft/core/message.h"
#include "raft/core/raw_node.h"
#include "raft/runtime/latency_histogram.h"
#include "raft/runtime/planner.h"
#include "raft/runtime/raft_proposal.h"
#include "raft/runtime/read_listener.h"
#include "raft/runtime/replica.h"
#include "raft/runtime/replica/applier.h"
#include "raft/runtime/replica/background_thread.h"
#include "raft/runtime/replica/disk_monitor.h"
#include "raft/runtime/replica/inbox.h"
#include "raft/runtime/replica/log_writer.h"
#include "raft/runtime/replica/named_state_machine.h"
#include "raft/runtime/replica/plan_task.h"
#include "raft/runtime/replica/proposal_share.h"
#include "raft/runtime/replica/replica_duty.h"
#include "raft/runtime/replica/replica_loop.h"
#include "raft/runtime/replica/shared_runtime.h"
#include "raft/runtime/replica/task_lane.h"
#include "raft/runtime/replica/tick_counter.h"
#include "raft/runtime/replica_config.h"
#include "raft/runtime/replica_request.h"
#include "raft/runtime/replica_status.h"
#include "raft/runtime/snapshots/kept_log.h"
#include "raft/runtime/snapshots/snapshot_courier.h"
#include "raft/runtime/snapshots/snapshot_lane.h"
#include "raft/runtime/snapshots/snapshot_task.h"
#include "raft/runtime/stage_latencies.h"
#include "raft/runtime/state_machine.h"
#include "raft/storage/log_storage.h"
#include "raft/storage/snapshot_store.h"

namespace blixard::raft {

class RunningReplica final : public Replica {
 public:
  // As Replica::Start says, but may throw std::bad_alloc and std::system_error. With `shared`, the
  // replica has no thread of its own, and calls Transport::SetMembers in its rounds.
  // `initial_voters` are those with which the log began, if `config` may have others by now.
  static absl::StatusOr<std::unique_ptr<Replica>> Make(
      const ReplicaConfig& config, const ReplicaParts& parts, RecoveredLog recovered,
      std::function<void(const absl::Status&)> on_failure, SharedRuntime* shared = nullptr,
      const std::vector<ReplicaId>* initial_voters = nullptr);
  ~RunningReplica() override;

  absl::Status Propose(memory::Pooled<RaftProposal>& proposal) override;
  absl::Status Read(const ReadRequest& read) override;
  void Request(ReplicaRequest request) override;
  absl::Status CheckAddress(const Message& message) const override;
  void Receive(memory::Pooled<Message> message) override;
  void Deliver(memory::Pooled<Message> message) override;
  void Gather() override;
  void CarryOut() override;
  void ReceiveFrame(absl::string_view frame) override;
  void ReportDropped() override;
  void ReportUnreachable(ReplicaId peer) override;
  ReplicaId leader() const override { return ReplicaId{leader_.load(std::memory_order_acquire)}; }
  std::vector<ReplicaId> awaited_founders() const override;
  ReplicaStatus Status() override;
  LatencySnapshot Latencies(Stage stage) const override { return latencies_.Snapshot(stage); }
  void AskStatus(std::function<void(const ReplicaStatus&)> told) override;
  void CheckMayWait(const char* call) const override;
  bool HandOver(absl::Duration limit) override;
  void Stop() override;

  // With a SharedRuntime, the replica calls nothing back until it gets a message or this call.
  void StartTicking();
  // Marks an initial voter on a SharedRuntime whose catalog would have refused a lost log.
  void MarkCatalogedFounder() { is_cataloged_founder_.store(true); }
  // Whether the apply lane occupies a thread.
  bool is_applying() { return apply_lane_.is_running(); }
  // Starts to hand over leadership, and returns at once.
  void PrepareToStop();
  // Waits until another replica leads or none can, but at most an election timeout from `since`.
  void AwaitHandOver(std::chrono::steady_clock::time_point since);

 private:
  // The thread that runs a round. Any other one may be a transport's.
  enum class Runner { kOwnThread, kApplyThread, kOther };

  RunningReplica(const ReplicaConfig& config, const ReplicaParts& parts,
                 std::unique_ptr<RawNode> node, std::function<void(const absl::Status&)> on_failure,
                 SharedRuntime* shared);

  WorkerPool* PoolOf(WorkerPool SharedRuntime::* pool) const {
    return shared_ != nullptr ? &(shared_->*pool) : nullptr;
  }
  ReplicaDuty BeginApplyDuty() const {
    return {this, ReplicaDuty::Kind::kTasks,
            shared_ != nullptr ? &shared_->spare_apply_threads : nullptr};
  }
  ReplicaLoopParts MakeLoopParts(const ReplicaParts& parts);
  void Publish();
  absl::Status NotLeading() const;
  void Run();
  absl::Status RunUntilStop();
  void Finish();
  absl::Status TendAfterTick();
  void CarryOutAfterApply();
  void RunTurn(int max_rounds, Runner runner = Runner::kOther);
  Inbox::Waking WhomToWake() const;
  void RunRound(Inbox::Batch& batch, Runner runner);
  bool Dispatch(Inbox::Batch& batch, Runner runner);
  bool MayWriteInline(Runner runner);
  bool MayDelayApplies();
  void DispatchApplies(Inbox::Batch& batch);
  void DispatchPlan();
  void DispatchSnapshots();
  template <class Push>
  void ReturnFromLane(Push push);
  void ReturnApplies(ApplyTasks& tasks);
  std::unique_ptr<TaskLane<PlanTask*>> MakePlanLane(Planner& planner);
  std::unique_ptr<SnapshotCourier> MakeCourier(const ReplicaParts& parts);
  std::unique_ptr<SnapshotLane> MakeSnapshotLane(SnapshotStore* store, WorkerPool* pool);
  void WriteOrDefer(AppendTasks& tasks);
  absl::Status SpaceError() const;
  void End();

  // running_replica_shared.cc
  void StartShared();
  bool WaitsForTick(const Message& message) const;

  void FinishShared();

  // running_replica_founding.cc
  bool AwaitsAllFounders();
  void PublishAwaitedFounders(absl::Span<const ReplicaId> awaited);

  // replica_answers.cc; all but LatestStatus only for whoever runs the protocol.
  enum class Goes { kOn, kNoFurther };
  void AnswerStatus();
  void TellStatus(Goes goes);
  ReplicaStatus CurrentStatus() const;
  ReplicaStatus LatestStatus();

  const ReplicaConfig config_;
  SharedRuntime* const shared_;
  const std::function<void(const absl::Status&)> on_failure_;
  LogStorage& storage_;
  const memory::BufferReserve log_buffers_;
  DiskMonitor disk_;
  KeptLog kept_log_;
  NamedStateMachine state_machine_;
  ProposalShare share_;  // outlives the proposals, which are in what follows
  MonotonicClock clock_;
  const std::unique_ptr<StageLatencies> own_latencies_ =
      shared_ == nullptr ? std::make_unique<StageLatencies>(clock_) : nullptr;
  StageLatencies& latencies_ = shared_ == nullptr ? *own_latencies_ : shared_->latencies;
  Inbox inbox_;
  LogWriter writer_;
  Applier applier_;

  // Of whoever takes from the inbox: its own thread, or one that was lent.
  ReplicaLoop loop_;
  TickCounter ticks_;
  TickCounter::TimePoint tended_until_ = ticks_.next();
  std::optional<LogBudget::Account> log_account_;  // if it is shared
  absl::Status failure_;
  Inbox::Batch lent_batch_;
  std::vector<PlanTask*> plans_;  // reused to submit the task
  bool delays_applies_ = false;   // in this round
  bool has_delayed_applies_ = false;
  std::chrono::steady_clock::time_point apply_lane_woken_at_;

  std::atomic<uint64_t> leader_{0};              // written after every round
  std::atomic<uint64_t> origin_;                 // likewise
  std::atomic<uint64_t> refused_{0};             // proposals the queue or the disk had no room for
  std::atomic<uint64_t> reads_refused_{0};       // by the full queue
  std::atomic<uint64_t> dropped_queue_full_{0};  // messages of peers
  std::atomic<uint64_t> dropped_no_memory_{0};   // the same
  std::atomic<bool> found_disk_full_{false};     // by a write since the last tick
  std::atomic<bool> log_waits_{false};           // for space or a descriptor, as of the last write
  std::atomic<bool> is_cataloged_founder_{false};
  std::atomic<bool> prepares_to_stop_{false};
  std::atomic<bool> is_ready_to_stop_{false};
  std::atomic<bool> stopping_{false};
  bool log_is_given_up_ = false;  // the storage lane only: stopped while the log waited

  std::mutex status_mutex_;
  // All guarded by status_mutex_.
  std::vector<std::function<void(const ReplicaStatus&)>> status_askers_;  // each somebody waits for
  bool running_ = true;   // the protocol still answers
  ReplicaStatus status_;  // the latest answer; first that of the start

  mutable std::mutex founders_mutex_;
  std::vector<ReplicaId> awaited_founders_;  // only the protocol writes it, with founders_mutex_

  std::mutex stop_mutex_;  // one Stop at a time

  // After all that their threads use.
  BackgroundThread background_;
  TaskLane<std::unique_ptr<AppendTask>> storage_lane_;
  TaskLane<std::unique_ptr<ApplyTask>> apply_lane_;
  const std::unique_ptr<TaskLane<PlanTask*>> plan_lane_;  // null without async_planning
  const std::unique_ptr<SnapshotLane> saver_lane_;        // null without a store
  const std::unique_ptr<SnapshotLane> copy_lane_;         // null without checkpoints
  const std::unique_ptr<SnapshotCourier> courier_;        // null without a store
  // The protocol runs on the thread, or if the replica is shared, in the first job.
  std::thread thread_;
  std::optional<Job> protocol_job_;
  std::optional<Job> failure_job_;
  std::once_flag finished_;
};

}  // namespace blixard::raft

#endif  // BLIXARD_RAFT_RUNTIME_REPLICA_RUNNING_REPLICA_H_
