// One simulated replica: the real protocol core, the real log on a virtual disk and the real
// runtime logic, driven by the world's events instead of threads and clocks.
#ifndef BLIXARD_TESTS_SIMULATION_VIRTUAL_REPLICA_H_
#define BLIXARD_TESTS_SIMULATION_VIRTUAL_REPLICA_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "memory_optimization/object_pool.h"
#include "memory_optimization/split_mix.h"
#include "raft/core/message.h"
#include "raft/core/raw_node.h"
#include "raft/core/raw_node_config.h"
#include "raft/runtime/replica/applier.h"
#include "raft/runtime/replica/inbox.h"
#include "raft/runtime/replica/log_writer.h"
#include "raft/runtime/replica/plan_task.h"
#include "raft/runtime/replica/replica_loop.h"
#include "raft/runtime/replica/restore_state.h"
#include "raft/runtime/replica/tick_counter.h"
#include "raft/runtime/replica_config.h"
#include "raft/runtime/replica_request.h"
#include "raft/runtime/snapshots/kept_log.h"
#include "raft/runtime/snapshots/snapshot_exchange.h"
#include "raft/runtime/snapshots/snapshot_saver.h"
#include "raft/runtime/snapshots/snapshot_task.h"
#include "raft/runtime/snapshots/transfer_slots.h"
#include "raft/runtime/snapshots/write_pace.h"
#include "raft/runtime/stage_clock.h"
#include "raft/runtime/stage_latencies.h"
#include "raft/runtime/transport.h"
#include "raft/storage/snapshot_store.h"
#include "tests/raft/storage/memory_file_system.h"
#include "tests/simulation/checked_storage.h"
#include "tests/simulation/coverage.h"
#include "tests/simulation/database_checks.h"
#include "tests/simulation/event_queue.h"
#include "tests/simulation/feed_checks.h"
#include "tests/simulation/forwarding_checks.h"
#include "tests/simulation/kv_state_machine.h"
#include "tests/simulation/request_desk.h"
#include "tests/simulation/safety_checks.h"
#include "tests/simulation/virtual_database.h"

namespace blixard::raft {

inline constexpr ClusterId kSimulatedCluster{77};
inline constexpr VirtualTime kTickTime = 100 * kMillisecond;

inline constexpr absl::string_view kLogDirectory = "/wal";
inline constexpr absl::string_view kSnapshotDirectory = "/snapshots";

// What the exchange of snapshots of one replica sends to that of another.
struct SnapshotPiece {
  ReplicaId from = kNoReplica;
  ReplicaId to = kNoReplica;
  absl::string_view frame;
};

// What a replica asks of the world around it.
class ReplicaSurroundings : public Transport, public StageClock, public AnswerTaker {
 public:
  // What the clock of its machine shows.
  virtual VirtualTime LocalNow(ReplicaId replica) = 0;
  // Each calls its Run function of this life of the replica once, after the time that takes here.
  virtual void ScheduleAppends(ReplicaId replica) = 0;
  virtual void ScheduleApplies(ReplicaId replica) = 0;
  virtual void SchedulePlan(ReplicaId replica) = 0;
  virtual void SchedulePrepare(ReplicaId replica) = 0;
  virtual void ScheduleSnapshots(ReplicaId replica) = 0;
  virtual void ScheduleCopy(ReplicaId replica) = 0;
  virtual void ScheduleCourier(ReplicaId replica) = 0;
  virtual void SendPiece(const SnapshotPiece& piece) = 0;
  virtual void OnToldOfRemoval(ReplicaId replica) = 0;
  // The leader could not write the copy of its database, or a peer has refused that copy.
  virtual void OnCopyFailed(ReplicaId leader) = 0;
};

// How a group elects; the same on all its replicas, except for the priority.
struct ElectionSettings {
  bool check_quorum = true;
  LeaseConfig lease = {};
};

// What a group replicates, made anew for each life of a replica.
struct ReplicatedState {
  // Null: the registers alone, in memory or in a database.
  std::function<std::unique_ptr<KvStateMachine>(ReplicaId, uint32_t life)> make = nullptr;
  size_t times_larger = 1;      // than KvStateMachine's: so are all limits in bytes
  FeatureLevel old_level = {};  // the newest that a replica knows before its upgrade
};

struct VirtualReplicaOptions {
  ReplicaId id = kNoReplica;
  std::vector<ReplicaId> voters;  // how the group begins; empty: the replica waits to be added
  uint64_t seed = 0;
  uint32_t priority = kHighestPriority;
  ElectionSettings elections = {};
  // So many of its first lives are of a version that knows only ReplicatedState::old_level.
  uint32_t old_lives = 0;
  ReplicatedState state = {};
  bool asynchronous = false;    // sets async_planning, async_tasks and a stall timeout
  bool marks_when_old = false;  // otherwise its old version knows no founding mark
  // Not null: the registers are in a database, with ReplicaConfig::checkpoints.
  DatabaseChecks* database_checks = nullptr;
  bool has_transfer_slots = false;  // as in a GroupHub
  bool prefers_log = false;
  std::optional<uint64_t> max_catch_up_bytes = std::nullopt;
  bool tie_breaker = false;
  ForwardingChecks* forwarding_checks = nullptr;  // not null: ReplicaConfig::forwards_proposals
  // Not empty: the first election needs all founders, and half of these are its configured peers.
  std::vector<ReplicaId> founders = {};
};

// Where the world's checks and counters are told of it all.
using ReplicaWatchers = CheckedStorage::Watchers;

class VirtualReplica : private LeadershipListener {
 public:
  // What is referred to outlives the replica.
  VirtualReplica(const VirtualReplicaOptions& options, ReplicaSurroundings& surroundings,
                 const ReplicaWatchers& watchers);
  ~VirtualReplica() override;

