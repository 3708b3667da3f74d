// The inner loop of RequestMix, in vector code.
#ifndef BLIXARD_SCHEDULER_SCORE_MIX_KERNEL_H_
#define BLIXARD_SCHEDULER_SCORE_MIX_KERNEL_H_

#include <array>
#include <cstddef>
#include <cstdint>

#include "absl/types/span.h"
#include "scheduler/state/node_parts.h"

namespace blixard::scheduler {

namespace internal {

// Sixteen request sizes, one per lane. An unused lane has a weight of 0.
struct alignas(64) MixLanes {
  static constexpr size_t kLanes = 16;
  template <class T>
  using Lanes = std::array<T, kLanes>;

  Lanes<float> weight{};    // fraction of all requests
  Lanes<float> per_vcpu{};  // 1 / requested amount
  Lanes<float> per_memory{};
  Lanes<float> per_disk{};
  Lanes<float> diskless{};  // kUnlimitedCopies if no disk is requested
  Lanes<float> size{};      // in thousandths of a GPU, or else of a vCPU
  Lanes<float> cells{};     // NUMA cells that the request spans; 0 if it is not pinned
  Lanes<int32_t> gpus{};
  Lanes<int32_t> gpu_share{};
  std::array<Lanes<uint32_t>, 2> gpu_models{};  // low and high half
};

inline constexpr float kUnlimitedCopies = 1e6F;

// How much copies of one request can use of the free vCPUs, or of the GPUs of `gpus` if that is not
// null. In thousandths, as a weighted mean over the requests. Pinned requests must also fit into
// `cells`, unless that is empty.
float ComputeUsable(absl::Span<const MixLanes> mix, const std::array<int32_t, 3>& free,
                    absl::Span<const NodeParts::Cell> cells, const NodeParts* gpus);

}  // namespace internal

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_SCORE_MIX_KERNEL_H_
