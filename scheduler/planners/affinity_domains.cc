#include "scheduler/planners/affinity_domains.h"

#include <algorithm>

#include "absl/types/span.h"
#include "scheduler/model/demand.h"
#include "scheduler/state/node_parts.h"

namespace blixard::scheduler {
namespace {

using RuleView = GroupTable::RuleView;

uint64_t Copies(int32_t free, uint32_t wanted) {
  return wanted == 0 ? kMaxAmount : static_cast<uint32_t>(std::max(free, 0)) / wanted;
}

uint64_t CopiesInCells(const NodeParts& parts, const Demand& demand) {
  if (demand.cells == 0 || parts.cell_count == 0) return kMaxAmount;
  uint64_t shares = 0;
  for (const NodeParts::Cell& cell : absl::MakeSpan(parts.cells).first(parts.cell_count)) {
    shares += std::min(Copies(cell.free_vcpu_milli, demand.resources.vcpu_milli / demand.cells),
                       Copies(cell.free_memory_mib, demand.resources.memory_mib / demand.cells));
  }
  return shares / demand.cells;
}

uint64_t CopiesOnGpus(const NodeParts& parts, const Demand& demand) {
  if (demand.devices == 0) return kMaxAmount;
  uint64_t shares = 0;
  for (const NodeParts::Device& gpu : absl::MakeSpan(parts.devices).first(parts.device_count)) {
    if ((demand.device_models >> gpu.model & 1) == 0) continue;
    shares += Copies(gpu.free, demand.device_share);
  }
  return shares / demand.devices;
}

uint64_t CopiesOnNode(const Fleet& fleet, size_t row, const Demand& demand) {
  const NodeParts& parts = fleet.parts(row);
  uint64_t copies = std::min(CopiesInCells(parts, demand), CopiesOnGpus(parts, demand));
  for (size_t i = 0; i < kDimensions.size(); ++i) {
    copies =
        std::min(copies, Copies(fleet.room(row).free[i], demand.resources.*kDimensions[i].amount));
  }
  for (const auto& [kind, amount] : absl::MakeSpan(demand.others).first(demand.other_count)) {
    const auto offered = absl::MakeSpan(parts.others).first(parts.other_count);
    const auto* other = std::ranges::find(offered, uint32_t{kind}, &NodeParts::Other::kind);
    copies = std::min(copies, other == offered.end() ? 0 : Copies(other->free, amount));
  }
  return copies;
}

}  // namespace

std::optional<RuleView> FindOpenAffinity(const Ledger& ledger, const Claim& claim) {
  const auto domains = [](const RuleView& rule) {
    return rule.topology ? rule.topology->domain_count() : SIZE_MAX;
  };
  std::optional<RuleView> finest;
  ledger.ForEachRule(claim, [&](const RuleView& rule) {
    const bool is_open = rule.rule.required && rule.rule.kind == GroupRuleKind::kTogether &&
                         rule.counts.occupied().empty();
    if (is_open && (!finest || domains(rule) > domains(*finest))) finest.emplace(rule);
  });
  return finest;
}

std::vector<DomainBound> ComputeDomainBounds(const Ledger& ledger, const RuleView& rule,
                                             const NodeSet& nodes, const Claim& claim) {
  const Fleet& fleet = ledger.fleet();
  uint64_t per_node = kMaxAmount;
  ledger.ForEachRule(claim, [&](const RuleView& each) {
    if (each.rule.required && each.rule.kind == GroupRuleKind::kApart) per_node = 1;
  });
  std::vector<DomainBound> bounds(rule.topology ? rule.topology->domain_end() : fleet.rows());
  nodes.ForEach([&](size_t row) {
    const uint64_t copies = std::min(CopiesOnNode(fleet, row, claim.demand), per_node);
    if (copies == 0 || rule.DomainOf(row) == NodePartition::kNoDomain) return;
    DomainBound& bound = bounds[rule.DomainOf(row)];
    bound.copies += copies;
    for (size_t i = 0; i < bound.free.size(); ++i)
      bound.free[i] += Copies(fleet.room(row).free[i], 1);
  });
  return bounds;
}

void AddDomainRows(const RuleView& rule, uint32_t domain, std::vector<uint64_t>& rows) {
  if (rule.topology == nullptr) return SetBit(absl::MakeSpan(rows), domain, true);
  for (const auto& [index, bits] : rule.topology->words(domain)) rows[index] |= bits;
}

}  // namespace blixard::scheduler
