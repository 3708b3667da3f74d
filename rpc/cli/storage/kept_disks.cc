#include "rpc/cli/storage/kept_disks.h"

#include <algorithm>
#include <cstdint>
#include <string>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "rpc/cli/operation/operation_runner.h"
#include "rpc/cli/text_output.h"
#include "rpc/client/vm_name.h"
#include "rpc/inventory/plan/usage.h"
#include "rpc/wording/placement_words.h"

namespace blixard::rpc {
namespace {

// The Operations service gives the cause of a refusal only in words.
bool MayCauseRefusal(const v1::Disks& disks, absl::string_view refusals) {
  const auto says = [&](const std::string& words) { return absl::StrContains(refusals, words); };
  if (says("disk quota of tenant \"" + inventory::TenantOrDefault(disks.tenant()) + "\"") ||
      says(Words(v1::VM_OUTCOME_OVER_QUOTA)))
    return true;
  if (disks.pool().empty()) return disks.local() && says(Words(v1::REASON_DISK));
  // Only the most common reason may be named, which can be that of the nodes outside the pool.
  return says(Words(v1::REASON_DISK)) || says(Words(v1::REASON_POOL_CAPACITY)) ||
         says(Words(v1::REASON_POOL_CAPACITY, disks.pool()));
}

}  // namespace

void AdviseOnKeptDisks(const CommandContext& context, absl::string_view refusals) {
  constexpr int kMaxNamed = 5;
  if (!absl::StrContains(refusals, "insufficient") && !absl::StrContains(refusals, "quota")) return;
  const auto caller = context.Ask(v1::GetFeatureLevelRequest());
  if (!caller.ok()) return;
  v1::ListDisksRequest request;
  request.add_states(v1::Disks::KEPT);
  if (caller->has_caller_tenant()) request.set_tenant(caller->caller_tenant());
  const auto kept = OperationCalls{context}.List(request);
  if (!kept.ok()) return;
  std::string names;
  int count = 0;
  for (const v1::Disks& disks : kept->disks()) {
    const uint32_t gib = std::max(disks.requested_gib(), disks.reported_gib());
    if (gib == 0 || !MayCauseRefusal(disks, refusals) || ++count > kMaxNamed) continue;
    absl::StrAppend(&names, count > 1 ? ", " : "", VmName(disks.tenant(), disks.vm()), " (ID ",
                    disks.vm_id(), ", ", gib, " GiB)");
  }
  if (count == 0) return;
  if (count > kMaxNamed) absl::StrAppend(&names, " and ", count - kMaxNamed, " more");
  PrintWarning("the kept disks of deleted VMs are still booked: " + names +
               "; see blixardctl disk list, and free them with disk release ID; an operator can "
               "run disk forget ID for those that were removed by hand");
}

}  // namespace blixard::rpc
