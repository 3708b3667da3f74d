#include "scheduler/score/mix_kernel.h"

#include <algorithm>

// Highway compiles this file once per instruction set and selects one at run time.
#undef HWY_TARGET_INCLUDE
#define HWY_TARGET_INCLUDE "scheduler/score/mix_kernel.cc"
#include <hwy/foreach_target.h>
#include <hwy/highway.h>

HWY_BEFORE_NAMESPACE();
namespace blixard::scheduler::HWY_NAMESPACE {

namespace hn = hwy::HWY_NAMESPACE;
using internal::MixLanes;
using Floats = hn::CappedTag<float, MixLanes::kLanes>;

constexpr float kRounding = 1e-3F;  // keeps a whole quotient from being rounded down

// How many copies of each request the cells hold, before rounding down. This is CountStripes of
// copies.cc for many sizes at once.
HWY_INLINE hn::Vec<Floats> CopiesInCells(const MixLanes& mix, size_t lane,
                                         absl::Span<const NodeParts::Cell> cells) {
  const Floats d;
  auto width = hn::LoadU(d, &mix.cells[lane]);
  const auto per_vcpu = hn::Mul(width, hn::LoadU(d, &mix.per_vcpu[lane]));
  const auto per_memory = hn::Mul(width, hn::LoadU(d, &mix.per_memory[lane]));
  HWY_ALIGN float sorted[kMaxCells][MixLanes::kLanes];  // the slots of the cells, descending
  auto rest = hn::Zero(d);
  for (size_t i = 0; i < cells.size(); ++i) {
    const auto vcpu = hn::Set(d, static_cast<float>(std::max(cells[i].free_vcpu_milli, 0)));
    const auto memory = hn::Set(d, static_cast<float>(std::max(cells[i].free_memory_mib, 0)));
    auto slots = hn::Min(hn::Mul(vcpu, per_vcpu), hn::Mul(memory, per_memory));
    slots = hn::Floor(hn::Add(slots, hn::Set(d, kRounding)));
    rest = hn::Add(rest, slots);
    for (size_t j = 0; j < i; ++j) {
      const auto other = hn::Load(d, sorted[j]);
      hn::Store(hn::Max(other, slots), d, sorted[j]);
      slots = hn::Min(other, slots);
    }
    hn::Store(slots, d, sorted[i]);
  }
  const auto one = hn::Set(d, 1);
  auto copies = hn::Set(d, internal::kUnlimitedCopies);
  for (size_t j = 0; j < cells.size(); ++j) {
    const auto bound = hn::Div(rest, hn::Max(width, one));
    copies = hn::IfThenElse(hn::Lt(width, one), copies, hn::Min(copies, bound));
    rest = hn::Sub(rest, hn::Load(d, sorted[j]));
    width = hn::Sub(width, one);
  }
  return hn::IfThenElseZero(hn::Lt(width, one), copies);
}

// The free share of the GPUs that suit each request, or 0 if too few do.
HWY_INLINE hn::Vec<Floats> SuitableGpus(const MixLanes& mix, size_t lane, const NodeParts& parts) {
  const hn::RebindToSigned<Floats> ints;
  const hn::RebindToUnsigned<Floats> bits;
  auto total = hn::Zero(ints);
  auto missing = hn::LoadU(ints, &mix.gpus[lane]);
  for (size_t i = 0; i < parts.device_count; ++i) {
    const NodeParts::Device& gpu = parts.devices[i];
    const auto free = hn::Set(ints, gpu.free);
    const auto accepts = hn::TestBit(hn::LoadU(bits, &mix.gpu_models[gpu.model / 32][lane]),
                                     hn::Set(bits, uint32_t{1} << gpu.model % 32));
    const auto suits = hn::AndNot(hn::Lt(free, hn::LoadU(ints, &mix.gpu_share[lane])),
                                  hn::RebindMask(ints, accepts));
    total = hn::Add(total, hn::IfThenElseZero(suits, free));
    missing = hn::Add(missing, hn::VecFromMask(ints, suits));
  }
  return hn::ConvertTo(Floats(), hn::IfThenZeroElse(hn::Gt(missing, hn::Zero(ints)), total));
}

float Usable(absl::Span<const MixLanes> mix, const std::array<int32_t, 3>& free,
             absl::Span<const NodeParts::Cell> cells, const NodeParts* gpus) {
  const Floats d;
  const auto vcpu = hn::Set(d, static_cast<float>(std::max(free[0], 0)));
  const auto memory = hn::Set(d, static_cast<float>(std::max(free[1], 0)));
  const auto disk = hn::Set(d, static_cast<float>(std::max(free[2], 0)));
  HWY_ALIGN float sums[MixLanes::kLanes];
  for (size_t lane = 0; lane < MixLanes::kLanes; lane += hn::Lanes(d)) {
    auto sum = hn::Zero(d);
    for (const MixLanes& sizes : mix) {
      auto copies = hn::Add(hn::Mul(disk, hn::LoadU(d, &sizes.per_disk[lane])),
                            hn::LoadU(d, &sizes.diskless[lane]));
      copies = hn::Min(copies, hn::Mul(vcpu, hn::LoadU(d, &sizes.per_vcpu[lane])));
      copies = hn::Min(copies, hn::Mul(memory, hn::LoadU(d, &sizes.per_memory[lane])));
      if (!cells.empty()) copies = hn::Min(copies, CopiesInCells(sizes, lane, cells));
      copies = hn::Floor(hn::Add(copies, hn::Set(d, kRounding)));
      const auto available = gpus == nullptr ? vcpu : SuitableGpus(sizes, lane, *gpus);
      const auto used = hn::Min(hn::Mul(copies, hn::LoadU(d, &sizes.size[lane])), available);
      sum = hn::Add(sum, hn::Mul(used, hn::LoadU(d, &sizes.weight[lane])));
    }
    hn::Store(sum, d, sums + lane);
  }
  // The same order of additions for every vector width.
  float four[4];
  for (size_t i = 0; i < 4; ++i) four[i] = (sums[i] + sums[i + 8]) + (sums[i + 4] + sums[i + 12]);
  return (four[0] + four[2]) + (four[1] + four[3]);
}

}  // namespace blixard::scheduler::HWY_NAMESPACE
HWY_AFTER_NAMESPACE();

#if HWY_ONCE
namespace blixard::scheduler {

HWY_EXPORT(Usable);

float internal::ComputeUsable(absl::Span<const MixLanes> mix, const std::array<int32_t, 3>& free,
                              absl::Span<const NodeParts::Cell> cells, const NodeParts* gpus) {
  return HWY_DYNAMIC_DISPATCH(Usable)(mix, free, cells, gpus);
}

}  // namespace blixard::scheduler
#endif
