#include "scheduler/search/roomiest_domain.h"

#include <algorithm>
#include <array>
#include <bit>
#include <cstddef>
#include <limits>

#include "absl/container/inlined_vector.h"
#include "absl/types/span.h"
#include "scheduler/score/copies.h"

namespace blixard::scheduler {
namespace {

constexpr size_t kShortlistSize = 8;
// A large fleet has more domains whose estimates are too high.
constexpr size_t kDomainsPerListed = 16;
constexpr size_t kMaxShortlistSize = 64;
// A domain with more eligible nodes keeps its estimate.
constexpr int kMaxCountedNodes = 128;
// Counting can only lower an estimate, so one that barely leads is not worth it.
constexpr float kWorthCounting = 1.1F;

struct Domain {
  uint32_t number = NodePartition::kNoDomain;
  float room = 0;  // per group
  int eligible_nodes = 0;
  size_t first_row = 0;

  // Rows break ties, because the numbers of domains depend on their history.
  bool IsBetterThan(const Domain& other) const {
    return room > other.room || (room == other.room && first_row < other.first_row);
  }
};

class DomainSearch {
 public:
  DomainSearch(const FilterContext& context, const GroupTable::RuleView& rule,
               const NodeSet& eligible)
      : context_(context),
        topology_(context.ledger.groups().topology(rule)),
        free_(context.sets.FreeByDomain(rule)),
        eligible_(eligible),
        shortlist_(
            std::clamp(free_.size() / kDomainsPerListed, kShortlistSize, kMaxShortlistSize)) {
    context.ledger.ForEachRule(context.claim, [&](const GroupTable::RuleView& each) {
      if (each.rule.kind == GroupRuleKind::kApart && each.topology == nullptr) max_per_node_ = 1;
    });
  }

  uint32_t Run() {
    FillShortlist();
    Domain best;
    for (Domain domain : shortlist_) {
      if (domain.room <= best.room * kWorthCounting) break;
      if (domain.eligible_nodes <= kMaxCountedNodes) domain.room = CountRoom(domain.number);
      if (domain.IsBetterThan(best)) best = domain;
    }
    return best.number;
  }

 private:
  float GroupsIn(uint32_t domain) const {
    return static_cast<float>(topology_.affinity_groups[domain] + 1);
  }

  void FillShortlist() {
    const Demand& demand = context_.claim.demand;
    const auto [vcpu, memory, disk] = demand.resources;
    const uint32_t gpus = uint32_t{demand.devices} * demand.device_share;
    const std::array<float, 4> wanted = {static_cast<float>(vcpu), static_cast<float>(memory),
                                         static_cast<float>(disk), static_cast<float>(gpus)};
    for (uint32_t domain = 0; domain < free_.size(); ++domain) {
      const float groups = GroupsIn(domain);
      const float cutoff = shortlist_.back().room;
      float room = std::numeric_limits<float>::max();
      for (size_t i = 0; i < wanted.size() && room >= cutoff; ++i) {
        if (wanted[i] > 0)
          room = std::min(room, static_cast<float>(free_[domain][i]) / (wanted[i] * groups));
      }
      if (room > 0 && room >= cutoff) Offer({.number = domain, .room = room});
    }
    context_.work += free_.size() / 16;
  }

  void Offer(Domain domain) {
    domain.first_row = topology_.domains.FirstRow(domain.number);
    if (!domain.IsBetterThan(shortlist_.back())) return;
    int nodes = 0;
    for (const auto& [index, bits] : topology_.domains.words(domain.number)) {
      nodes += std::popcount(bits);
      domain.eligible_nodes += std::popcount(bits & eligible_.words[index]);
    }
    const auto eligible = static_cast<float>(domain.eligible_nodes);
    if (domain.eligible_nodes > kMaxCountedNodes)
      domain.room *= eligible / static_cast<float>(nodes);
    domain.room = std::min(domain.room,
                           eligible * static_cast<float>(max_per_node_) / GroupsIn(domain.number));
    if (!domain.IsBetterThan(shortlist_.back())) return;
    auto* const place = std::ranges::partition_point(
        shortlist_, [&](const Domain& listed) { return listed.IsBetterThan(domain); });
    std::shift_right(place, shortlist_.end(), 1);
    *place = domain;
  }

  float CountRoom(uint32_t domain) const {
    const Fleet& fleet = context_.fleet();
    uint64_t copies = 0;
    for (const auto& [index, rows] : topology_.domains.words(domain)) {
      for (uint64_t bits = rows & eligible_.words[index]; bits != 0; bits &= bits - 1) {
        const size_t row = size_t{index} * 64 + static_cast<size_t>(std::countr_zero(bits));
        copies += std::min(CountCopies(context_.claim.demand, fleet.room(row), fleet.parts(row)),
                           max_per_node_);
        ++context_.work;
      }
    }
    return static_cast<float>(copies) / GroupsIn(domain);
  }

  const FilterContext& context_;
  const GroupTable::TopologyView topology_;
  const absl::Span<const DomainCapacity::Amounts> free_;
  const NodeSet& eligible_;
  uint32_t max_per_node_ = UINT32_MAX;
  absl::InlinedVector<Domain, kMaxShortlistSize> shortlist_;  // the best first
};

}  // namespace

uint32_t FindRoomiestDomain(const FilterContext& context, const GroupTable::RuleView& rule,
                            const NodeSet& eligible) {
  return DomainSearch(context, rule, eligible).Run();
}

}  // namespace blixard::scheduler
