// What came of each VM of a batch: follows the outcome of the batch. For each VM code (1), what
// kept it from most nodes (1), node and VM id (12); then NodeReasons of the first that found no
// node, with the size of its filters (2); the leader's message, and the size of that (2). Never
// stored.
#ifndef BLIXARD_SCHEDULER_REPLICATED_FORMAT_BATCH_RESULTS_H_
#define BLIXARD_SCHEDULER_REPLICATED_FORMAT_BATCH_RESULTS_H_

#include <cstddef>
#include <string>

#include "absl/strings/string_view.h"
#include "scheduler/model/demand.h"
#include "scheduler/model/types.h"
#include "scheduler/replicated/format/outcome.h"
#include "scheduler/replicated/format/vm_batch.h"

namespace blixard::scheduler {

struct VmResult {
  OutcomeCode code = OutcomeCode::kInvalid;
  Misfit misfit = Misfit::kNone;  // kNoFit
  // kOk. No node: the request was repeated, and the VM is gone since.
  NodeId node = kNoNode;
  VmId vm = kNoVm;

  friend bool operator==(const VmResult&, const VmResult&) = default;
};

void AppendResult(const VmResult& result, std::string& details);
void AppendReasons(const NodeReasons& reasons, std::string& details,
                   absl::string_view message = {});

// Of the bytes behind the outcome.
struct BatchResults {
  explicit BatchResults(absl::string_view details) : details(details) {}

  size_t size() const;
  VmResult at(size_t vm) const;
  NodeReasons reasons() const;
  absl::string_view message() const;

  absl::string_view details;
};

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_REPLICATED_FORMAT_BATCH_RESULTS_H_
