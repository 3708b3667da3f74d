// One attempt to place the VMs of a submission, shared by requests, the queue and preemption.
#ifndef BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_ATTEMPT_H_
#define BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_ATTEMPT_H_

#include <string>
#include <vector>

#include "absl/strings/string_view.h"
#include "absl/types/span.h"
#include "scheduler/planners/place.h"
#include "scheduler/replicated/lifecycle/editor.h"

namespace blixard::scheduler::lifecycle {

// The VMs of a submission with their names resolved. It holds a transaction, which rolls back on
// destruction unless it was committed.
class ResolvedGang {
 public:
  // `request` must outlive this object.
  ResolvedGang(const Editor& editor, const stored::Submission& request);

  // Use the other methods only if this is ok.
  const Result& status() const { return status_; }
  Transaction& transaction() { return transaction_; }
  std::vector<VmToPlace>& vms() { return vms_; }

 private:
  Result Add(const Editor& editor, absl::string_view tenant, const NewVm& vm);

  std::vector<DecodedVm> specs_;
  Transaction transaction_;
  std::vector<VmToPlace> vms_;
  Result status_;
};

struct Attempt {
  Result result{};
  // After a failure.
  std::string vm{};
  WakeOn wake_on = WakeOn::kConfiguration;
};

// Places all VMs of the request or none. If `nodes` is not empty, it has the node of each VM.
Attempt TryPlace(Editor& editor, const stored::Submission& request,
                 absl::Span<const NodeId> nodes = {});

// Validates the batch of a client's request, and qualifies the names of the tenant's own groups.
Result BindRequest(const Editor& editor, stored::Submission& request);

}  // namespace blixard::scheduler::lifecycle

#endif  // BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_ATTEMPT_H_
