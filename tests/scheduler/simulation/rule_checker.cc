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
  size_t checked = 0;
  for (const stored::Vm& record : decision.added_vms()) {
    const ModelVm& vm = vms_[VmId{record.id()}] = {
        text(record.tenant()), NeedsFrom(text(record.needs())), PlacementOf(record)};
    if (record.adopted()) continue;
    CHECK(!nodes_.at(vm.placement.node).cordoned);
    Check(vm);
    ++checked;
  }
  for (const stored::Vm& record : decision.changed_vms()) {
    ModelVm& vm = vms_.at(VmId{record.id()});
    if (std::exchange(vm.placement, PlacementOf(record)) == PlacementOf(record)) continue;
    Check(vm);
    ++checked;
  }
  return checked;
}

void RuleChecker::Check(const ModelVm& vm) const {
  CheckNode(vm);
  CheckQuota(vm);
  for (const std::string& group : vm.needs.groups) {
    const auto rules = DecodeRules(definitions_.at({DefinitionKind::kGroup, group})).value();
    for (const GroupRule& rule : rules) {
      if (rule.required) CheckRule(vm, group, rule);
    }
  }
}

void RuleChecker::CheckNode(const ModelVm& vm) const {
  const NodeSpec& node = nodes_.at(vm.placement.node);
  CHECK(node.overcommit == Overcommit{}) << "not modelled";
  Resources used;
  std::array<CellSpec, kMaxCells> cells{};
  std::array<uint32_t, kMaxDevices> gpus{};
  for (const auto& [id, other] : vms_) {
    const VmPlacement& at = other.placement;
    if (at.node != vm.placement.node) continue;
    used = used + at.resources;
    for (size_t i = 0; i < cells.size(); ++i) {
      if (((at.cells & vm.placement.cells) >> i & 1) == 0) continue;
      cells[i].vcpu_milli += at.resources.vcpu_milli / other.needs.vm.cells;
      cells[i].memory_mib += at.resources.memory_mib / other.needs.vm.cells;
      CHECK_LE(cells[i].vcpu_milli, node.cells.at(i).vcpu_milli);
      CHECK_LE(cells[i].memory_mib, node.cells.at(i).memory_mib);
    }
    for (size_t i = 0; i < gpus.size(); ++i) {
      if (((at.devices & vm.placement.devices) >> i & 1) != 0)
        gpus[i] += other.needs.vm.devices.share;
      CHECK_LE(gpus[i], kWholeDevice);
    }
  }
  for (const Dimension& each : kDimensions) CHECK_LE(used.*each.amount, node.capacity.*each.amount);
}

void RuleChecker::CheckQuota(const ModelVm& vm) const {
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
  for (const TenantAmount& each : kTenantAmounts) CHECK_LE(used.*each.value, quota.*each.value);
}

void RuleChecker::CheckRule(const ModelVm& vm, const std::string& group,
                            const GroupRule& rule) const {
  std::map<std::string, uint32_t> others;  // by domain
  for (const auto& [id, node] : nodes_) {
    if (const auto domain = DomainOf(node, rule)) others[*domain] = 0;
  }
  uint32_t total = 0;
  for (const auto& [id, other] : vms_) {
    const auto domain = DomainOf(nodes_.at(other.placement.node), rule);
    if (&other == &vm || !domain || std::ranges::count(other.needs.groups, group) == 0) continue;
    ++others[*domain];
    ++total;
  }
  const uint32_t here = others.at(DomainOf(nodes_.at(vm.placement.node), rule).value());
  CHECK(rule.kind != GroupRuleKind::kTogether || here > 0 || total == 0) << group;
  CHECK(rule.kind != GroupRuleKind::kApart || here == 0) << group;
  for (const auto& [domain, members] : others) {
    CHECK(rule.kind != GroupRuleKind::kSpread || here + 1 <= members + rule.max_skew) << group;
  }
}

}  // namespace blixard::scheduler
