// Derives the node's hardware from libvirt's description of the host and the operator's overrides.
#ifndef BLIXARD_AGENT_LIBVIRT_HOST_TOPOLOGY_H_
#define BLIXARD_AGENT_LIBVIRT_HOST_TOPOLOGY_H_

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "agent/reconcile/host.h"

namespace blixard::agent {

struct HostOverrides {
  // 0: as detected. The detected cells are scaled to these.
  uint32_t vcpu_milli = 0;
  uint32_t memory_mib = 0;
  std::vector<HostCell> cells{};  // the sizes of the first NUMA nodes; they define the capacity
  bool numa = true;
  std::vector<HostGpu> gpus{};
  std::optional<bool> huge_pages{};  // unset: only if the memory is as detected
};

// Parse flag values: VCPUS:MEMORY_MIB, and MODEL=ADDRESS[+ADDRESS...]. Errors: kInvalidArgument.
absl::StatusOr<std::vector<HostCell>> ParseCells(const std::vector<std::string>& values);
absl::StatusOr<std::vector<HostGpu>> ParseGpus(const std::vector<std::string>& values);

// `totals` gives the capacity if `capabilities` (XML) lists no usable cells. Cells are usable if
// the NUMA nodes with CPUs are numbered 0 to at most 7 without gaps, and all have memory.
absl::StatusOr<Host> ComputeHost(const Host& totals, const std::string& capabilities,
                                 const HostOverrides& overrides);

}  // namespace blixard::agent

#endif  // BLIXARD_AGENT_LIBVIRT_HOST_TOPOLOGY_H_
