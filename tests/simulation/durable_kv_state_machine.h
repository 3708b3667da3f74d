// The simulation's registers as a DurableStateMachine on a VirtualDatabase, behind the sessions.
#ifndef BLIXARD_TESTS_SIMULATION_DURABLE_KV_STATE_MACHINE_H_
#define BLIXARD_TESTS_SIMULATION_DURABLE_KV_STATE_MACHINE_H_

#include <cstddef>
#include <cstdint>
#include <memory>

#include "absl/strings/string_view.h"
#include "raft/core/feature_level.h"
#include "raft/core/types.h"
#include "raft/runtime/state_machine.h"
#include "tests/simulation/coverage.h"
#include "tests/simulation/database_checks.h"
#include "tests/simulation/kv_state_machine.h"
#include "tests/simulation/virtual_database.h"

namespace blixard::raft {

class DurableKvStateMachine final : public KvStateMachine {
 public:
  // All of them outlive the state machine.
  struct Parts {
    ReplicaId replica;
    VirtualDatabase& database;
    DatabaseChecks& checks;
    Coverage& coverage;
  };
  explicit DurableKvStateMachine(const Parts& parts);
  ~DurableKvStateMachine() override;

  void Apply(EntryId id, absl::string_view payload, OutcomeSink& outcomes) override;
  uint32_t newest_level() const override { return 1; }
  void SetLevel(const FeatureLevel& level) override { sessions().SetLevel(level); }
  DurableStateMachine* AsDurable() override { return sessions().AsDurable(); }

  uint64_t value(size_t key) const override { return parts_.database.content().state.values[key]; }
  // Covers only the sessions. DatabaseChecks has the rest.
  uint64_t digest() const override;

 private:
  class Registers;

  DurableKvStateMachine(const Parts& parts, std::unique_ptr<Registers> registers);

  const Parts parts_;
  const std::unique_ptr<Registers> durable_registers_;
};

}  // namespace blixard::raft

#endif  // BLIXARD_TESTS_SIMULATION_DURABLE_KV_STATE_MACHINE_H_
