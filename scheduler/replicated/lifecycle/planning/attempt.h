// One attempt to place the VMs of a submission, shared by requests, the queue and preemption.
#ifndef BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_PLANNING_ATTEMPT_H_
#define BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_PLANNING_ATTEMPT_H_

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/types/span.h"
#include "scheduler/planners/place.h"
#include "scheduler/replicated/lifecycle/editor/editor.h"
#include "scheduler/replicated/lifecycle/planning/placement.h"

namespace blixard::scheduler::lifecycle {

// The VMs of a submission with their names resolved. It holds a transaction, which rolls back on
// destruction.
class ResolvedGang {
 public:
  // `request` must outlive this object.
  ResolvedGang(const Editor& editor, const stored::Submission& request,
               const PlacementPurpose& purpose);
  ResolvedGang(const Editor& editor, const stored::Submission& request)
      : ResolvedGang(editor, request, PurposeOf(request)) {}

  // Use the other methods only if this is ok.
  const Result& status() const { return status_; }
  Transaction& transaction() { return transaction_; }
  std::vector<VmToPlace>& vms() { return vms_; }

 private:
  std::vector<std::optional<DecodedVm>> specs_;
  NewVmResolver resolver_;
  Transaction transaction_;
  std::vector<VmToPlace> vms_;
  Result status_;
};

struct Attempt {
  Result result{};
  // After a failure.
  std::string vm{};
  WakeOn wake_on = WakeOn::kConfiguration;
  Amounts smallest{};        // of the VMs that were tried, in each dimension
  bool is_specific = false;  // a plug-in may treat another request of the same shape differently
};

// The vCPU, memory and disk that any node must have free for the VM.
Amounts LeastOnNode(const Editor& editor, const NewVm& vm);

// A new request goes after the work that outranks it.
enum class Turn : uint8_t { kNew, kQueued };

// Places all VMs of the request or none. If `nodes` is not empty, it has the node of each VM.
Attempt TryPlace(Editor& editor, const stored::Submission& request, Turn turn,
                 absl::Span<const std::string> nodes = {});

// Validates the batch of a client's request, and qualifies the names of the tenant's own groups.
Result BindRequest(const Editor& editor, stored::Submission& request);

// Refuses a new request with kNoFit if no host permits its tenant to use its template. It should
// neither wait, nor go to a node without an agent.
Result CheckTemplatePermitted(const Editor& editor, const stored::Submission& request);

}  // namespace blixard::scheduler::lifecycle

#endif  // BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_PLANNING_ATTEMPT_H_
