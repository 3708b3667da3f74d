// What nodes, VMs, groups and quotas are, from messages to the scheduler and back. Only indexes are
// checked here; the scheduler validates the rest.
#ifndef BLIXARD_RPC_SERVICE_SPECS_H_
#define BLIXARD_RPC_SERVICE_SPECS_H_

#include <google/protobuf/map.h>
#include <google/protobuf/repeated_ptr_field.h>

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "rpc/proto/placement.pb.h"
#include "rpc/proto/server_messages.pb.h"
#include "scheduler/core/vm_config.h"
#include "scheduler/model/labels.h"
#include "scheduler/model/node_spec.h"
#include "scheduler/model/resources.h"
#include "scheduler/replicated/format/spec_codec.h"
#include "scheduler/state/groups.h"
#include "scheduler/state/tenants.h"

namespace blixard::rpc {

using LabelMap = google::protobuf::Map<std::string, std::string>;
using LabelEntries = google::protobuf::RepeatedPtrField<server::CreateVmRequest::LabelEntry>;

// Messages list NUMA cells and GPUs by index, and the scheduler keeps bit masks. ToMask drops the
// indexes that no mask can hold, so check them first.
using Indexes = google::protobuf::RepeatedField<uint32_t>;
absl::Status CheckIndexes(absl::string_view field, const Indexes& indexes, size_t limit);
absl::Status CheckTraits(const v1::NodeTraits& traits);
uint16_t ToMask(const Indexes& indexes);
void AppendIndexes(uint32_t mask, Indexes* indexes);

void SetCellsAndGpus(const auto& holding, auto& message) {
  AppendIndexes(holding.cells, message.mutable_cells());
  AppendIndexes(holding.devices, message.mutable_gpus());
}

scheduler::Resources ToResources(const v1::Resources& resources);
std::vector<scheduler::Label> ToLabels(const LabelMap& labels);  // sorted by key
std::vector<scheduler::LabelExpression> ToExpressions(
    const google::protobuf::RepeatedPtrField<v1::LabelExpression>& expressions);
std::vector<scheduler::GroupRule> ToRules(
    const google::protobuf::RepeatedPtrField<v1::GroupRule>& rules);
scheduler::TenantQuota ToQuota(const v1::TenantAmounts& quota);

// Replaces all but name and capacity.
void TakeTraits(const v1::NodeTraits& traits, scheduler::NodeSpec& node);
scheduler::VmNeeds ToNeeds(const v1::Resources& resources, const v1::VmNeeds& needs);

// These overwrite their part of `config` and reuse its memory. Labels are sorted by key, and the
// last entry for a key wins.
void AssignNeeds(const v1::Resources& resources, const v1::VmNeeds& needs,
                 scheduler::VmConfig& config);
void AssignLabels(const LabelMap& labels, scheduler::VmConfig& config);
void AssignLabels(const LabelEntries& labels, scheduler::VmConfig& config);

// Into messages that are empty.
void ToMessage(const scheduler::Resources& resources, v1::Resources* message);
void ToMessage(const std::vector<scheduler::Label>& labels, LabelMap* message);
void ToMessage(const scheduler::LabelExpression& expression, v1::LabelExpression* message);
void ToMessage(const scheduler::NodeSpec& node, v1::NodeTraits* message);
void ToMessage(const scheduler::VmNeeds& needs, v1::VmNeeds* message);
void ToMessage(const scheduler::GroupRule& rule, v1::GroupRule* message);
// Without what has no bound.
void ToMessage(const scheduler::TenantAmounts& amounts,
               const std::vector<scheduler::NamedTotal>& others, v1::TenantAmounts* message);

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_SERVICE_SPECS_H_
