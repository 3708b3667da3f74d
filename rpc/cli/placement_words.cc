#include "rpc/cli/placement_words.h"

#include <map>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "scheduler/core/demand.h"
#include "scheduler/core/scheduler.h"
#include "scheduler/core/tenants.h"

namespace blixard::rpc {

std::string Words(v1::Reason reason) {
  if (!v1::Reason_IsValid(reason)) return "unknown reason";
  return std::string(scheduler::MisfitName(static_cast<scheduler::Misfit>(reason)));
}

std::string Words(v1::VmOutcome outcome) {
  switch (outcome) {
    case v1::VM_OUTCOME_PLACED:
      return "placed";
    case v1::VM_OUTCOME_NOT_PLACED:
      return "not placed";
    case v1::VM_OUTCOME_ALREADY_EXISTS:
      return "already exists";
    case v1::VM_OUTCOME_NO_SUCH_NODE:
      return "node not found";
    case v1::VM_OUTCOME_NO_SUCH_GROUP:
      return "group not found";
    case v1::VM_OUTCOME_OVER_QUOTA:
      return "tenant quota exceeded";
    case v1::VM_OUTCOME_NODE_UNSUITABLE:
      return "node lacks the required NUMA cells, GPUs or extended resources";
    case v1::VM_OUTCOME_LIMIT_REACHED:
      return "cluster VM limit reached";
    case v1::VM_OUTCOME_ASK_AGAIN:
      return "conflict, retry";
    default:
      return "unknown outcome";
  }
}

std::string DescribeReasons(const v1::NoFit& no_fit) {
  std::vector<std::string> reasons;
  for (const v1::NodesByReason& counted : no_fit.reasons()) {
    reasons.push_back(absl::StrCat(Words(counted.reason()), " (", counted.nodes(), ")"));
  }
  return absl::StrJoin(reasons, ", ");
}

std::string DescribeLabels(const google::protobuf::Map<std::string, std::string>& labels) {
  const std::map<std::string, std::string> sorted(labels.begin(), labels.end());
  return absl::StrJoin(sorted, ",", absl::PairFormatter("="));
}

std::string VmName(absl::string_view tenant, absl::string_view name) {
  const absl::string_view key = scheduler::TenantKey(tenant);
  return key.empty() ? std::string(name) : absl::StrCat(key, "/", name);
}

}  // namespace blixard::rpc
