#include "scheduler/search/load_penalty.h"

#include <algorithm>
#include <bit>
#include <cstring>

#include "scheduler/index/set_kernels.h"
#include "scheduler/model/load.h"

namespace blixard::scheduler {
namespace {

// The excess that each number of violations allows, in steps. The coarser steps keep the number of
// tiers low in a cluster that is overloaded throughout.
// Memory past 100 % comes after any CPU load.
constexpr float kAnySteps = 1e6F;
constexpr auto kAllowedSteps = std::to_array<std::array<float, 2>>({{0, 0},
                                                                    {1, 1},
                                                                    {2, 2},
                                                                    {3, 3},
                                                                    {4, 4},
                                                                    {6, 6},
                                                                    {9, 9},
                                                                    {14, 10},
                                                                    {24, 10},
                                                                    {44, 10},
                                                                    {84, 10},
                                                                    {164, 10},
                                                                    {kAnySteps, 10},
                                                                    {kAnySteps, 14},
                                                                    {kAnySteps, 24},
                                                                    {kAnySteps, 44},
                                                                    {kAnySteps, 84}});
// A step is five points of CPU, and one of memory, which kills guests when it runs out.
constexpr std::array<float, 2> kStepShare = {0.05F, 0.01F};
// It outweighs the packing scores, and five of them a preference.
constexpr float kStepPenalty = 2;

// Turns 64 bytes of 0 or 1 into bits.
uint64_t PackBits(const std::array<uint8_t, 64>& flags) {
  static_assert(std::endian::native == std::endian::little);
  uint64_t bits = 0;
  for (size_t i = 0; i < flags.size(); i += 8) {
    uint64_t eight = 0;
    std::memcpy(&eight, &flags[i], sizeof(eight));
    bits |= eight * 0x0102040810204080 >> 56 << i;
  }
  return bits;
}

}  // namespace

// Without a branch, so that ComputeWord is vectorized.
inline uint8_t LoadColumns::IsInTier(const TierKey& key, size_t row) const {
  const auto holds = [&](size_t i) -> uint8_t {
    return spare_[i][row] + kAllowedSteps[key.max_violations][i] * step_[i][row] >= key.load[i];
  };
  return holds(0) & (holds(1) | static_cast<uint8_t>(unbooked_[row] > key.memory_mib));
}

uint64_t LoadColumns::ComputeWord(const TierKey& key, size_t word) const {
  std::array<uint8_t, 64> flags;
  for (size_t i = 0; i < flags.size(); ++i) flags[i] = IsInTier(key, word * 64 + i);
  return PackBits(flags);
}

Bitmap LoadColumns::FindTier(const Fleet& fleet, const TierKey& key, Bitmap wanted) {
  const size_t stride = wanted.size() + (wanted.size() + 63) / 64;
  if (tier_words_.size() != kMaxTiers * stride) {
    tier_words_.resize(kMaxTiers * stride);
    tiers_ = {};
  }
  auto* tier = std::ranges::find(tiers_, key, &Tier::key);
  if (tier == tiers_.end()) tier = std::ranges::min_element(tiers_, {}, &Tier::last_use);
  const auto own = absl::MakeSpan(tier_words_).subspan((tier - tiers_.begin()) * stride, stride);
  const absl::Span<uint64_t> rows = own.first(wanted.size());
  const absl::Span<uint64_t> missing = own.subspan(wanted.size());
  // One changed row costs about as much as a word of a scan.
  if (tier->last_use == 0 || tier->key != key ||
      fleet.log().IsOverrun(tier->changes_seen, rows.size() + 16)) {
    std::ranges::fill(missing, UINT64_MAX);
  } else {
    fleet.log().Replay(tier->changes_seen, fleet.rows(),
                       [&](size_t row) { SetBit(rows, row, IsInTier(key, row) != 0); });
  }
  *tier = {.key = key, .changes_seen = fleet.log().end(), .last_use = ++tier_uses_};
  for (size_t i = 0; i < missing.size(); ++i) {
    for (uint64_t bits = missing[i]; bits != 0; bits &= bits - 1) {
      const size_t word = i * 64 + std::countr_zero(bits);
      if (word >= rows.size() || wanted[word] == 0) continue;
      rows[word] = ComputeWord(key, word);
      SetBit(missing, word, false);
    }
  }
  return rows;
}

class LoadPenalty final : public Constraint {
 public:
  LoadPenalty(const FilterContext& context, LoadColumns* columns)
      : Constraint(context),
        columns_(*columns),
        load_(ExpectedLoad(context.claim)),
        memory_mib_(static_cast<float>(context.claim.demand.resources.memory_mib)) {}

