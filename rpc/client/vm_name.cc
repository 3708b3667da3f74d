#include "rpc/client/vm_name.h"

#include <atomic>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"

namespace blixard::rpc {
namespace {

std::atomic<bool> implies_default_tenant = true;

bool IsDefaultTenant(absl::string_view tenant) { return tenant.empty() || tenant == "default"; }

}  // namespace

std::string VmName(absl::string_view tenant, absl::string_view name) {
  if (!IsDefaultTenant(tenant)) return absl::StrCat(tenant, "/", name);
  const bool is_clear = implies_default_tenant && !absl::StartsWith(name, "-");
  return absl::StrCat(is_clear ? "" : "default/", name);
}

void SetImpliedTenant(absl::string_view tenant) {
  implies_default_tenant = IsDefaultTenant(tenant);
}

}  // namespace blixard::rpc
