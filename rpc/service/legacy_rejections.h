// Error messages for writes that were rejected at feature level 0 or 1.
#ifndef BLIXARD_RPC_SERVICE_LEGACY_REJECTIONS_H_
#define BLIXARD_RPC_SERVICE_LEGACY_REJECTIONS_H_

#include <string>

#include "scheduler/replicated/format/outcome.h"
#include "scheduler/replicated/format/request.h"
#include "scheduler/replicated/store/cluster_state.h"

namespace blixard::rpc {

// Explains a kQuota or kUnsuitable outcome of `request`, which must concern a single node or VM.
//
// Entries of these levels hold no message, so the numbers come from `state`, which may be newer
// than the rejection. Returns "" if that state does not explain it, and for other codes.
std::string DescribeLegacyRejection(scheduler::OutcomeCode code, const scheduler::Request& request,
                                    const scheduler::ClusterState& state);

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_SERVICE_LEGACY_REJECTIONS_H_
