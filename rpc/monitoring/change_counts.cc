#include "rpc/monitoring/change_counts.h"

#include "scheduler/replicated/format/batch_results.h"

namespace blixard::rpc {

using scheduler::OutcomeCode;
using scheduler::RequestOp;

void ChangeCounts::CountOutcome(const scheduler::Request& request, absl::string_view outcome) {
  const auto code =
      outcome.empty() ? OutcomeCode::kInvalid : static_cast<OutcomeCode>(outcome.front());
  if (request.op == RequestOp::kPlaceVms && code == OutcomeCode::kOk) {
    const scheduler::BatchResults vms(outcome.substr(scheduler::kOutcomeBytes));
    for (size_t i = 0; i < vms.size(); ++i) Add(ChangeKind::kPlaceVm, vms.at(i).code);
    return;
  }
  const bool places = request.op == RequestOp::kPlaceVms || request.op == RequestOp::kCreateVm;
  Add(places ? ChangeKind::kPlaceVm : ChangeKind::kOther, code);
}

// A code of a later version counts as invalid, which is what this one makes of it.
size_t ChangeCounts::Place(ChangeKind kind, OutcomeCode code) {
  const OutcomeCode known = code > scheduler::kLastOutcomeCode ? OutcomeCode::kInvalid : code;
  return static_cast<size_t>(kind) * kCodes + static_cast<size_t>(known);
}

}  // namespace blixard::rpc
