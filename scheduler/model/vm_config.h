// A whole decoded VM request. It is pooled and keeps its capacity, so decoding does not allocate.
// Scheduler::PlaceConfig places it.
#ifndef BLIXARD_SCHEDULER_MODEL_VM_CONFIG_H_
#define BLIXARD_SCHEDULER_MODEL_VM_CONFIG_H_

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "memory_optimization/object_pool.h"
#include "memory_optimization/pool_budget.h"
#include "scheduler/model/labels.h"
#include "scheduler/model/resources.h"
#include "scheduler/model/spare_elements.h"
#include "scheduler/model/vm_spec.h"

namespace blixard::scheduler {

struct VmConfig {
  std::string name;
  Resources resources;
  VmSpec spec{};  // the constraints; `spec.resources` repeats `resources`
  std::string tenant{};
  std::vector<std::string> groups{};
  std::vector<Label> labels{};
  std::string node{};       // empty: any node
  uint32_t lifetime_s = 0;  // expected; 0: unknown
  internal::SpareElements spare{};

  // Resizes a vector of this object without freeing the memory of removed elements. Added elements
  // have their default values. Fill the vectors within them by Resize or Assign too.
  template <class T>
  void Resize(std::vector<T>& elements, size_t size) {
    const size_t kept = elements.size();
    spare.ResizeForOverwrite(elements, size);
    // From the back, so that filling from the front gives each element its own memory again.
    for (size_t i = size; i > kept; --i) Clear(elements[i - 1]);
  }

  // Copies `from` into a vector of this object, reusing memory.
  template <class T, class Range>
  void Assign(std::vector<T>& elements, const Range& from) {
    spare.ResizeForOverwrite(elements, static_cast<size_t>(from.size()));
    std::copy(from.begin(), from.end(), elements.begin());
  }

  // Sets `spec` and `resources`, reusing memory.
  void SetSpec(const VmSpec& from);

  // Clears all fields. Keeps their memory, unless it exceeds 128 KiB in total.
  void Reset() noexcept;

 private:
  // Each restores the default value, and keeps the memory.
  static void Clear(std::string& text) { text.clear(); }
  static void Clear(Label& label);
  static void Clear(NamedAmount& amount);
  static void Clear(Toleration& toleration);
  void Clear(LabelExpression& expression);
  void Clear(Preference& preference);
  void Clear(std::vector<LabelExpression>& expressions) {
    spare.ResizeForOverwrite(expressions, 0);
  }
};

inline constexpr std::array kVmConfigLimits = {
    memory::PoolLimit{.holder = "waiting to be asked for", .objects = 16'384},
    memory::PoolLimit{.holder = "asked for, not answered yet", .objects = 16'384}};
inline constexpr memory::PoolBudget kVmConfigBudget{.pool = "vm_config", .limits = kVmConfigLimits};

// From the process-wide pool; empty when all of its objects are in use. Thread-safe.
memory::Pooled<VmConfig> AcquireVmConfig();

// Replaces the pool's default size, kVmConfigBudget.Total(). Thread-safe. kInvalidArgument: not 1
// to 2^30. kFailedPrecondition: after the pool's first use.
absl::Status SetVmConfigPoolSize(size_t objects);

// Builds this many objects now, and makes TrimIdle keep as many. Counts as the pool's first use.
// Thread-safe. kInvalidArgument: above the pool's size. kFailedPrecondition: after the first use.
absl::Status SetVmConfigPoolMinSize(size_t objects);

namespace internal {

// From the service's own pool, which falls back to the heap: applying an entry must not fail.
memory::Pooled<VmConfig> AcquireScratchVmConfig();

}  // namespace internal

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_MODEL_VM_CONFIG_H_
