// Requests as the tests of this folder write them.
#ifndef BLIXARD_TESTS_SCHEDULER_REPLICATED_SAMPLE_COMMANDS_H_
#define BLIXARD_TESTS_SCHEDULER_REPLICATED_SAMPLE_COMMANDS_H_

#include <cstdint>
#include <string>
#include <vector>

#include "absl/strings/string_view.h"
#include "scheduler/model/resources.h"
#include "scheduler/replicated/format/outcome.h"
#include "scheduler/replicated/format/request.h"
#include "scheduler/replicated/machine/placement_state_machine.h"

namespace blixard::scheduler {

inline constexpr Resources kNodeCapacity = {
    .vcpu_milli = 4000, .memory_mib = 4096, .disk_gib = 100};
inline constexpr Resources kVmSize = {.vcpu_milli = 1000, .memory_mib = 1024, .disk_gib = 1};

// The request ids of one client, in order.
inline RequestId RequestOf(uint64_t sequence) { return {.client_id = 7, .sequence = sequence}; }

// Encoded requests.
std::string RegisterNode(uint64_t sequence, absl::string_view name);
std::string RemoveNode(uint64_t sequence, absl::string_view name);
std::string CreateVm(uint64_t sequence, absl::string_view name);
std::string DeleteVm(uint64_t sequence, absl::string_view name);

// Plans one entry, as a new leader would, and applies it. Returns the outcomes.
std::vector<Outcome> CommitEntry(uint64_t index, const std::vector<std::string>& requests,
                                 PlacementStateMachine& machine);

}  // namespace blixard::scheduler

#endif  // BLIXARD_TESTS_SCHEDULER_REPLICATED_SAMPLE_COMMANDS_H_
