// The hardware that a node offers to the scheduler.
#ifndef BLIXARD_AGENT_RECONCILE_HOST_H_
#define BLIXARD_AGENT_RECONCILE_HOST_H_

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace blixard::agent {

struct HostCell {
  uint32_t vcpu_milli = 0;
  uint32_t memory_mib = 0;
  std::string cpus{};  // comma-separated IDs
};

struct PciAddress {
  uint32_t domain = 0;
  uint32_t bus = 0;
  uint32_t slot = 0;
  uint32_t function = 0;

  auto operator<=>(const PciAddress&) const = default;
};

struct HostGpu {
  std::string model{};
  std::vector<PciAddress> functions{};  // passed through together
  std::optional<uint32_t> cell{};       // used only if every GPU has one
};

struct HostPages {
  uint32_t page_mib = 0;
  std::vector<uint32_t> counts{};  // for each cell, or one number if there are no cells

  bool operator==(const HostPages&) const = default;
};

// Assignments refer to cells and GPUs by their index here.
struct Host {
  uint32_t vcpu_milli = 0;
  uint32_t memory_mib = 0;
  uint32_t reserved_memory_mib = 0;  // for the host itself, if its node is new
  std::vector<HostCell> cells{};     // cell i is NUMA node i; empty, or they sum to the capacity
  std::vector<HostGpu> gpus{};       // those of one model are adjacent
  // Their memory is part of the amounts above. Unset: the node's pages are left to the operator.
  std::optional<std::vector<HostPages>> huge_pages{};
};

}  // namespace blixard::agent

#endif  // BLIXARD_AGENT_RECONCILE_HOST_H_
