// What somebody says that a node is. Texts are owned: this is the form in which nodes come in and
// are shown; Fleet keeps what it needs for placement.
#ifndef BLIXARD_SCHEDULER_MODEL_NODE_SPEC_H_
#define BLIXARD_SCHEDULER_MODEL_NODE_SPEC_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "scheduler/model/labels.h"
#include "scheduler/model/resources.h"

namespace blixard::scheduler {

// A countable resource beside vCPU, memory and disk: network ports, licences.
struct NamedAmount {
  std::string name;
  uint32_t amount = 0;

  friend bool operator==(const NamedAmount&, const NamedAmount&) = default;
};

// One NUMA node.
struct CellSpec {
  uint32_t vcpu_milli = 0;
  uint32_t memory_mib = 0;

  friend bool operator==(const CellSpec&, const CellSpec&) = default;
};

// An extended resource that belongs to NUMA cells, such as huge pages or SR-IOV functions.
struct CellResource {
  std::string name;
  std::vector<uint32_t> amounts{};  // one for each cell

  friend bool operator==(const CellResource&, const CellResource&) = default;
};

struct DeviceSpec {
  std::string model;
  uint32_t count = 1;

  friend bool operator==(const DeviceSpec&, const DeviceSpec&) = default;
};

// How much of a resource is promised to VMs, in thousandths of what there is: 2000 = twice.
struct Overcommit {
  uint32_t vcpu = 1000;
  uint32_t memory = 1000;
  uint32_t disk = 1000;

  friend bool operator==(const Overcommit&, const Overcommit&) = default;
};

// Reads, compares and encodes as a bool, and also remembers whether a value was assigned.
class SettableFlag {
 public:
  constexpr SettableFlag() = default;
  // NOLINTBEGIN(google-explicit-constructor): it stands in for a bool
  constexpr SettableFlag(bool value) : value_(value), is_set_(true) {}
  constexpr operator bool() const { return value_; }
  // NOLINTEND(google-explicit-constructor)

  constexpr SettableFlag& operator|=(bool other) { return *this = value_ || other; }
  constexpr SettableFlag& operator&=(bool other) { return *this = value_ && other; }

  constexpr bool is_set() const { return is_set_; }

 private:
  bool value_ = false;
  bool is_set_ = false;
};

struct NodeSpec {
  std::string name;
  Resources capacity{};
  Overcommit overcommit{};
  std::vector<NamedAmount> others{};  // capacity as it is promised
  std::vector<CellSpec> cells{};      // none: the node is one cell; else they add up to `capacity`
  std::vector<DeviceSpec> devices{};  // GPUs
  std::vector<Label> labels{};
  std::vector<Taint> taints{};
  // The node takes no further VM. If this is not set, Scheduler's updates keep the node's cordon.
  SettableFlag cordoned{};
  // Kept for the host. Subtracted before overcommit, and from the cells in proportion to their
  // size.
  Resources reserved{};
  // Bit i: GPU i has failed. Its VMs stay, and it gets no new ones.
  uint16_t failed_devices = 0;
  // Disk use is counted but not limited. `capacity.disk_gib` must be 0.
  bool disk_unknown = false;
  // If not empty, only VMs of these tenants are placed here.
  std::vector<std::string> tenants{};
  // VMs ask for these like for `others`. Both lists together have at most kMaxOthers distinct
  // names.
  std::vector<CellResource> cell_resources{};
  // The NUMA cell of each GPU; empty if unknown.
  std::vector<uint32_t> device_cells{};

  friend bool operator==(const NodeSpec&, const NodeSpec&) = default;
};

inline constexpr size_t kMaxCells = 8;
inline constexpr size_t kMaxDevices = 16;
inline constexpr size_t kMaxOthers = 8;  // of a node, and of a VM
inline constexpr size_t kMaxCellResources = 4;
inline constexpr size_t kMaxNodeTenants = 64;
inline constexpr uint32_t kMinOvercommit = 1;
inline constexpr uint32_t kMaxOvercommit = 100'000;

// kInvalidArgument naming field, expectation and value.
absl::Status ValidateNode(const NodeSpec& node);
absl::Status ValidateOthers(absl::string_view field, const std::vector<NamedAmount>& others);

// `others`, and then the totals of `cell_resources`.
std::vector<NamedAmount> ListOthers(const NodeSpec& node);

// Divides the vCPU and memory of `total` in proportion to `cells`. The parts add up exactly.
std::vector<CellSpec> ScaleCells(std::vector<CellSpec> cells, const Resources& total);

// What of `amount` is promised. Valid specs stay within kMaxAmount.
inline uint32_t Promised(uint32_t amount, uint32_t overcommit) {
  return static_cast<uint32_t>(uint64_t{amount} * overcommit / 1000);
}

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_MODEL_NODE_SPEC_H_
