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
             const NodeParts* gpus) {
  constexpr float kRounding = 1e-3F;  // keeps a whole quotient from being rounded down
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
                              const NodeParts* gpus) {
  return HWY_DYNAMIC_DISPATCH(Usable)(mix, free, gpus);
}

}  // namespace blixard::scheduler
#endif
