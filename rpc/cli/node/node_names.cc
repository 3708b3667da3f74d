#include "rpc/cli/node/node_names.h"

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "rpc/proto/placement.pb.h"

namespace blixard::rpc {

std::string NodeNames::Find(uint32_t node_id, const std::string& vm) {
  if (!has_failed_ && !names_.contains(node_id)) {
    v1::GetVmRequest request;
    request.set_tenant(tenant_);
    request.set_name(vm);
    const absl::StatusOr<v1::GetVmResponse> found = context_.Ask(request);
    has_failed_ = !found.ok();
    if (found.ok()) names_[found->vm().node_id()] = found->vm().node_name();
  }
  const auto known = names_.find(node_id);
  return known == names_.end() ? absl::StrCat("node ID ", node_id) : known->second;
}

}  // namespace blixard::rpc
