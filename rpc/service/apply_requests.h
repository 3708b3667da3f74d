// Tells the requests of `blixardctl apply` from those of other commands that carry a copy of the
// label apply/manifest. Version 0.3.0 states the owner only through that label, so this goes by the
// fields that its commands always or never send, even when they are empty.
#ifndef BLIXARD_RPC_SERVICE_APPLY_REQUESTS_H_
#define BLIXARD_RPC_SERVICE_APPLY_REQUESTS_H_

#include "rpc/proto/placement.pb.h"

namespace blixard::rpc {

// vm update always sends `resources`. An apply that also resizes the VM looks the same.
inline bool MayTakeOver(const v1::PatchVmRequest& patch) {
  return patch.if_version() != 0 && patch.remove_all_labels() && !patch.has_resources();
}

// node update never sends `disk_unknown`.
inline bool MayTakeOver(const v1::PatchNodeRequest& patch) {
  return patch.if_version() != 0 && patch.has_replace_traits() && patch.has_disk_unknown();
}

// apply always sends all three ratios, and an import only those that its flags name.
inline bool MaySetOwner(const v1::RegisterNodeRequest& request) {
  const v1::Overcommit& ratios = request.traits().overcommit();
  return ratios.vcpu() != 0 && ratios.memory() != 0 && ratios.disk() != 0;
}

// For SubmitVms and SubmitGuests. apply always sends `options`, and an import never.
bool MaySetOwner(const auto& submission) {
  return submission.has_options() || !submission.manifest().empty();
}

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_SERVICE_APPLY_REQUESTS_H_
