#include "scheduler/replicated/lifecycle/editor/user_data.h"

#include <cstddef>
#include <cstdint>
#include <set>

#include "absl/strings/string_view.h"
#include "scheduler/replicated/format/lifecycle_limits.h"

namespace blixard::scheduler::lifecycle {

Result CheckUserData(const Editor& editor, size_t bytes) {
  if (bytes > kMaxUserDataBytes) {
    return Refuse(OutcomeCode::kBadArgument, "user_data: want at most ", kMaxUserDataBytes,
                  " bytes, got ", bytes);
  }
  const LifecycleIndexes& index = editor.index();
  if (index.user_data_bytes + bytes > kMaxTotalUserDataBytes) {
    return Refuse(OutcomeCode::kLimitReached, "the cluster may hold at most ",
                  kMaxTotalUserDataBytes >> 20, " MiB of user data");
  }
  const absl::string_view tenant = editor.request().tenant;
  const auto own = index.user_data_bytes_by_tenant.find(tenant);
  if (tenant.empty() || own == index.user_data_bytes_by_tenant.end() ||
      own->second + bytes <= kMaxTenantUserDataBytes)
    return {};
  return Refuse(OutcomeCode::kLimitReached, "the tenant's VMs may have at most ",
                kMaxTenantUserDataBytes >> 20, " MiB of user data");
}

uint64_t FindFreeUserDataId(const Editor& editor) {
  const std::set<uint64_t>& taken = editor.index().user_data;
  return taken.empty() ? 1 : *taken.rbegin() + 1;
}

void ReleaseUserData(Editor& editor, uint64_t id) {
  if (!editor.index().user_data_references.contains(id)) editor.Erase(RecordKind::kUserData, id);
}

}  // namespace blixard::scheduler::lifecycle
