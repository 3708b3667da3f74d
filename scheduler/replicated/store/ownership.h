// The rules that say which domains and disks belong to the cluster, and which host to a node
// (docs/ownership.md).
#ifndef BLIXARD_SCHEDULER_REPLICATED_STORE_OWNERSHIP_H_
#define BLIXARD_SCHEDULER_REPLICATED_STORE_OWNERSHIP_H_

#include <cstdint>
#include <string>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "absl/types/span.h"
#include "scheduler/replicated/store/lifecycle_table.h"
#include "scheduler/state/fleet.h"

namespace blixard::scheduler {

// At least, by the first restore. A cluster that has not been restored never gets that far.
inline constexpr uint64_t kVmIdsSkippedByRestore = uint64_t{1} << 32;

inline constexpr int kMaxClonesPerNode = 64;  // that are remembered

// An owner ID has 16 lowercase hexadecimal digits.
std::string FormatOwnerId(uint64_t random);
bool IsValidOwnerId(absl::string_view id);

// Whether another cluster has made the mark. False for an empty one.
bool IsForeignMark(const LifecycleTable& table, absl::string_view mark);

// Whether the cluster was restored for a rehearsal, and has not inherited an owner ID since.
bool IsRehearsal(const LifecycleTable& table);
// Whether a rehearsal has copied the VM. It neither starts nor releases its disks, which need not
// have a mark that would protect them.
bool BelongsToOriginal(const LifecycleTable& table, uint64_t vm);

// Whether a domain or disk that has the VM's ID and no mark belongs to the VM.
struct UnmarkedClaims {
  bool domain = false;
  bool disks = false;
};
struct Claimant {
  uint64_t vm = 0;
  NodeId node = kNoNode;
  const stored::GuestConfig& config;
  bool expects_guest = false;  // as in an assignment
};
UnmarkedClaims ClaimsOf(const LifecycleTable& table, const Claimant& claimant);

// False for the leftover definition of a VM that the cluster has on another node.
bool IsUnaccounted(const LifecycleTable& table, const stored::UnknownGuest& guest);

// As in JoinNodeRequest.
struct HostIdentity {
  absl::string_view id{};
  absl::Span<const uint64_t> hardware{};
  bool is_clone = false;  // it is known not to be the bound host, whatever the other fields say
};
// Of a request or a node's record, which must outlive the result.
HostIdentity HostIdentityOf(const auto& message) {
  return {.id = message.host_id(), .hardware = message.hardware_ids()};
}
// A clone has the ID and none of the hardware. One common part suffices, so parts can be replaced.
bool IsSameHost(const HostIdentity& one, const HostIdentity& other);

bool IsKnownClone(const stored::NodeRecord& node, uint64_t boot_id);
// Whether nothing but its boot ID tells the latest refused host from the bound one.
bool HasRefusedClone(const stored::NodeRecord& node);

// kInvalidArgument unless the ID is empty, NAME or NAME/NAME, and there are at most 16 parts.
absl::Status ValidateHost(const HostIdentity& host);
// Whether the host may act as the node. An agent that reports no ID always may.
bool AdmitsHost(const Fleet& fleet, const LifecycleTable& table, NodeId node,
                const HostIdentity& host);
// Whether a refused join may come from the node's own host, which must then not be fenced: it has
// the same kernel, and the same machine ID or hypervisor; or the binding is from a backup.
bool IsSignOfLife(const stored::NodeRecord& node, absl::string_view host_id, uint64_t boot_id);
// The host that the node has refused within the last minute; otherwise empty.
absl::string_view FindRefusedHost(const stored::NodeRecord& node, uint64_t now);

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_REPLICATED_STORE_OWNERSHIP_H_
