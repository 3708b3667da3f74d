#include "rpc/service/specs.h"

#include <algorithm>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <utility>

#include "absl/strings/str_cat.h"
#include "memory_optimization/scratch.h"
#include "scheduler/model/group_name.h"

namespace blixard::rpc {
namespace {

using scheduler::VmConfig;

// The scheduler counts its kinds from 1; what a message has beyond the last is none of them.
template <class Kind>
Kind ToKind(int number, Kind last) {
  const int kind = number + 1;
  return kind >= 1 && kind <= static_cast<int>(last) ? static_cast<Kind>(kind) : Kind{};
}

template <class Kind>
int ToNumber(Kind kind) {
  return static_cast<int>(kind) - 1;
}

// An amount that a message leaves out.
template <class Number>
Number Or(Number given, Number usual) {
  return given == 0 ? usual : given;
}

// Each Assign sets every field of `to`, which is a reused element of `config`.
void Assign(const v1::LabelExpression& from, scheduler::LabelExpression& to, VmConfig& config) {
  to.key = from.key();
  to.op = ToKind(from.op(), scheduler::LabelOperator::kLess);
  config.Assign(to.values, from.values());
}

void Assign(const v1::Preference& from, scheduler::Preference& to, VmConfig& config) {
  Assign(from.expression(), to.expression, config);
  to.weight = Or(from.weight(), 1U);
}

void Assign(const v1::NamedAmount& from, scheduler::NamedAmount& to, VmConfig& /*config*/) {
  to.name = from.name();
  to.amount = from.amount();
}

void Assign(const v1::Toleration& from, scheduler::Toleration& to, VmConfig& /*config*/) {
  to.key = from.key();
  to.any_value = from.any_value();
  to.value = from.value();
  to.effect.reset();
  if (from.effect() == v1::Toleration::ANY_EFFECT) return;
  const bool is_known = v1::Toleration::Effect_IsValid(from.effect());
  to.effect = static_cast<scheduler::TaintEffect>(is_known ? static_cast<int>(from.effect())
                                                           : v1::Toleration::Effect_ARRAYSIZE);
}

struct LabelView {
  const std::string* key;
  const std::string* value;
  size_t position;  // in the message
};

void Assign(const LabelView& from, scheduler::Label& to, VmConfig& /*config*/) {
  to.key = *from.key;
  to.value = *from.value;
}

template <class Range, class Element>
void AssignEach(const Range& from, std::vector<Element>& to, VmConfig& config) {
  config.Resize(to, static_cast<size_t>(from.size()));
  auto next = to.begin();
  for (const auto& element : from) Assign(element, *next++, config);
}

// Ties are broken by position because std::stable_sort allocates.
void AssignSorted(std::vector<LabelView>& labels, VmConfig& config) {
  std::sort(labels.begin(), labels.end(), [](const LabelView& a, const LabelView& b) {
    return *a.key != *b.key ? *a.key < *b.key : a.position > b.position;
  });
  const auto same_key = [](const LabelView& a, const LabelView& b) { return *a.key == *b.key; };
  labels.erase(std::unique(labels.begin(), labels.end(), same_key), labels.end());
  AssignEach(labels, config.labels, config);
}

std::vector<scheduler::NamedAmount> ToOthers(
    const google::protobuf::RepeatedPtrField<v1::NamedAmount>& others) {
  std::vector<scheduler::NamedAmount> amounts;
  for (const v1::NamedAmount& other : others) {
    amounts.push_back({.name = other.name(), .amount = other.amount()});
  }
  return amounts;
}

void ToMessage(const std::vector<scheduler::NamedAmount>& others,
               google::protobuf::RepeatedPtrField<v1::NamedAmount>* message) {
  for (const scheduler::NamedAmount& other : others) {
    v1::NamedAmount& added = *message->Add();
    added.set_name(other.name);
    added.set_amount(other.amount);
  }
}

}  // namespace

absl::Status CheckIndexes(absl::string_view field, const Indexes& indexes, size_t limit) {
  for (const uint32_t index : indexes) {
    if (index < limit) continue;
    return absl::InvalidArgumentError(
        absl::StrCat(field, ": want indexes from 0 to ", limit - 1, ", got ", index));
  }
  return absl::OkStatus();
}

absl::Status CheckTraits(const v1::NodeTraits& traits) {
  return CheckIndexes("failed_gpus", traits.failed_gpus(), scheduler::kMaxDevices);
}

uint16_t ToMask(const Indexes& indexes) {
  uint16_t mask = 0;
  for (const uint32_t index : indexes) {
    if (index < scheduler::kMaxDevices) mask |= 1U << index;
  }
  return mask;
}

void AppendIndexes(uint32_t mask, Indexes* indexes) {
  for (; mask != 0; mask &= mask - 1) indexes->Add(std::countr_zero(mask));
}

scheduler::Resources ToResources(const v1::Resources& resources) {
  return {.vcpu_milli = resources.vcpu_milli(),
          .memory_mib = resources.memory_mib(),
          .disk_gib = resources.disk_gib()};
}

std::vector<scheduler::Label> ToLabels(const LabelMap& labels) {
  std::vector<scheduler::Label> sorted;
  for (const auto& [key, value] : labels) sorted.push_back({.key = key, .value = value});
  std::sort(sorted.begin(), sorted.end());
  return sorted;
}

std::vector<scheduler::LabelExpression> ToExpressions(
    const google::protobuf::RepeatedPtrField<v1::LabelExpression>& expressions) {
  VmConfig config;
  AssignEach(expressions, config.spec.required, config);
  return std::move(config.spec.required);
}

std::vector<scheduler::GroupRule> ToRules(
    const google::protobuf::RepeatedPtrField<v1::GroupRule>& rules) {
  std::vector<scheduler::GroupRule> converted;
  for (const v1::GroupRule& rule : rules) {
    converted.push_back({.kind = ToKind(rule.kind(), scheduler::GroupRuleKind::kSpread),
                         .key = rule.key(),
                         .max_skew = Or(rule.max_skew(), 1U),
                         .required = !rule.preferred()});
  }
  return converted;
}

scheduler::TenantQuota ToQuota(const v1::TenantAmounts& quota) {
  scheduler::TenantQuota converted;
  if (quota.has_vms()) converted.amounts.vms = quota.vms();
  if (quota.has_vcpu_milli()) converted.amounts.vcpu_milli = quota.vcpu_milli();
  if (quota.has_memory_mib()) converted.amounts.memory_mib = quota.memory_mib();
  if (quota.has_disk_gib()) converted.amounts.disk_gib = quota.disk_gib();
  if (quota.has_gpu_milli()) converted.amounts.device_thousandths = quota.gpu_milli();
  for (const auto& [name, amount] : quota.others()) {
    converted.others.push_back({.name = name, .amount = amount});
  }
  std::sort(converted.others.begin(), converted.others.end(),
            [](const auto& left, const auto& right) { return left.name < right.name; });
  return converted;
}

void TakeTraits(const v1::NodeTraits& traits, scheduler::NodeSpec& node) {
  node = {.name = node.name,
          .capacity = node.capacity,
          .overcommit = {.vcpu = Or(traits.overcommit().vcpu(), 1000U),
                         .memory = Or(traits.overcommit().memory(), 1000U),
                         .disk = Or(traits.overcommit().disk(), 1000U)},
          .others = ToOthers(traits.others()),
          .labels = ToLabels(traits.labels()),
          .cordoned = traits.cordoned()};
  for (const v1::NumaCell& cell : traits.cells()) {
    node.cells.push_back({.vcpu_milli = cell.vcpu_milli(), .memory_mib = cell.memory_mib()});
  }
  for (const v1::Gpus& gpus : traits.gpus()) {
    node.devices.push_back({.model = gpus.model(), .count = gpus.count()});
  }
  for (const v1::Taint& taint : traits.taints()) {
    node.taints.push_back({.key = taint.key(),
                           .value = taint.value(),
                           .effect = taint.only_if_need_be()
                                         ? scheduler::TaintEffect::kPreferNoSchedule
                                         : scheduler::TaintEffect::kNoSchedule});
  }
  std::sort(node.taints.begin(), node.taints.end());
  node.reserved = ToResources(traits.reserved());
  node.failed_devices = ToMask(traits.failed_gpus());
  node.disk_unknown = traits.disk_unknown();
  node.tenants.assign(traits.tenants().begin(), traits.tenants().end());
  std::sort(node.tenants.begin(), node.tenants.end());
  for (const v1::CellResource& each : traits.cell_resources()) {
    node.cell_resources.push_back({each.name(), {each.amounts().begin(), each.amounts().end()}});
  }
  node.device_cells.assign(traits.gpu_cells().begin(), traits.gpu_cells().end());
}

scheduler::VmNeeds ToNeeds(const v1::Resources& resources, const v1::VmNeeds& needs) {
  VmConfig config;
  AssignNeeds(resources, needs, config);
  return {.vm = std::move(config.spec),
          .groups = std::move(config.groups),
          .lifetime_s = config.lifetime_s};
}

void AssignNeeds(const v1::Resources& resources, const v1::VmNeeds& needs, VmConfig& config) {
  scheduler::VmSpec& spec = config.spec;
  spec.resources = config.resources = ToResources(resources);
  AssignEach(needs.others(), spec.others, config);
  spec.cells = needs.cells();
  spec.devices.count = needs.gpus().count();
  spec.devices.share = Or(needs.gpus().share_milli(), scheduler::kWholeDevice);
  config.Assign(spec.devices.models, needs.gpus().models());
  AssignEach(needs.required(), spec.required, config);
  AssignEach(needs.preferred(), spec.preferred, config);
  AssignEach(needs.tolerations(), spec.tolerations, config);
  config.Resize(spec.alternatives, static_cast<size_t>(needs.alternatives_size()));
  for (int i = 0; i < needs.alternatives_size(); ++i) {
    AssignEach(needs.alternatives(i).expressions(), spec.alternatives[i], config);
  }
  spec.policy = needs.policy();
  AssignEach(needs.pools(), spec.pools, config);
  spec.storage_pool = needs.storage_pool();
  spec.local_disks = needs.local_disks();
  spec.device_locality = static_cast<scheduler::DeviceLocality>(
      v1::GpuLocality_IsValid(needs.gpu_locality()) ? needs.gpu_locality()
                                                    : v1::GpuLocality_ARRAYSIZE);
  spec.huge_page_mib = needs.huge_page_mib();
  config.Assign(config.groups, needs.groups());
  config.lifetime_s = needs.lifetime_s();
}

void AssignLabels(const LabelMap& labels, VmConfig& config) {
  const memory::Scratch<std::vector<LabelView>> views;
  for (const auto& [key, value] : labels) views->push_back({&key, &value, views->size()});
  AssignSorted(*views, config);
}

void AssignLabels(const LabelEntries& labels, VmConfig& config) {
  const memory::Scratch<std::vector<LabelView>> views;
  for (const auto& label : labels) views->push_back({&label.key(), &label.value(), views->size()});
  AssignSorted(*views, config);
}

void ToMessage(const scheduler::Resources& resources, v1::Resources* message) {
  message->set_vcpu_milli(resources.vcpu_milli);
  message->set_memory_mib(resources.memory_mib);
  message->set_disk_gib(resources.disk_gib);
}

void ToMessage(const std::vector<scheduler::Label>& labels, LabelMap* message) {
  for (const scheduler::Label& label : labels) (*message)[label.key] = label.value;
}

void ToMessage(const scheduler::LabelExpression& expression, v1::LabelExpression* message) {
  message->set_key(expression.key);
  message->set_op(static_cast<v1::LabelExpression::Operator>(ToNumber(expression.op)));
  for (const std::string& value : expression.values) message->add_values(value);
}

void ToMessage(const scheduler::NodeSpec& node, v1::NodeTraits* message) {
  if (node.overcommit != scheduler::Overcommit{}) {
    message->mutable_overcommit()->set_vcpu(node.overcommit.vcpu);
    message->mutable_overcommit()->set_memory(node.overcommit.memory);
    message->mutable_overcommit()->set_disk(node.overcommit.disk);
  }
  ToMessage(node.others, message->mutable_others());
  for (const scheduler::CellSpec& cell : node.cells) {
    v1::NumaCell& added = *message->add_cells();
    added.set_vcpu_milli(cell.vcpu_milli);
    added.set_memory_mib(cell.memory_mib);
  }
  for (const scheduler::DeviceSpec& devices : node.devices) {
    v1::Gpus& added = *message->add_gpus();
    added.set_model(devices.model);
    added.set_count(devices.count);
  }
  ToMessage(node.labels, message->mutable_labels());
  for (const scheduler::Taint& taint : node.taints) {
    v1::Taint& added = *message->add_taints();
    added.set_key(taint.key);
    added.set_value(taint.value);
    added.set_only_if_need_be(taint.effect == scheduler::TaintEffect::kPreferNoSchedule);
  }
  message->set_cordoned(node.cordoned);
  if (node.reserved != scheduler::Resources{})
    ToMessage(node.reserved, message->mutable_reserved());
  AppendIndexes(node.failed_devices, message->mutable_failed_gpus());
  message->set_disk_unknown(node.disk_unknown);
  for (const std::string& tenant : node.tenants) message->add_tenants(tenant);
  for (const auto& [name, amounts] : node.cell_resources) {
    v1::CellResource& added = *message->add_cell_resources();
    added.set_name(name);
    added.mutable_amounts()->Add(amounts.begin(), amounts.end());
  }
  message->mutable_gpu_cells()->Add(node.device_cells.begin(), node.device_cells.end());
}

void ToMessage(const scheduler::VmNeeds& needs, v1::VmNeeds* message) {
  const scheduler::VmSpec& vm = needs.vm;
  ToMessage(vm.others, message->mutable_others());
  message->set_cells(vm.cells);
  if (vm.devices.count > 0) {
    v1::GpuWish& gpus = *message->mutable_gpus();
    gpus.set_count(vm.devices.count);
    if (vm.devices.share != scheduler::kWholeDevice) gpus.set_share_milli(vm.devices.share);
    for (const std::string& model : vm.devices.models) gpus.add_models(model);
  }
  for (const scheduler::LabelExpression& expression : vm.required) {
    ToMessage(expression, message->add_required());
  }
  for (const scheduler::Preference& preference : vm.preferred) {
    v1::Preference& added = *message->add_preferred();
    ToMessage(preference.expression, added.mutable_expression());
    added.set_weight(preference.weight);
  }
  for (const scheduler::Toleration& toleration : vm.tolerations) {
    v1::Toleration& added = *message->add_tolerations();
    added.set_key(toleration.key);
    added.set_any_value(toleration.any_value);
    added.set_value(toleration.value);
    if (toleration.effect)
      added.set_effect(static_cast<v1::Toleration::Effect>(*toleration.effect));
  }
  for (const auto& alternative : vm.alternatives) {
    v1::LabelSelector& added = *message->add_alternatives();
    for (const auto& expression : alternative) ToMessage(expression, added.add_expressions());
  }
  message->set_policy(vm.policy);
  ToMessage(vm.pools, message->mutable_pools());
  message->set_storage_pool(vm.storage_pool);
  message->set_local_disks(vm.local_disks);
  message->set_gpu_locality(static_cast<v1::GpuLocality>(vm.device_locality));
  message->set_huge_page_mib(vm.huge_page_mib);
  for (const std::string& group : needs.groups) {
    message->add_groups(std::string(scheduler::SplitGroupName(group).name));
  }
  message->set_lifetime_s(needs.lifetime_s);
}

void ToMessage(const scheduler::GroupRule& rule, v1::GroupRule* message) {
  message->set_kind(static_cast<v1::GroupRule::Kind>(ToNumber(rule.kind)));
  message->set_key(rule.key);
  if (rule.kind == scheduler::GroupRuleKind::kSpread) message->set_max_skew(rule.max_skew);
  message->set_preferred(!rule.required);
}

void ToMessage(const scheduler::TenantAmounts& amounts,
               const std::vector<scheduler::NamedTotal>& others, v1::TenantAmounts* message) {
  constexpr uint64_t kNoLimit = scheduler::kNoLimit;
  if (amounts.vms != kNoLimit) message->set_vms(amounts.vms);
  if (amounts.vcpu_milli != kNoLimit) message->set_vcpu_milli(amounts.vcpu_milli);
  if (amounts.memory_mib != kNoLimit) message->set_memory_mib(amounts.memory_mib);
  if (amounts.disk_gib != kNoLimit) message->set_disk_gib(amounts.disk_gib);
  if (amounts.device_thousandths != kNoLimit) message->set_gpu_milli(amounts.device_thousandths);
  for (const scheduler::NamedTotal& other : others) {
    (*message->mutable_others())[other.name] = other.amount;
  }
}

}  // namespace blixard::rpc
