// The embedder's state machine, with the name of its group for when it throws.
#ifndef BLIXARD_RAFT_RUNTIME_REPLICA_NAMED_STATE_MACHINE_H_
#define BLIXARD_RAFT_RUNTIME_REPLICA_NAMED_STATE_MACHINE_H_

#include <cstdint>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "raft/core/feature_level.h"
#include "raft/core/types.h"
#include "raft/runtime/snapshot_stream.h"
#include "raft/runtime/state_machine.h"

namespace blixard::raft {

// Passes everything on. An exception from Apply, Freeze or a view ends the process with a sentence
// that names replica, group and entry: half an entry is applied, and no other replica may have
// thrown. One from Restore becomes that call's error.
class NamedStateMachine final : public StateMachine {
 public:
  NamedStateMachine(StateMachine& machine, ClusterId cluster, ReplicaId replica);

  void Apply(EntryId id, absl::string_view payload, OutcomeSink& outcomes) override;
  std::unique_ptr<StateView> Freeze() override;
  absl::Status Restore(SnapshotSource& source) override;
  uint32_t newest_level() const override { return machine_.newest_level(); }
  void SetLevel(const FeatureLevel& level) override { machine_.SetLevel(level); }
  DurableStateMachine* AsDurable() override { return machine_.AsDurable(); }
  const SessionStateMachine* AsSessions() const override { return machine_.AsSessions(); }

 private:
  StateMachine& machine_;
  const std::string name_;
  EntryId last_;  // applied, as far as this has seen
};

}  // namespace blixard::raft

#endif  // BLIXARD_RAFT_RUNTIME_REPLICA_NAMED_STATE_MACHINE_H_
