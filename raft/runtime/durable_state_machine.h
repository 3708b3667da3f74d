// A state machine whose state lives in its own database, such as SQLite or RocksDB:
//
//   class Store final : public raft::DurableStateMachine { /* the six methods below */ };
//   raft::SessionStateMachine sessions(store, {});
//   options.config.checkpoints = true;
//   options.config.prefers_log = true;
//   auto server = rpc::RaftServer::Start(options, sessions);
//
// With ReplicaConfig::checkpoints, a periodic snapshot syncs the database instead of copying it,
// and a restart keeps the database. Without that option, it must be empty at every start. An error
// of any method but a view's WriteTo fails the start, or stops the replica. See
// docs/checkpoints.md.
#ifndef BLIXARD_RAFT_RUNTIME_DURABLE_STATE_MACHINE_H_
#define BLIXARD_RAFT_RUNTIME_DURABLE_STATE_MACHINE_H_

#include <cstddef>
#include <memory>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "raft/core/snapshot_meta.h"
#include "raft/core/types.h"
#include "raft/runtime/snapshot_stream.h"
#include "raft/runtime/state_machine.h"

namespace blixard::raft {

// Collects the outcomes of one entry. Clients get them once Execute has succeeded.
class OutcomeRecord final : public OutcomeSink {
 public:
  void Set(size_t position, absl::string_view outcome) override;
  void StopReplica(const absl::Status& error) override;

  // The outcomes so far, with a checksum that ties them to their entry. Valid until the next Set.
  absl::string_view bytes() const { return bytes_; }

 private:
  friend class DurableStateMachine;

  OutcomeRecord() = default;

  std::string bytes_;
  absl::Status error_;
};

// After a crash, the database must hold a prefix of its transactions, including all that preceded
// the latest Sync. It may change only in Execute, RestoreDatabase and Sync: during a replay,
// SetLevel reports the level of an entry that the database has already passed.
class DurableStateMachine : public StateMachine {
 public:
  // Returns the ID that the latest Execute or RestoreDatabase stored, or {} for a new database.
  // It should fail for a database that has rows but no ID, because new members may never get them.
  virtual absl::StatusOr<EntryId> ReadLastEntry() = 0;

  // Applies an entry as StateMachine::Apply would, in one transaction that needs no sync. That
  // transaction also stores `id` as the last entry, and `outcomes.bytes()` under `id.index`.
  virtual absl::Status Execute(EntryId id, absl::string_view payload, OutcomeRecord& outcomes) = 0;

  // Returns the bytes that Execute stored, or kNotFound. Replaces Execute during the replay of
  // entries that the database already has.
  virtual absl::StatusOr<std::string> ReadOutcomes(LogIndex index) = 0;

  // Makes all transactions so far durable, also those of an earlier process, and deletes the
  // outcomes up to and including `prune_through`. Called before each checkpoint is written, on
  // another thread, concurrently with the other methods and with a copy's WriteTo.
  virtual absl::Status Sync(LogIndex prune_through) = 0;

  // As StateMachine::Freeze, for a full snapshot. The view omits the last entry and the outcomes,
  // which differ between replicas. With checkpoints, its WriteTo is called twice, first to measure
  // it, and must write the same bytes both times.
  virtual std::unique_ptr<StateView> FreezeDatabase() = 0;

  // As StateMachine::Restore, in one transaction that needs no sync. That transaction also stores
  // `last` as the last entry, and deletes all outcomes.
  virtual absl::Status RestoreDatabase(EntryId last, SnapshotSource& source) = 0;

  // These call the methods above, for a replica or the checker. Do not call them yourself.
  void Apply(EntryId id, absl::string_view payload, OutcomeSink& outcomes) final;
  std::unique_ptr<StateView> Freeze() final;
  absl::Status Restore(SnapshotSource& source) final;
  DurableStateMachine* AsDurable() final { return this; }

 private:
  friend class SnapshotAccess;

  absl::Status ExecuteOrReplay(EntryId id, absl::string_view payload);

  std::optional<EntryId> last_entry_;  // of the database, once it is opened
  // Set around Freeze and Restore, which reach this class through the embedder's wrappers.
  std::optional<SnapshotMeta> snapshot_;
  OutcomeRecord record_;  // reuses its capacity
};

}  // namespace blixard::raft

#endif  // BLIXARD_RAFT_RUNTIME_DURABLE_STATE_MACHINE_H_
