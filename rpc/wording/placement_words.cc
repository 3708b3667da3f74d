#include "rpc/wording/placement_words.h"

#include <fmt/format.h>

#include "rpc/status/valid_text.h"
#include "scheduler/core/scheduler.h"
#include "scheduler/filter/filters.h"
#include "scheduler/model/demand.h"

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
    case v1::VM_OUTCOME_NO_SUCH_POOL:
      return "pool not found";
    case v1::VM_OUTCOME_OVER_QUOTA:
      return "tenant quota exceeded";
    case v1::VM_OUTCOME_NODE_UNSUITABLE:
      return "node lacks the required NUMA cells, GPUs or extended resources";
    case v1::VM_OUTCOME_LIMIT_REACHED:
      return "cluster VM limit reached";
    case v1::VM_OUTCOME_PLUGIN_FAILED:
      return "a plug-in failed";
    case v1::VM_OUTCOME_ASK_AGAIN:
      return "not decided (conflict or search limit), retry";
    default:
      return "unknown outcome";
  }
}

std::string Words(v1::Reason reason, const std::string& name) {
  if (name.empty() || !v1::Reason_IsValid(reason)) return Words(reason);
  return scheduler::DescribeReason(static_cast<scheduler::Misfit>(reason), EscapeText(name));
}

std::string DescribeReasons(const v1::NoFit& no_fit) {
  std::vector<std::string> reasons;
  for (const v1::NodesByReason& counted : no_fit.reasons()) {
    int64_t nodes = counted.nodes();
    for (const v1::NodesByFilter& filter : no_fit.filters()) {
      if (counted.reason() != filter.reason()) continue;
      reasons.push_back(
          absl::StrCat(Words(filter.reason(), filter.name()), " (", filter.nodes(), ")"));
      nodes -= filter.nodes();
    }
    if (nodes > 0) reasons.push_back(absl::StrCat(Words(counted.reason()), " (", nodes, ")"));
  }
  return absl::StrJoin(reasons, ", ");
}

std::string DescribeNoFit(const v1::NoFit& no_fit) {
  if (no_fit.nodes() == 0) return "no nodes are registered";
  std::vector<std::string> reasons;
  const auto add = [&](const std::string& reason, int64_t nodes) {
    if (nodes > 0) reasons.push_back(fmt::format("{} ({})", reason, nodes));
  };
  if (no_fit.reasons().empty()) {
    add(Words(v1::REASON_VCPU), no_fit.lack_vcpu());
    add(Words(v1::REASON_MEMORY), no_fit.lack_memory());
    add(Words(v1::REASON_DISK), no_fit.lack_disk());
    add("cordoned, tainted or otherwise unsuitable",
        int64_t{no_fit.nodes()} - no_fit.lack_vcpu() - no_fit.lack_memory() - no_fit.lack_disk());
  } else {
    reasons.push_back(DescribeReasons(no_fit));
  }
  return fmt::format("0 of {} nodes fit: {}", no_fit.nodes(), absl::StrJoin(reasons, ", "));
}

std::string Describe(const v1::Resources& resources) {
  return fmt::format("{} vCPU, {} GiB memory, {} GiB disk", resources.vcpu_milli() / 1000.0,
                     resources.memory_mib() / 1024.0, resources.disk_gib());
}

std::string DescribeIndexes(absl::string_view noun,
                            const google::protobuf::RepeatedField<uint32_t>& indexes) {
  return absl::StrCat(noun, indexes.size() == 1 ? " " : "s ", absl::StrJoin(indexes, ","));
}

std::string FormatAmount(uint64_t amount, uint64_t per_unit) {
  const uint64_t thousandths = (amount % per_unit * 1000 + per_unit / 2) / per_unit;
  if (thousandths == 0) return absl::StrCat(amount / per_unit);
  const std::string text = fmt::format("{}.{:03}", amount / per_unit, thousandths);
  return text.substr(0, text.find_last_not_of('0') + 1);
}

}  // namespace blixard::rpc
