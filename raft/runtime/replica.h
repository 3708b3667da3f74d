// One running member of a Raft group: the protocol core, its log on disk, its threads.
#ifndef BLIXARD_RAFT_RUNTIME_REPLICA_H_
#define BLIXARD_RAFT_RUNTIME_REPLICA_H_

#include <functional>
#include <memory>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "memory_optimization/object_pool.h"
#include "raft/core/message.h"
#include "raft/runtime/latency_histogram.h"
#include "raft/runtime/leadership_listener.h"
#include "raft/runtime/message_receiver.h"
#include "raft/runtime/planner.h"
#include "raft/runtime/pool_budgets.h"
#include "raft/runtime/raft_proposal.h"
#include "raft/runtime/read_listener.h"
#include "raft/runtime/replica_config.h"
#include "raft/runtime/replica_request.h"
#include "raft/runtime/replica_status.h"
#include "raft/runtime/stage_latencies.h"
#include "raft/runtime/state_machine.h"
#include "raft/runtime/transport.h"
#include "raft/storage/log_storage.h"
#include "raft/storage/snapshot_store.h"

namespace blixard::raft {

// What a replica is put together from: owned by the caller, outliving the replica.
struct ReplicaParts {
  LogStorage& storage;
  Transport& transport;
  Planner& planner;
  StateMachine& state_machine;               // empty, unless it has checkpoints
  SnapshotStore* snapshots = nullptr;        // null: the log grows for ever, nobody can be added
  LeadershipListener* leadership = nullptr;  // null = nobody asks
};

// Threads: one runs the protocol, one writes the log, one applies, one prepares log files
// and tells the transport who the members are, one writes snapshots and one carries them to peers.
// What comes alone is written and applied by the first, or by whoever brought it (CarryOut),
// because waking the others would cost it more than the work. All methods may be called from any
// thread. ReplicaConfig::async_tasks and async_planning turn that shortcut off, and add a thread
// each, and so does the first copy of a database. In rpc::MultiRaft, all these run on shared pools.
// Otherwise, a leader's apply thread may run the protocol between two applies.
class Replica : public MessageReceiver {
 public:
  // `recovered` is what `parts.storage` held. `on_failure` is called once, from the replica's own
  // thread, if its disk fails: the replica has then stopped by itself and only waits for Stop,
  // which another thread must call (CHECKed), as it must destroy it. May come before this returns.
  // kInvalidArgument for a bad config, or one whose batches do not fit the log's segments;
  // kResourceExhausted without memory or threads for it; kDataLoss when snapshot and log do not
  // meet, or nothing tells whose they are; kFailedPrecondition for a state of a newer version;
  // otherwise what the storage and StateMachine::Restore say.
  static absl::StatusOr<std::unique_ptr<Replica>> Start(
      const ReplicaConfig& config, const ReplicaParts& parts, RecoveredLog recovered,
      std::function<void(const absl::Status&)> on_failure);
  ~Replica() override = default;  // stops

  Replica(const Replica&) = delete;
  Replica& operator=(const Replica&) = delete;

  // Queues a proposal, which is then answered exactly once through its listener. On an error it is
  // left as it was and the listener is not called: kFailedPrecondition when this replica does not
  // lead, kResourceExhausted when the queue is full, the disk almost, or this replica's share of
  // the process's proposals used up, kInvalidArgument when the request is empty or larger than
  // max_request_bytes, kUnavailable when the replica has stopped. With
  // ReplicaConfig::forwards_proposals, it is enough to know a leader, whose refusal then arrives
  // through the listener.
  virtual absl::Status Propose(memory::Pooled<RaftProposal>& proposal) = 0;

  // Asks for a linearizable read (thesis 6.4): `read.listener` is told once when the state machine
  // shows everything that was committed before now, on the leader or, by way of it, on any other
  // replica. Errors, without a call of the listener: kResourceExhausted, kUnavailable as above.
  virtual absl::Status Read(const ReadRequest& read) = 0;

  // For a thread that brings many at a time: until it calls CarryOut, which has to follow, what it
  // proposes and asks waits to be worked on together.
  virtual void Gather() = 0;

  // Hands a request over; `request.done` is called exactly once, also when it is refused.
  virtual void Request(ReplicaRequest request) = 0;

  // Of MessageReceiver, for the transport. Messages must be of this replica's cluster and group,
  // and for it.
  absl::Status CheckAddress(const Message& message) const override = 0;
  void Receive(memory::Pooled<Message> message) override = 0;

  // If the protocol's thread only waits and there is little to do, CarryOut does it here,
  // which spares a lone request the waking of a thread, on both sides of the network. It may take
  // as long as a few disk writes (unless async_tasks is set), and answers proposals whose listeners
  // run in it.
  void Deliver(memory::Pooled<Message> message) override = 0;
  void CarryOut() override = 0;

  // Pieces of snapshots.
  void ReceiveFrame(absl::string_view frame) override = 0;

  void ReportDropped() override = 0;
  void ReportUnreachable(ReplicaId peer) override = 0;

  // Who leads, as far as this replica knows; kNoReplica when it does not. Lock-free.
  virtual ReplicaId leader() const = 0;

  // As NodeStatus::awaited_founders, without waiting for the protocol. Allocates unless it is
  // empty.
  virtual std::vector<ReplicaId> awaited_founders() const { return {}; }

  // As of now: asks the thread that runs the protocol, and so may wait for a disk write. Allocates.
  // From any thread, callbacks included; only in a callback from the protocol of another replica it
  // is the latest status that somebody asked for, and ReplicaStatus::is_current says so.
  virtual ReplicaStatus Status() = 0;

  // The same without waiting: `told` is called once, from a thread of the replica, or from this one
  // when the replica has stopped. It must not block.
  virtual void AskStatus(std::function<void(const ReplicaStatus&)> told) = 0;

  // How long proposals have spent in a stage so far. Asks no thread and takes no lock.
  virtual LatencySnapshot Latencies(Stage stage) const = 0;

  // CHECKs that this thread is in no callback of the replica, where `call` would wait for itself.
  virtual void CheckMayWait(const char* call) const = 0;

  // If this replica leads, transfers leadership as a ReplicaRequest without a target does, and
  // waits until another is known to lead. It waits for the voters' reports for about half of
  // `limit` at most. False when no other leads within `limit`, at once when no other voter belongs
  // to the group, and after two election timeouts in which none answers. True at once when this
  // replica does not lead. It can be elected again, so Stop it for a graceful stop. Not from a
  // listener or the state machine (CHECKed).
  virtual bool HandOver(absl::Duration limit) = 0;

  // Answers whatever is open, then ends all threads. It waits for the entry or snapshot that the
  // state machine is working on, but not for later entries: their proposals end as kUnknown, and
  // the next start applies them. Not from a listener, the state machine or on_failure (CHECKed):
  // they run in the threads it waits for.
  virtual void Stop() = 0;

 protected:
  Replica() = default;
};

// A message to decode into, from the process-wide pool; empty when kMaxLiveMessages are out.
inline constexpr size_t kMaxLiveMessages = kMessageBudget.Total();
memory::Pooled<Message> AcquireMessage();

// Builds this many messages now, and makes TrimIdle keep as many. Counts as the pool's first use.
// Thread-safe. kInvalidArgument: above the pool's size. kFailedPrecondition: after the first use.
absl::Status SetMessagePoolMinSize(size_t messages);

}  // namespace blixard::raft

#endif  // BLIXARD_RAFT_RUNTIME_REPLICA_H_
