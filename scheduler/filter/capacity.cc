// A node must have enough free vCPU, memory and disk, and be physically as large as the VM.

#include <algorithm>
#include <cstddef>
#include <cstdint>

#include "absl/strings/string_view.h"
#include "scheduler/filter/filters.h"
#include "scheduler/index/set_kernels.h"
#include "scheduler/model/resources.h"

namespace blixard::scheduler {
namespace {

class Capacity final : public Constraint {
 public:
  Capacity(const FilterContext& context, Most feature)
      : Constraint(context),
        feature_(feature),
        wanted_(context.claim.demand.resources.*kDimensions[dimension()].amount) {}

  uint32_t Violations(size_t row) const override { return Measure(row).available < wanted_; }
  Shortfall Measure(size_t row) const override {
    return {.wanted = wanted_, .available = context_.fleet().room(row).free[dimension()]};
  }
  Stage stage() const override { return Stage::kBuiltIn; }
  void Require(Thresholds& thresholds) const override { thresholds.AtLeast(feature_, wanted_); }
  NodeSet Keep(const NodeSet& set, uint32_t /*limit*/) const override { return KeepRequired(set); }

 private:
  size_t dimension() const { return static_cast<size_t>(feature_); }

  const Most feature_;
  const uint32_t wanted_;
};

// Overcommit shares a resource among VMs, but one VM cannot use more than the host has.
class PhysicalSize final : public Constraint {
 public:
  PhysicalSize(const FilterContext& context, size_t dimension)
      : Constraint(context),
        dimension_(dimension),
        wanted_(context.claim.demand.resources.*kDimensions[dimension].amount) {}

  uint32_t Violations(size_t row) const override { return Measure(row).available < wanted_; }
  Shortfall Measure(size_t row) const override {
    return {.wanted = wanted_, .available = context_.fleet().physical_limit(row, dimension_)};
  }
  Stage stage() const override { return Stage::kPrefilter; }
  NodeSet Keep(const NodeSet& set, uint32_t /*limit*/) const override {
    return Intersect(set, context_.sets.LargeEnough(dimension_, wanted_), context_.arena);
  }

 private:
  const size_t dimension_;
  const uint32_t wanted_;
};

// For a new VM whose disk is on the node only if that has no default storage pool.
class DiskWithoutPool final : public Constraint {
 public:
  using Constraint::Constraint;

  uint32_t Violations(size_t row) const override {
    return pools_.DefaultOf(row) == kNoPool && Measure(row).available < wanted_;
  }
  Shortfall Measure(size_t row) const override {
    const Fleet& fleet = context_.fleet();
    return {.wanted = wanted_,
            .available =
                std::min<int64_t>(fleet.room(row).free[kDisk], fleet.physical_limit(row, kDisk))};
  }
  Stage stage() const override { return Stage::kPrefilter; }
  NodeSet Keep(const NodeSet& set, uint32_t /*limit*/) const override {
    memory::Arena& arena = context_.arena;
    const NodeSet unpooled =
        Subtract(set, PadBitmap(pools_.rows_with_default(), set.words.size(), arena), arena);
    if (unpooled.count == 0) return set;
    context_.work += set.words.size() / 4;
    NodeSet roomy = KeepMeeting(unpooled, context_.index.columns(),
                                Thresholds().AtLeast(Most::kDisk, wanted_), arena);
    if (wanted_ > context_.fleet().least_physical_limit(kDisk)) {
      roomy = Intersect(roomy, context_.sets.LargeEnough(kDisk, wanted_), arena);
    }
    return Subtract(set, Subtract(unpooled, roomy.words, arena).words, arena);
  }

 private:
  static constexpr auto kDisk = static_cast<size_t>(Most::kDisk);

  const PoolTable& pools_ = context_.fleet().pools();
  const uint32_t wanted_ = context_.claim.demand.pooled_disk_gib;
};

// A local disk of unknown size asks for nothing, but must not add to a node that is overfull. A
// node without any disk capacity has none declared.
class UnsizedLocalDisk final : public Constraint {
 public:
  using Constraint::Constraint;

  uint32_t Violations(size_t row) const override {
    return Measure(row).available < 0 && context_.fleet().room(row).promised[kDisk] > 0;
  }
  Shortfall Measure(size_t row) const override {
    return {.wanted = 0, .available = context_.fleet().room(row).free[kDisk]};
  }
  Stage stage() const override { return Stage::kPrefilter; }
  NodeSet Keep(const NodeSet& set, uint32_t /*limit*/) const override {
    memory::Arena& arena = context_.arena;
    const NodeSet roomy =
        KeepMeeting(set, context_.index.columns(), Thresholds().AtLeast(Most::kDisk, 1), arena);
    const absl::Span<uint64_t> overfull = PadBitmap({}, set.words.size(), arena);
    Subtract(set, roomy.words, arena).ForEach([&](size_t row) {
      SetBit(overfull, row, Violations(row) > 0);
    });
    return Subtract(set, overfull, arena);
  }

 private:
  static constexpr auto kDisk = static_cast<size_t>(Most::kDisk);
};

template <Misfit kReason, Most kFeature>
void AddCapacityConstraints(Constraints& constraints) {
  constexpr auto kDimension = static_cast<size_t>(kFeature);
  const uint32_t wanted = constraints.claim().demand.resources.*kDimensions[kDimension].amount;
  if (kFeature == Most::kDisk && constraints.claim().demand.storage_pool == kNodesDefaultPool) {
    return constraints.AddHard<DiskWithoutPool>(kReason);
  }
  if (kFeature == Most::kDisk && constraints.claim().makes_unsized_disk &&
      constraints.claim().vm->local_disks) {
    return constraints.AddHard<UnsizedLocalDisk>(kReason);
  }
  if (wanted == 0) return;
  constraints.AddHard<Capacity>(kReason, kFeature);
  if (wanted > constraints.context().fleet().least_physical_limit(kDimension)) {
    constraints.AddHard<PhysicalSize>(kReason, kDimension);
  }
}

template <Misfit kReason, Most kFeature>
constexpr Filter MakeFilter(absl::string_view message) {
  return {.reason = kReason, .message = message, .add = AddCapacityConstraints<kReason, kFeature>};
}

}  // namespace

constinit const Filter kVcpuFilter = MakeFilter<Misfit::kVcpu, Most::kVcpu>("insufficient vCPU");
constinit const Filter kMemoryFilter =
    MakeFilter<Misfit::kMemory, Most::kMemory>("insufficient memory");
constinit const Filter kDiskFilter = MakeFilter<Misfit::kDisk, Most::kDisk>("insufficient disk");

}  // namespace blixard::scheduler