  // Starts the process from what the disk holds. An error: the log refuses the disk.
  absl::Status Start();
  // The process is gone; its disk stays as it is. Answers nobody.
  void End();
  bool running() const { return loop_ != nullptr; }
  // It is of that old version, until it starts again after an Upgrade.
  bool is_old() const { return life_ <= options_.old_lives; }
  void Upgrade() { options_.old_lives = 0; }
  // Counts starts, so that events of an earlier life can be told.
  uint32_t life() const { return life_; }

  // When the clock of its machine shows this, the replica wants to be woken for its next tick.
  VirtualTime next_tick() const { return ticks_->next().time_since_epoch().count(); }

  // Each is one round of the runtime's loop, which also counts the ticks that went by. When the
  // disk fails or dies, the process has ended and `failure()` says so.
  void Tick();
  // As if so many more had.
  void JumpAhead(uint32_t ticks);
  void Deliver(memory::Pooled<Message> message);
  void Request(const ClientRequest& request);
  void Request(ReplicaRequest request);
  void RunAppends();
  void RunApplies();
  void RunPlan();
  void RunPrepare();
  void RunSnapshots();
  void RunCopy();
  void RunCourier();
  void DeliverPiece(const std::string& frame);

  // The disk and the database lose what was not synced, or a part of it. Not while it runs.
  void LosePower(memory::SplitMix& random);
  // Other groups of its process take all transfer slots, or give them back. Calls nest.
  void OccupyTransferSlots(bool occupies);
  void FreeTransferSlots();
  // How many faults hold up its proposals in each place.
  struct Overload {
    int queue = 0;
    int links = 0;
  };
  Overload& overload() { return overload_; }

  // The disk is another one, and empty, and so is the database: from now on the replica waits to be
  // added to a group. Not while it runs.
  void ReplaceDisk();
  // Likewise, after the group has removed the replica.
  void BeginAnew();

  // Whether its disk has held a proposal under a version with the founding mark.
  bool has_stored_proposal() const { return has_stored_proposal_; }

  const absl::Status& failure() const { return failure_; }
  const RawNode& node() const { return loop_->node(); }
  LogIndex applied() const { return applier_->applied(); }
  uint64_t state_digest() const { return state_machine_->digest(); }
  MemoryFileSystem& disk() { return disk_; }
  VirtualDatabase& database() { return database_; }
  // Its replay has to pass entries whose outcomes a restore of the database has deleted.
  bool may_lack_outcomes() const;
  ReplicaId id() const { return options_.id; }

 private:
  struct Retention {
    Role role = Role::kFollower;
    LogIndex base = {};
    LogIndex handed_out = {};
    LogIndex unneeded = {};  // all peers are known to have the log up to here
  };

  void OnLeadershipChange(const LeadershipEvent&) override {}
  void OnRemoved() override;
  absl::Status Open();
  void StartLoop(std::unique_ptr<RawNode> node);
  void Round(uint64_t more_ticks = 0);
  absl::Status TakeForwarded(memory::Pooled<RaftProposal>& proposal);
  void FillBatch();
  void TakeWork();
  void Fail(absl::Status failure);
  void Watch();
  void WatchMembers(const RawNode& node);
  void CheckPlannerContract();
  Retention DescribeRetention() const;
  void CheckRetention(const Retention& before);
  void WatchLimits(const RawNode& node);
  void WatchWindows(const RawNode& node);
  TickCounter::TimePoint LocalNow() const;
  void ReportApplied(const ApplyTask& task);
  void WakeCourier();
  void NoteSnapshots();
  std::unique_ptr<KvStateMachine> MakeStateMachine(const DiskState& disk);

