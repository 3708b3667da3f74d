#include "tests/scheduler/simulation/rule_checker.h"

#include <glog/logging.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <optional>
#include <utility>

#include "scheduler/replicated/format/entry_codec.h"
#include "scheduler/replicated/store/record_fields.h"

namespace blixard::scheduler {
namespace {

VmNeeds NeedsFrom(const std::string& bytes) {
  return bytes.empty() ? VmNeeds{} : DecodeNeeds(bytes).value();
}

std::optional<std::string> DomainOf(const NodeSpec& node, const GroupRule& rule) {
  if (rule.key.empty()) return node.name;
  const auto label = std::ranges::find(node.labels, rule.key, &Label::key);
  return label == node.labels.end() ? std::nullopt : std::optional(label->value);
}

bool MayUse(const NodeSpec& node, const std::string& tenant, const VmSpec& vm) {
  const auto matches = [&](const LabelExpression& each) { return Matches(node.labels, each); };
  const auto tolerates = [&](const Taint& each) { return Tolerates(vm.tolerations, each); };
  return !node.cordoned && std::ranges::all_of(vm.required, matches) &&
         std::ranges::all_of(node.taints, tolerates) &&
         (node.tenants.empty() ||
          std::ranges::contains(node.tenants, tenant.empty() ? "default" : tenant));
}

// What a VM takes of one cell or GPU.
CellSpec OfCell(const auto& vm, size_t cell) {
  const Resources& size = vm.placement.resources;
  if ((vm.placement.cells >> cell & 1) == 0) return {};
  return {size.vcpu_milli / vm.needs.vm.cells, size.memory_mib / vm.needs.vm.cells};
}
uint32_t OfGpu(const auto& vm, size_t gpu) {
  return (vm.placement.devices >> gpu & 1) * vm.needs.vm.devices.share;
}

}  // namespace

RuleChecker::RuleChecker(const ClusterState& state) : definitions_(state.definitions()) {
  const Fleet& fleet = state.ledger().fleet();
  for (size_t row = 0; row < fleet.rows(); ++row) {
    const NodeId node = Fleet::IdOfRow(row);
    if (!fleet.Contains(node)) continue;
    nodes_[node] = fleet.spec(node);
    for (const uint32_t slot : state.vms().SlotsOn(node)) {
      const Vm& vm = state.vms().at(slot);
      std::string tenant, needs;
      state.texts().Read(vm.texts.tenant, tenant);
      state.texts().Read(vm.texts.needs, needs);
      CHECK_EQ(vm.placement.node, node);
      vms_[vm.placement.id] = {tenant, NeedsFrom(needs), vm.placement};
    }
  }
  CHECK_EQ(vms_.size(), state.vm_count());
}

size_t RuleChecker::Follow(absl::string_view entry) {
  EntryReader reader(entry);
  stored::EntryHeader header;
  CHECK(reader.Next(header));
  size_t checked = 0;
  for (stored::Decision decision; reader.HasNext(); checked += Follow(decision))
    CHECK(reader.Next(decision));
  return checked;
}

size_t RuleChecker::Follow(const stored::Decision& decision) {
  const auto text = [&](uint32_t number) {
    return number == 0 ? "" : decision.texts(static_cast<int>(number) - 1);
  };
  for (const auto* records : {&decision.added_nodes(), &decision.changed_nodes()}) {
    for (const stored::Node& record : *records) {
      NodeSpec& node = nodes_[NodeId{record.id()}] = {record.name(), ResourcesOf(record)};
      CHECK(DecodeTraits(text(record.traits()), node).ok());
    }
  }
  for (const stored::Node& node : decision.removed_nodes()) CHECK(nodes_.erase(NodeId{node.id()}));
  for (const stored::Vm& vm : decision.removed_vms()) CHECK(vms_.erase(VmId{vm.id()}));
  for (const stored::Definition& record : decision.definitions()) {
    definitions_[{static_cast<DefinitionKind>(record.kind()), record.name()}] = record.value();
  }
  const auto model = [&](const stored::Vm& record) {
    return ModelVm{text(record.tenant()), NeedsFrom(text(record.needs())), PlacementOf(record)};
  };
  ModelVms adopted;
  for (const stored::Vm& record : decision.added_vms()) {
    if (record.adopted()) adopted[VmId{record.id()}] = model(record);
  }
  size_t checked = 0;
  for (const stored::Vm& record : decision.added_vms()) {
    const ModelVm& vm = vms_[VmId{record.id()}] = model(record);
    if (adopted.erase(vm.placement.id) > 0) continue;
    CHECK(MayUse(nodes_.at(vm.placement.node), vm.tenant, vm.needs.vm));
    Check(vm, adopted);
    ++checked;
  }
  for (const stored::Vm& record : decision.changed_vms()) {
    ModelVm& vm = vms_.at(VmId{record.id()});
    const ModelVm before = vm;
    vm.placement = PlacementOf(record);
    if (record.replaces_needs()) vm.needs = NeedsFrom(text(record.needs()));
    CheckNode(vm, before);
    CheckQuota(vm, before);
    ++checked;
  }
  return checked;
}

void RuleChecker::Check(const ModelVm& vm, const ModelVms& adopted) const {
  CheckNode(vm, {});
  CheckQuota(vm, {});
  for (const std::string& group : vm.needs.groups) {
    const auto rules = DecodeRules(definitions_.at({DefinitionKind::kGroup, group})).value();
    for (const GroupRule& rule : rules) {
      // A decision lists its VMs in request order, but the search for a gang books running VMs
      // first.
      CHECK(!rule.required || Obeys(vm, group, rule, {}) || Obeys(vm, group, rule, adopted))
          << group;
    }
  }
}

void RuleChecker::CheckNode(const ModelVm& vm, const ModelVm& before) const {
  const NodeSpec& node = nodes_.at(vm.placement.node);
  CHECK(node.overcommit == Overcommit{}) << "not modelled";
  const auto check = [&](uint32_t limit, const auto& amount) {
    uint32_t used = 0;
    for (const auto& [id, other] : vms_) {
      if (other.placement.node == vm.placement.node) used += amount(other);
    }
    CHECK(amount(vm) <= amount(before) || used <= limit) << used << " of " << limit;
  };
  for (const Dimension& each : kDimensions) {
    if (node.disk_unknown && each.amount == &Resources::disk_gib) continue;
    check(node.capacity.*each.amount - node.reserved.*each.amount,
          [&](const ModelVm& of) { return of.placement.resources.*each.amount; });
  }
  CHECK_EQ(vm.placement.cells >> node.cells.size(), 0);
  for (size_t i = 0; i < node.cells.size(); ++i) {
    check(node.cells[i].vcpu_milli, [&](const ModelVm& of) { return OfCell(of, i).vcpu_milli; });
    check(node.cells[i].memory_mib, [&](const ModelVm& of) { return OfCell(of, i).memory_mib; });
  }
  for (size_t i = 0; (vm.placement.devices >> i) != 0; ++i) {
    check((node.failed_devices >> i & 1) != 0 ? 0 : kWholeDevice,
          [&](const ModelVm& of) { return OfGpu(of, i); });
  }
}

void RuleChecker::CheckQuota(const ModelVm& vm, const ModelVm& before) const {
  const auto encoded =
      definitions_.find({DefinitionKind::kQuota, vm.tenant.empty() ? "default" : vm.tenant});
  if (encoded == definitions_.end()) return;
  TenantAmounts used;
  for (const auto& [id, other] : vms_) {
    if (other.tenant != vm.tenant) continue;
    ++used.vms;
    used.vcpu_milli += other.placement.resources.vcpu_milli;
    used.memory_mib += other.placement.resources.memory_mib;
  }
  const TenantAmounts quota = DecodeQuota(encoded->second).value().amounts;
  const Resources& now = vm.placement.resources;
  const Resources& had = before.placement.resources;
  CHECK(before.placement.id != kNoVm || used.vms <= quota.vms);
  CHECK(now.vcpu_milli <= had.vcpu_milli || used.vcpu_milli <= quota.vcpu_milli);
  CHECK(now.memory_mib <= had.memory_mib || used.memory_mib <= quota.memory_mib);
}

bool RuleChecker::Obeys(const ModelVm& vm, const std::string& group, const GroupRule& rule,
                        const ModelVms& adopted) const {
  std::map<std::string, uint32_t> others;  // by domain that the VM may use
  for (const auto& [id, node] : nodes_) {
    if (!MayUse(node, vm.tenant, vm.needs.vm)) continue;
    if (const auto domain = DomainOf(node, rule)) others[*domain] = 0;
  }
  uint32_t total = 0;
  for (const ModelVms* vms : {&vms_, &adopted}) {
    for (const auto& [id, other] : *vms) {
      const auto domain = DomainOf(nodes_.at(other.placement.node), rule);
      if (&other == &vm || !domain || !std::ranges::contains(other.needs.groups, group)) continue;
      if (others.contains(*domain)) ++others[*domain];
      ++total;
    }
  }
  const uint32_t here = others.at(DomainOf(nodes_.at(vm.placement.node), rule).value());
  if (rule.kind == GroupRuleKind::kTogether) return here > 0 || total == 0;
  if (rule.kind == GroupRuleKind::kApart) return here == 0;
  return std::ranges::all_of(
      others, [&](const auto& domain) { return here + 1 <= domain.second + rule.max_skew; });
}

}  // namespace blixard::scheduler
