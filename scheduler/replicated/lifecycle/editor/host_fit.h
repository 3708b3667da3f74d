// Whether a node's agent can run a VM: it needs the VM's capabilities, and its template must permit
// the VM's tenant. Nodes whose agents report no status may have any template, but have no
// capability.
#ifndef BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_EDITOR_HOST_FIT_H_
#define BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_EDITOR_HOST_FIT_H_

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "scheduler/replicated/format/lifecycle.pb.h"
#include "scheduler/replicated/lifecycle/editor/vm_ref.h"
#include "scheduler/replicated/store/lifecycle_table.h"
#include "scheduler/state/fleet.h"

namespace blixard::scheduler::lifecycle {

struct HostNeeds {
  std::string template_name{};
  uint32_t capabilities = 0;  // of stored::HostRecord; PROGRAMS also asks for a prepare program
  std::optional<std::string> tenant{};  // that the template must permit; empty: the default one

  bool empty() const { return template_name.empty() && capabilities == 0; }
  friend auto operator<=>(const HostNeeds&, const HostNeeds&) = default;
};

// To be placed on a node, or moved to it.
HostNeeds NeedsOf(const LifecycleTable& table, const VmRef& vm);
// The capabilities without which an agent would build the wrong guest.
HostNeeds NeedsToStart(const stored::VmRecord& vm);
// Those, and its template: a guest that is stopped without them could not start again.
HostNeeds NeedsToRestart(const stored::VmRecord& vm);

// Says what the node lacks, e.g. `lacks template "web"`. Empty if it fits.
std::string FindLack(const LifecycleTable& table, NodeId node, const HostNeeds& needs);
// The same, or that the node is unhealthy.
std::string FindObstacle(const LifecycleTable& table, NodeId node, const HostNeeds& needs);

// Whether some agents have the request's template, and none of them permits its tenant.
bool IsForbiddenEverywhere(const LifecycleTable& table, const stored::Submission& request);

// Whether the node has no agent, although some agent offers the template. Only an owner could start
// the VM there.
bool IsLastResort(const LifecycleTable& table, NodeId node, const std::string& template_name);

// Says why `added` more VMs may not use the template: on some host it has a literal MAC address,
// which two VMs would then have. Empty if they may.
std::string FindMacConflict(const LifecycleTable& table, const std::string& template_name,
                            size_t added);

// The rows of the nodes that lack something, as one bitmap for each thing that is lacking. Not
// thread-safe.
class UnfitRows {
 public:
  struct Bitmaps {
    std::map<std::string, std::vector<uint64_t>> by_lack{};
    std::vector<uint64_t> last_resorts{};  // of the other nodes
  };

  // Null if all nodes fit. O(nodes) for new needs. The result is immutable and shared, since the
  // editor may clear the cache while a claim points to it.
  using Rows = std::shared_ptr<const Bitmaps>;
  Rows Find(const LifecycleTable& table, const Fleet& fleet, HostNeeds needs);
  void Clear() { rows_.clear(); }

 private:
  std::map<HostNeeds, Rows> rows_;
};

}  // namespace blixard::scheduler::lifecycle

#endif  // BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_EDITOR_HOST_FIT_H_