  uint32_t Violations(size_t row) const override {
    uint32_t violations = 0;
    while (violations < kAllowedSteps.size() && !columns_.IsInTier(KeyOf(violations), row))
      ++violations;
    return violations;
  }
  float Penalty(uint32_t violations) const override {
    return kStepPenalty * static_cast<float>(violations);
  }
  absl::string_view name() const override { return "measured load"; }

  NodeSet Keep(const NodeSet& set, uint32_t limit) const override {
    if (limit >= kAllowedSteps.size()) return set;
    context_.work += set.words.size();  // also for a kept tier, so that no decision depends on that
    return Intersect(set, columns_.FindTier(context_.fleet(), KeyOf(limit), set.words),
                     context_.arena);
  }

 private:
  LoadColumns::TierKey KeyOf(uint32_t max_violations) const {
    return {.load = load_, .memory_mib = memory_mib_, .max_violations = max_violations};
  }

  LoadColumns& columns_;
  const std::array<float, 2> load_;
  const float memory_mib_;
};

std::array<uint32_t, 2> LoadSummary::FindLoad(uint64_t vm) const {
  const auto found = std::ranges::lower_bound(vms, vm, {}, &Vm::id);
  return found != vms.end() && found->id == vm ? found->load : std::array<uint32_t, 2>{};
}

LoadSummary::Node LoadSummary::Extrapolate(const Fleet& fleet, size_t row) const {
  const NodeRoom& room = fleet.room(row);
  if (!room.is_node()) return {};
  const bool is_known = row < nodes.size() && nodes[row].registration == room.registration;
  Node node = is_known ? nodes[row] : Node{.registration = room.registration};
  for (size_t i = 0; i < node.busy.size(); ++i) {
    const auto before = static_cast<float>(node.booked[i]);
    node.booked[i] = room.promised[i] - room.free[i];
    const auto booked = static_cast<float>(node.booked[i]);
    // Until the next summary, the VMs that have left count as average ones.
    node.busy[i] =
        booked < before ? node.busy[i] * booked / before : node.busy[i] + booked - before;
  }
  return node;
}

std::array<float, 2> ExpectedLoad(const Claim& claim) {
  std::array<float, 2> load{};
  for (size_t i = 0; i < load.size(); ++i) {
    load[i] = static_cast<float>(
        claim.load[i] != 0 ? claim.load[i] : claim.demand.resources.*kDimensions[i].amount);
  }
  return load;
}

void LoadColumns::Sync(const Fleet& fleet, const std::shared_ptr<const LoadSummary>& summary) {
  const auto update = [&](size_t row) {
    const LoadSummary::Node node = summary->Extrapolate(fleet, row);
    for (size_t i = 0; i < spare_.size(); ++i) {
      const auto physical = static_cast<float>(fleet.physical(row, i));
      spare_[i][row] = physical * (i == 0 ? summary->threshold : kMemoryThreshold) - node.busy[i];
      step_[i][row] = kStepShare[i] * physical;
    }
    unbooked_[row] = static_cast<float>(fleet.physical_limit(row, 1)) -
                     std::max(static_cast<float>(node.booked[1]), node.busy[1]);
  };
  for (size_t i = 0; i < spare_.size(); ++i) {
    spare_[i].resize((fleet.rows() + 63) / 64 * 64);
    step_[i].resize(spare_[i].size());
  }
  unbooked_.resize(spare_[0].size());
  if (summary == summary_) return fleet.log().Replay(changes_seen_, fleet.rows(), update);
  summary_ = summary;
  tiers_ = {};
  changes_seen_ = fleet.log().end();
  for (size_t row = 0; row < fleet.rows(); ++row) update(row);
}

void AddLoadPenalty(Constraints& constraints, LoadColumns& columns) {
  constraints.AddSoft<LoadPenalty>(&columns);
}

}  // namespace blixard::scheduler
