// What somebody asks a VM to be and where it may go.
#ifndef BLIXARD_SCHEDULER_MODEL_VM_SPEC_H_
#define BLIXARD_SCHEDULER_MODEL_VM_SPEC_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/types/span.h"
#include "scheduler/model/labels.h"
#include "scheduler/model/node_spec.h"
#include "scheduler/model/resources.h"

namespace blixard::scheduler {

inline constexpr uint32_t kWholeDevice = 1000;  // thousandths

// GPUs: `count` whole ones, or a share of a single one. Shares of two devices are never added up.
struct DeviceWish {
  uint32_t count = 0;
  uint32_t share = kWholeDevice;      // thousandths of each; below 1000 only with count 1
  std::vector<std::string> models{};  // any of these; none: any model

  friend auto operator<=>(const DeviceWish&, const DeviceWish&) = default;
};

// Whether a VM's GPUs must be attached to its own NUMA cells.
enum class DeviceLocality : uint8_t { kAny = 0, kPreferred = 1, kRequired = 2 };

// A node where the expression holds is preferred over one where it does not.
struct Preference {
  LabelExpression expression;
  uint32_t weight = 1;  // 1 to 100, beside those of the VM's other preferences

  friend auto operator<=>(const Preference&, const Preference&) = default;
};

// What of a request decides which nodes are good for it. Requests that are equal here share what
// the scheduler found out for one of them, and there are few different ones.
struct VmSpec {
  Resources resources{};
  std::vector<NamedAmount> others{};
  uint32_t cells = 0;  // 0: wherever in the node; 1: within one NUMA cell; k: evenly over k of them
  DeviceWish devices{};
  std::vector<LabelExpression> required{};
  std::vector<Preference> preferred{};
  std::vector<Toleration> tolerations{};
  std::string policy{};  // empty: "balanced"; see policies.h
  // If not empty, a node must match `required` and all expressions of at least one alternative.
  // No alternative may be empty, and together they have at most kMaxLabels expressions.
  std::vector<std::vector<LabelExpression>> alternatives{};
  // The node must reach each of these pools. An amount may be 0.
  std::vector<NamedAmount> pools{};
  // The pool that has the VM's disks, on which `resources.disk_gib` is booked. If it is empty, a
  // new VM gets its node's default storage pool, or else the node's own disk.
  std::string storage_pool{};
  // The disks are on the node itself, so the VM cannot leave it.
  bool local_disks = false;
  DeviceLocality device_locality = DeviceLocality::kAny;  // needs `cells` and `devices`
  // If not 0, the memory is taken from huge pages of this size instead of the node's ordinary
  // memory, of which the VM then books 1 MiB. It is rounded up to whole pages on each of its cells.
  uint32_t huge_page_mib = 0;

  friend bool operator==(const VmSpec&, const VmSpec&) = default;
};

// The extended resource that counts a node's pages of one size, e.g. "hugepages-2Mi".
inline constexpr absl::string_view kHugePagesPrefix = "hugepages-";
std::string HugePagesName(uint32_t page_mib);
uint32_t CountHugePages(const VmSpec& vm);  // `huge_page_mib` must not be 0

// kInvalidArgument naming field, expectation and value.
absl::Status ValidateVm(const VmSpec& vm);

// Whether a node with these labels, sorted by key, meets `alternatives`.
bool MatchesAlternatives(absl::Span<const Label> labels, const VmSpec& vm);
// The same for `required` and `alternatives` together.
bool MatchesSelector(absl::Span<const Label> labels, const VmSpec& vm);

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_MODEL_VM_SPEC_H_
