#include "tests/scheduler/operations/plan_checker.h"

#include <algorithm>
#include <bit>
#include <cmath>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/types/span.h"
#include "scheduler/model/labels.h"
#include "scheduler/model/vm_spec.h"
#include "scheduler/state/profiles.h"

namespace blixard::scheduler {
namespace {

const std::string* DomainOf(const NodeSpec& node, const GroupRule& rule) {
  return rule.key.empty() ? &node.name : FindLabel(node.labels, rule.key);
}

}  // namespace

PlanChecker::PlanChecker(const TestCluster& cluster)
    : groups_(cluster.ledger.groups()),
      tenants_(cluster.ledger.tenants()),
      nodes_(cluster.ledger.fleet().rows()),
      vms_(cluster.vms) {
  for (size_t row = 0; row < nodes_.size(); ++row) {
    if (!cluster.ledger.fleet().Contains(Fleet::IdOfRow(row))) continue;
    nodes_[row] = MakeNode(cluster.ledger.fleet().spec(Fleet::IdOfRow(row)));
    nodes_[row].spec.cordoned |= cluster.ledger.fleet().is_unavailable(Fleet::IdOfRow(row));
  }
  for (const ResidentVm& vm : vms_) {
    Book(*vm.claim.vm, vm.holding, 1);
    for (size_t i = 0; i < vm.claim.group_count; ++i) members_[vm.claim.groups[i]].push_back(vm.id);
  }
}

PlanChecker::Node PlanChecker::MakeNode(const NodeSpec& spec) {
  Node node = {.spec = spec};
  const auto add = [&](const std::string& name, int64_t amount, uint32_t overcommit = 1000) {
    node.physical[name] = amount;
    node.free[name] = node.allocatable[name] = amount * overcommit / 1000;
  };
  const auto add_both = [&](const std::string& suffix, const auto& size, const auto& reserved) {
    add("vcpu" + suffix, size.vcpu_milli - reserved.vcpu_milli, spec.overcommit.vcpu);
    add("memory" + suffix, size.memory_mib - reserved.memory_mib, spec.overcommit.memory);
  };
  add_both("", spec.capacity, spec.reserved);
  const auto reserved = ScaleCells(spec.cells, spec.reserved);
  for (size_t i = 0; i < spec.cells.size(); ++i) {
    add_both(absl::StrCat(" of cell ", i), spec.cells[i], reserved[i]);
  }
  add("disk", spec.disk_unknown ? kMaxAmount : spec.capacity.disk_gib - spec.reserved.disk_gib,
      spec.overcommit.disk);
  for (const auto& [name, amount] : spec.others) add("resource " + name, amount);
  for (const auto& [model, count] : spec.devices) node.gpus.insert(node.gpus.end(), count, model);
  for (size_t i = 0; i < node.gpus.size(); ++i) {
    add(absl::StrCat("gpu ", i), (spec.failed_devices >> i & 1) != 0 ? 0 : kWholeDevice);
  }
  return node;
}

PlanChecker::Quantities PlanChecker::Needs(const VmSpec& vm, const Holding& holding) {
  const auto [vcpu, memory, disk] = vm.resources;
  Quantities needs = {{"vcpu", vcpu}, {"memory", memory}};
  if (disk > 0) needs["disk"] = disk;
  for (const auto& [name, amount] : vm.others) needs["resource " + name] = amount;
  for (size_t i = 0; i < kMaxDevices; ++i) {
    if (holding.devices >> i & 1) needs[absl::StrCat("gpu ", i)] = vm.devices.share;
    if (vm.cells == 0 || (holding.cells >> i & 1) == 0) continue;
    needs[absl::StrCat("vcpu of cell ", i)] = (vcpu + vm.cells - 1) / vm.cells;
    needs[absl::StrCat("memory of cell ", i)] = (memory + vm.cells - 1) / vm.cells;
  }
  return needs;
}

bool PlanChecker::Admits(const Node& node, const Claim& claim) const {
  const VmSpec& vm = *claim.vm;
  const std::string tenant(tenants_.at(claim.tenant).name);
  if (!node.spec.tenants.empty() && !std::ranges::contains(node.spec.tenants, tenant)) {
    return false;
  }
  return !node.spec.cordoned && MatchesSelector(node.spec.labels, vm) &&
         std::ranges::all_of(node.spec.taints, [&](const Taint& taint) {
           return taint.effect != TaintEffect::kNoSchedule || Tolerates(vm.tolerations, taint);
         });
}

void PlanChecker::Book(const VmSpec& vm, const Holding& holding, int64_t sign) {
  Node& node = nodes_.at(Fleet::RowOf(holding.node));
  node.vms += sign;
  for (const auto& [name, amount] : Needs(vm, holding)) node.free[name] -= sign * amount;
}

std::string PlanChecker::CheckArrival(const Move& move) {
  const ResidentVm& vm = vms_.at(move.vm);
  const VmSpec& spec = *vm.claim.vm;
  Node& node = nodes_.at(Fleet::RowOf(move.to.node));
  if (!vm.is_movable) return "is pinned or moves twice";
  if (vm.holding != move.from || move.from.node == move.to.node) return "has a wrong source";
  if (!Admits(node, vm.claim)) return "is not admitted";
  for (const auto& [name, amount] : Needs(spec, move.to)) {
    if (std::min(node.free[name], node.physical[name]) < amount) return "lacks " + name;
  }
  const uint32_t cells = node.spec.cells.empty() && spec.cells == 1 ? 0 : spec.cells;
  if (std::cmp_not_equal(std::popcount(move.to.cells), cells)) return "has wrong cells";
  uint32_t gpus = 0;
  for (size_t i = 0; i < node.gpus.size(); ++i) {
    const auto& models = spec.devices.models;
    if (models.empty() || std::ranges::contains(models, node.gpus[i])) {
      gpus += move.to.devices >> i & 1;
    }
  }
  return gpus == spec.devices.count ? "" : "has wrong GPUs";
}

// Zero if the rule holds. Spread is judged over the domains that `vm` may use.
int64_t PlanChecker::Breach(const ResidentVm& vm, GroupTable::GroupId group,
                            const GroupRule& rule) const {
  std::map<std::string, int64_t> counts;
  for (const uint64_t id : members_.at(group)) {
    if (const auto* domain = DomainOf(nodes_[Fleet::RowOf(vms_[id].holding.node)].spec, rule)) {
      ++counts[*domain];
    }
  }
  const int64_t members = std::ssize(members_.at(group));
  if (rule.kind == GroupRuleKind::kApart) return members - std::ssize(counts);
  int64_t most = 0;
  int64_t fewest = members;
  int64_t labelled = 0;
  for (const auto& [domain, count] : counts) {
    most = std::max(most, count);
    labelled += count;
  }
  if (rule.kind == GroupRuleKind::kTogether) return members - most;
  for (const Node& node : nodes_) {
    const std::string* domain = DomainOf(node.spec, rule);
    if (domain != nullptr && Admits(node, vm.claim)) fewest = std::min(fewest, counts[*domain]);
  }
  return labelled < members || most - fewest > rule.max_skew;
}

std::vector<int64_t> PlanChecker::Breaches(absl::Span<const Move> step) const {
  std::vector<int64_t> breaches;
  for (const Move& move : step) {
    const ResidentVm& vm = vms_.at(move.vm);
    for (const auto group : absl::MakeSpan(vm.claim.groups).first(vm.claim.group_count)) {
      for (size_t i = 0; i < groups_.rule_count(group); ++i) {
        const GroupRule rule = groups_.rule(group, i).rule;
        if (rule.required) breaches.push_back(Breach(vm, group, rule));
      }
    }
  }
  return breaches;
}

std::string PlanChecker::Replay(absl::Span<const Move> moves) {
  while (!moves.empty()) {
    const absl::Span<const Move> step = FirstStep(moves);
    moves.remove_prefix(step.size());
    const std::vector<int64_t> before = Breaches(step);
    for (const Move& move : step) {
      if (const std::string fault = CheckArrival(move); !fault.empty()) {
        return absl::StrCat("VM ", move.vm, " ", fault);
      }
      Book(*vms_[move.vm].claim.vm, move.to, 1);
      vms_[move.vm].holding = move.to;
      vms_[move.vm].is_movable = false;
    }
    for (const Move& move : step) Book(*vms_[move.vm].claim.vm, move.from, -1);
    if (!std::ranges::equal(Breaches(step), before, std::less_equal())) {
      return absl::StrCat("VM ", step[0].vm, " breaks a group rule");
    }
  }
  return "";
}

int64_t PlanChecker::CountSlots(const Node& node, const VmSpec& vm) const {
  if (!Admits(node, {.vm = &vm}) || vm.cells > std::max<size_t>(node.spec.cells.size(), 1)) {
    return 0;
  }
  const auto count = [&](const Holding& holding) {
    int64_t times = INT64_MAX;
    for (const auto& [name, amount] : Needs(vm, holding)) {
      const bool fits = node.physical.contains(name) && node.physical.at(name) >= amount;
      times = std::min(times, fits ? node.free.at(name) / amount : 0);
    }
    return std::max<int64_t>(times, 0);
  };
  int64_t slots = count({});
  for (; vm.cells > 0 && !node.spec.cells.empty() && slots > 0; --slots) {
    int64_t shares = 0;
    for (size_t i = 0; i < node.spec.cells.size(); ++i) {
      shares += std::min(slots, count({.cells = static_cast<uint8_t>(1 << i)}));
    }
    if (shares >= slots * vm.cells) break;
  }
  return slots;
}

double PlanChecker::Measure(RebalanceGoal goal, const VmSpec& large_vm) const {
  int64_t count = 0;
  double nodes = 0;
  double sum = 0;
  double squares = 0;
  for (const Node& node : nodes_) {
    if (node.spec.cordoned) continue;
    count += goal == RebalanceGoal::kDefragment ? CountSlots(node, large_vm) : node.vms == 0;
    double idle = 0;
    for (const char* name : {"vcpu", "memory"}) {
      idle += 50 * static_cast<double>(node.free.at(name)) /
              static_cast<double>(node.allocatable.at(name));
    }
    nodes += 1;
    sum += idle;
    squares += idle * idle;
  }
  if (goal != RebalanceGoal::kBalance) return static_cast<double>(count);
  return std::sqrt(std::max(0.0, squares / nodes - sum * sum / (nodes * nodes)));
}

}  // namespace blixard::scheduler
