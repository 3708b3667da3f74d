// The placement service's state in a snapshot (scheduler/replicated/machine/state_snapshot.h).
#include <glog/logging.h>

#include <cstdint>
#include <string>
#include <vector>

#include "scheduler/replicated/machine/placement_state_machine.h"
#include "scheduler/replicated/machine/state_snapshot.h"
#include "tests/fuzz/fuzz_target.h"
#include "tests/raft/runtime/memory_stream.h"
#include "tests/scheduler/replicated/random_requests.h"
#include "tests/scheduler/replicated/sample_commands.h"
#include "tests/scheduler/replicated/stored_history.h"

namespace blixard::fuzz {
namespace {

// A snapshot loads only with the options that it states, and these differ between the histories.
const std::vector<scheduler::StoredHistory>& Histories() {
  static const auto& histories = *new std::vector{scheduler::ReadStoredHistory("small"),
                                                  scheduler::ReadStoredHistory("level_0"),
                                                  scheduler::ReadStoredHistory("level_1")};
  return histories;
}

absl::StatusOr<scheduler::RestoredState> Read(absl::string_view bytes,
                                              const scheduler::PlacementOptions& options) {
  raft::MemorySource source{std::string(bytes)};
  return scheduler::ReadState(
      source, {.limits = options.limits, .checkpoint_interval = options.checkpoint_interval});
}

std::string UpgradeAndWrite(const scheduler::RestoredState& state) {
  scheduler::UpgradeState(*state.cluster);
  CHECK(state.cluster->digest() == state.cluster->ComputeDigestFromScratch());
  raft::MemorySink sink;
  CHECK(scheduler::WriteState({.cluster = state.cluster->Freeze(),
                               .checkpoints = state.checkpoints,
                               .applied = state.applied},
                              sink)
            .ok());
  return sink.bytes();
}

}  // namespace

// Protocol Buffers have several encodings, so it is the rewritten snapshot that must be stable.
void FuzzOne(absl::string_view bytes) {
  for (const scheduler::StoredHistory& history : Histories()) {
    const absl::StatusOr<scheduler::RestoredState> state = Read(bytes, history.options);
    if (!state.ok()) continue;
    const std::string written = UpgradeAndWrite(*state);
    CHECK(UpgradeAndWrite(Read(written, history.options).value()) == written);
  }
}

std::vector<std::string> Seeds() {
  std::vector<std::string> seeds;
  for (const scheduler::StoredHistory& history : Histories()) {
    for (const scheduler::StoredHistory::Entry& entry : history.entries) {
      if (!entry.snapshot.empty()) seeds.push_back(entry.snapshot);
    }
  }
  scheduler::PlacementStateMachine machine(Histories().front().options);
  scheduler::RandomRequests requests(1, scheduler::RandomRequests::Clients::kLevel3);
  for (uint64_t index = 1; index <= 90; ++index) {
    scheduler::CommitEntry(index, {requests.Next()}, machine);
    if (index % 30 != 0) continue;
    raft::MemorySink sink;
    CHECK(machine.Freeze()->WriteTo(sink).ok());
    seeds.push_back(sink.bytes());
  }
  return seeds;
}

}  // namespace blixard::fuzz