  // virtual_replica_database.cc
  bool has_database() const { return options_.database_checks != nullptr; }
  bool is_replaying() const;
  std::unique_ptr<KvStateMachine> OpenDatabase(const DiskState& disk);
  void CheckFreeze(const ApplyTask& task);
  void CheckSnapshotWrite(const SnapshotMeta& meta);
  void NoteFullWanted();
  void TakeCopy(SnapshotTask task);
  void CheckResume(const SnapshotTask& task);

  // virtual_replica_feeds.cc
  void TrimKeptLog();
  void CheckSnapshotSend(const SnapshotTask& task);
  void NoteFed(const SnapshotEvent& event);

  // The exchange's frames do not say from whom they are.
  class Outlet final : public Transport {
   public:
    explicit Outlet(VirtualReplica& replica) : replica_(replica) {}
    void Send(const Message& message) override;
    void Flush() override {}
    void SendFrame(ReplicaId to, absl::string_view frame) override;
    std::vector<ReplicaId> ListConfiguredPeers() const override;
    ForwardBacklog forward_backlog(ReplicaId peer) const override;
    TransferSlots* transfer_slots() override {
      return replica_.options_.has_transfer_slots ? &replica_.slots_ : nullptr;
    }

   private:
    VirtualReplica& replica_;
  };

  VirtualReplicaOptions options_;
  ReplicaConfig config_;
  ReplicaSurroundings& surroundings_;
  Outlet outlet_;
  SafetyChecks& checks_;
  Coverage& coverage_;
  StageLatencies latencies_;
  UnlimitedWritePace pace_;
  MemoryFileSystem disk_;
  VirtualDatabase database_;  // stays empty in a world without databases
  TransferSlots slots_;
  std::list<TransferSlots::Ticket> other_groups_tickets_;
  int slot_occupations_ = 0;
  Overload overload_;
  RequestDesk desk_;
  uint32_t life_ = 0;
  bool has_stored_proposal_ = false;
  absl::Status failure_;

  // Of this life.
  Role role_ = Role::kFollower;
  bool joint_ = false;
  uint32_t level_ = 0;  // of the group, as it applied it
  size_t members_ = 0;
  Term forced_term_;  // of its last campaign without waiting, on a leader's word
  std::unique_ptr<CheckedStorage> storage_;
  std::optional<KeptLog> kept_log_;
  std::optional<FeedChecks> feed_checks_;
  std::unique_ptr<SnapshotStore> snapshots_;
  std::unique_ptr<SnapshotSaver> saver_;
  std::unique_ptr<SnapshotExchange> exchange_;
  std::unique_ptr<LogWriter> writer_;
  std::unique_ptr<KvStateMachine> state_machine_;
  std::unique_ptr<Applier> applier_;
  std::unique_ptr<ReplicaLoop> loop_;
  std::optional<TickCounter> ticks_;
  Inbox::Batch batch_;
  std::vector<memory::Pooled<RaftProposal>> waiting_;  // until the loop wants them
  std::vector<ReadRequest> waiting_reads_;
  AppendTasks appends_;  // waiting for the disk
  ApplyTasks applies_;
  PlanTask* plan_ = nullptr;      // waiting for the planner
  Term applied_term_;             // of the last applied entry
  SnapshotTasks snapshot_tasks_;  // for the saver
  std::optional<SnapshotTask> copy_task_;
  int checkpoints_during_copy_ = 0;
  ReplicaId copy_receiver_ = kNoReplica;  // the latest peer that was sent the latest copy
  SnapshotTasks to_send_;                 // for the exchange, like what follows
  std::vector<std::string> frames_;
  bool is_ending_ = false;  // its last words reach nobody
  bool courier_wakes_ = false;
  bool is_feeding_ = false;               // the exchange executes a kFeed task
  bool preparing_ = false;                // a segment is being made ahead
  bool is_full_snapshot_wanted_ = false;  // since the replica started
};

}  // namespace blixard::raft

#endif  // BLIXARD_TESTS_SIMULATION_VIRTUAL_REPLICA_H_
