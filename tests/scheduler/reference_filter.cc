#include "tests/scheduler/reference_filter.h"

#include <algorithm>
#include <bit>
#include <map>
#include <string>

#include "absl/strings/str_split.h"

namespace blixard::scheduler {
namespace {

using RuleView = GroupTable::RuleView;

const PoolTable::Pool& PoolNamed(const Fleet& fleet, const std::string& name) {
  return fleet.pools().at(fleet.pools().Find(name));
}

bool Selects(const PoolSpec& pool, const Profile& node) {
  return MatchesSelector(node.labels, VmSpec{.required = pool.selector});
}

Misfit CheckAttributes(const Ledger& ledger, const Claim& claim, size_t row) {
  const Fleet& fleet = ledger.fleet();
  const NodeId id = Fleet::IdOfRow(row);
  if (!fleet.Contains(id) || fleet.is_cordoned(id) || fleet.is_unavailable(id)) {
    return Misfit::kCordoned;
  }
  const Profile node = fleet.attributes(row).Copy();
  if (!MatchesSelector(node.labels, *claim.vm)) return Misfit::kLabels;
  for (const Taint& taint : node.taints) {
    if (taint.effect == TaintEffect::kNoSchedule && !Tolerates(claim.vm->tolerations, taint)) {
      return Misfit::kTaint;
    }
  }
  const bool is_admitted =
      node.tenants.empty() ||
      std::ranges::contains(node.tenants, ledger.tenants().at(claim.tenant).name);
  if (!is_admitted) return Misfit::kReserved;
  const auto reaches = [&](const std::string& pool) {
    return pool.empty() || Selects(PoolNamed(fleet, pool).spec, node);
  };
  const bool reaches_all = reaches(claim.vm->storage_pool) &&
                           std::ranges::all_of(claim.vm->pools, reaches, &NamedAmount::name);
  return reaches_all ? Misfit::kNone : Misfit::kPoolReach;
}

bool HasCpuFeatures(const Claim& claim, absl::string_view host) {
  const std::vector<std::string> offered = absl::StrSplit(host, ',');
  const std::vector<std::string> wanted =
      absl::StrSplit(claim.cpu_features, ',', absl::SkipEmpty());
  return host.empty() || std::ranges::includes(offered, wanted);
}

// The name of the pool on which the VM's disk would be booked, or empty.
std::string FindStorage(const Fleet& fleet, const Claim& claim, size_t row) {
  if (claim.demand.storage_pool != kNodesDefaultPool) return claim.vm->storage_pool;
  for (const PoolId id : fleet.pools().List()) {
    const PoolSpec& pool = fleet.pools().at(id).spec;
    if (pool.is_default_storage && Selects(pool, fleet.attributes(row).Copy())) return pool.name;
  }
  return "";
}

bool PoolsHaveRoom(const Fleet& fleet, const VmSpec& vm, const std::string& storage) {
  std::map<std::string, uint64_t> wanted;
  for (const auto& [name, amount] : vm.pools) wanted[name] += amount;
  if (!storage.empty()) wanted[storage] += vm.resources.disk_gib;
  return std::ranges::all_of(wanted, [&](const auto& entry) {
    const PoolTable::Pool& pool = PoolNamed(fleet, entry.first);
    return entry.second == 0 || !pool.spec.capacity ||
           1000 * (pool.used + entry.second) <= *pool.spec.capacity * pool.spec.overcommit;
  });
}

// Every cell has some of each cell resource, so the first ones take the remainder.
bool CellsHaveResources(const NodeParts& parts, const Demand& demand, uint32_t cells) {
  const auto count = static_cast<uint32_t>(std::popcount(cells));
  for (const auto& resource :
       absl::MakeSpan(parts.cell_resources).first(parts.cell_resource_count)) {
    for (const auto& [kind, amount] : absl::MakeSpan(demand.others).first(demand.other_count)) {
      for (uint32_t cell = 0, taken = 0; kind == resource.kind && cell < parts.cell_count; ++cell) {
        if ((cells >> cell & 1) == 0) continue;
        const int64_t share = amount / count + (taken++ < amount % count);
        if (share > std::max(resource.free[cell], 0)) return false;
      }
    }
  }
  return true;
}

bool CellsHaveGpus(const NodeParts& parts, const Demand& demand, uint32_t cells) {
  uint32_t local = 0;
  for (size_t i = 0; i < parts.device_count; ++i) {
    local += (parts.device_cells[i] & cells) != 0 && parts.devices[i].free >= demand.device_share &&
             (demand.device_models >> parts.devices[i].model & 1) != 0;
  }
  return local >= demand.devices || demand.device_locality != DeviceLocality::kRequired;
}

// Tries every set of cells.
Misfit CheckLocality(const NodeParts& parts, const Demand& demand) {
  Misfit misfit = parts.cell_count == 0 ? Misfit::kNone : Misfit::kCellResource;
  for (uint32_t cells = 1; cells < 1U << parts.cell_count; ++cells) {
    if (demand.cells > 0 &&
        (std::popcount(cells) != demand.cells || (cells & ~CellsThatFit(parts, demand)) != 0))
      continue;
    if (!CellsHaveResources(parts, demand, cells)) continue;
    if (CellsHaveGpus(parts, demand, cells)) return Misfit::kNone;
    misfit = Misfit::kDeviceLocality;
  }
  return misfit;
}

Misfit CheckAmounts(const Fleet& fleet, const Claim& claim, size_t row) {
  if (!HasCpuFeatures(claim, fleet.cpu_features(row))) return Misfit::kCpu;
  const std::string storage = FindStorage(fleet, claim, row);
  if (!PoolsHaveRoom(fleet, *claim.vm, storage)) return Misfit::kPoolCapacity;
  Demand demand = claim.demand;
  demand.resources.disk_gib = storage.empty() ? claim.vm->resources.disk_gib : 0;
  for (size_t i = 0; i < kDimensions.size(); ++i) {
    const int64_t wanted = demand.resources.*kDimensions[i].amount;
    if (wanted > std::max(fleet.room(row).free[i], 0) || wanted > fleet.physical_limit(row, i)) {
      return static_cast<Misfit>(static_cast<size_t>(Misfit::kVcpu) + i);
    }
  }
  if (!demand.needs_parts()) return Misfit::kNone;
  NodeParts parts = fleet.parts(row);
  for (size_t i = 0; i < parts.cell_count; ++i) {
    NodeParts::Cell& cell = parts.cells[i];
    const auto [vcpu, memory] = cell.physical();
    cell.free_vcpu_milli = std::min(cell.free_vcpu_milli, static_cast<int32_t>(vcpu));
    cell.free_memory_mib = std::min(cell.free_memory_mib, static_cast<int32_t>(memory));
  }
  const Misfit misfit = CheckParts(parts, demand);
  return misfit >= Misfit::kOther && misfit <= Misfit::kDevices ? misfit
                                                                : CheckLocality(parts, demand);
}

bool UsesReserve(const Fleet& fleet, const Claim& claim, size_t dimension) {
  int64_t total = 0;
  int64_t free = 0;
  for (size_t row = 0; row < fleet.rows(); ++row) {
    const NodeId id = Fleet::IdOfRow(row);
    if (!fleet.Contains(id) || fleet.is_cordoned(id)) continue;
    total += fleet.room(row).promised[dimension];
    if (!fleet.is_unavailable(id)) free += std::max(fleet.room(row).free[dimension], 0);
  }
  const int64_t wanted = claim.demand.resources.*kDimensions[dimension].amount;
  return wanted > 0 && 100 * (free - wanted) < total * fleet.failover_reserve_percent();
}

bool AllowsDomain(const RuleView& rule, uint32_t domain) {
  return domain != NodePartition::kNoDomain &&
         (rule.rule.kind != GroupRuleKind::kTogether || rule.counts.occupied().empty() ||
          rule.counts.at(domain) > 0);
}

}  // namespace

std::vector<Misfit> CheckAllRows(const Ledger& ledger, const Claim& claim) {
  std::vector<RuleView> rules;
  ledger.ForEachRule(claim, [&](const RuleView& rule) {
    if (rule.rule.required) rules.push_back(rule);
  });
  std::vector<Misfit> reasons(ledger.fleet().rows());
  const auto violates_group = [&](size_t row) {
    if (reasons[row] == Misfit::kNone) reasons[row] = Misfit::kGroup;
  };
  std::vector<size_t> usable;
  for (size_t row = 0; row < reasons.size(); ++row) {
    reasons[row] = CheckAttributes(ledger, claim, row);
    if (reasons[row] != Misfit::kNone) continue;
    reasons[row] = CheckAmounts(ledger.fleet(), claim, row);
    const auto allows = [&](const RuleView& rule) {
      return AllowsDomain(rule, rule.DomainOf(row));
    };
    std::ranges::all_of(rules, allows) ? usable.push_back(row) : violates_group(row);
  }
  for (const RuleView& rule : rules) {
    if (rule.rule.kind == GroupRuleKind::kTogether) continue;
    const auto members = [&](size_t row) -> uint64_t { return rule.counts.at(rule.DomainOf(row)); };
    uint64_t fewest = UINT32_MAX;
    for (const size_t row : usable) fewest = std::min(fewest, members(row));
    const uint64_t limit =
        rule.rule.kind == GroupRuleKind::kApart ? 1 : fewest + rule.rule.max_skew;
    for (const size_t row : usable) {
      if (members(row) >= limit) violates_group(row);
    }
  }
  if (ledger.fleet().failover_reserve_percent() > 0 && claim.must_spare_failover_reserve() &&
      (UsesReserve(ledger.fleet(), claim, 0) || UsesReserve(ledger.fleet(), claim, 1)))
    std::ranges::replace(reasons, Misfit::kNone, Misfit::kFailoverReserve);
  return reasons;
}

}  // namespace blixard::scheduler
