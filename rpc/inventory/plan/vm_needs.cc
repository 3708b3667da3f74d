#include "rpc/inventory/plan/vm_needs.h"

#include <algorithm>
#include <cstddef>
#include <string>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "rpc/inventory/plan/names.h"
#include "rpc/inventory/plan/usage.h"
#include "rpc/inventory/readers/record.h"
#include "rpc/service/specs.h"
#include "scheduler/model/node_spec.h"
#include "scheduler/replicated/format/spec_codec.h"

namespace blixard::rpc::inventory {
namespace {

// Leaves the rest of a spec to devices, groups and labels.
constexpr size_t kMaxConstraintBytes = scheduler::kMaxSpecBytes / 2;

bool HasResource(const v1::Node& node, const std::string& name) {
  return std::ranges::contains(node.traits().others(), name, &v1::NamedAmount::name);
}

v1::VmNeeds ConstraintsOf(Item& item) {
  const v1::VmNeeds& needs = item.needs;
  const absl::Status valid = scheduler::ValidateNeeds(ToNeeds(SizeOf(item, {}), needs));
  if (valid.ok() && needs.ByteSizeLong() <= kMaxConstraintBytes) return needs;
  item.Warn(absl::StrCat("dropped selectors and tolerations (",
                         valid.ok() ? "too large" : valid.message(), ")"));
  return {};
}

void AddGpus(Item& item, const v1::Node* node, v1::VmNeeds& needs) {
  uint64_t count = 0;
  for (const auto& entry : item.gpus) count += entry.second;
  const uint64_t present = node != nullptr ? CountGpus(*node, "") : scheduler::kMaxDevices;
  if (count > present) item.Warn("dropped GPUs that the node does not have");
  count = std::min(count, present);
  if (count == 0) return;
  needs.mutable_gpus()->set_count(count);
  const std::string& source_model = item.gpus.rbegin()->first;
  if (source_model.empty()) return;
  const std::string model = DeriveName(source_model);
  if (item.gpus.size() == 1 && (node == nullptr || CountGpus(*node, model) >= count)) {
    needs.mutable_gpus()->add_models(model);
  } else {
    item.Warn(absl::StrCat("counted GPU model ", model, " as any model"));
  }
}

}  // namespace

v1::VmNeeds NeedsOf(Item& item, const v1::Node* node) {
  v1::VmNeeds needs = ConstraintsOf(item);
  AddGpus(item, node, needs);
  for (const auto& [name, amount] : item.extended_resources) {
    if (node == nullptr || !HasResource(*node, name)) {
      item.Warn(
          absl::StrCat("dropped device ", Quoted(name), ", which the node is not known to have"));
      continue;
    }
    v1::NamedAmount& other = *needs.add_others();
    other.set_name(name);
    other.set_amount(amount);
  }
  return needs;
}

std::vector<v1::LabelExpression> BoundariesOf(Item& item, const v1::Node* node) {
  std::vector<v1::LabelExpression> selector;
  for (const std::string& key : item.boundaries) {
    const auto stated = std::ranges::find(item.labels, key, &LabelList::value_type::first);
    std::string value =
        node == nullptr && stated != item.labels.end() ? LabelValue(stated->second) : "";
    if (node != nullptr && node->traits().labels().contains(key))
      value = node->traits().labels().at(key);
    if (!value.empty()) {
      selector.emplace_back().set_key(key);
      selector.back().add_values(value);
    } else if (stated != item.labels.end()) {
      item.Warn(absl::StrCat("may move to another ", key, ", because the node has no such label"));
    } else if (node != nullptr &&
               !selector.empty()) {  // e.g. a host in a datacenter but no cluster
      selector.emplace_back().set_key(key);
      selector.back().set_op(v1::LabelExpression::DOES_NOT_EXIST);
    }
  }
  return selector;
}

bool CanHost(const v1::Node& node, const v1::VmNeeds& needs) {
  uint32_t gpus = needs.gpus().models().empty() ? CountGpus(node, "") : 0;
  for (const std::string& model : needs.gpus().models()) gpus += CountGpus(node, model);
  return gpus >= needs.gpus().count() &&
         std::max<uint32_t>(node.traits().cells_size(), 1) >= needs.cells() &&
         std::ranges::all_of(needs.others(),
                             [&](const auto& other) { return HasResource(node, other.name()); });
}

}  // namespace blixard::rpc::inventory
