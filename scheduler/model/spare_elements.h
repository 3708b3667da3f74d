// Keeps the elements that vectors of a VM's request lose, for the heap memory that they own. A
// buffer can then hold requests of different shapes in turn without allocating.
#ifndef BLIXARD_SCHEDULER_MODEL_SPARE_ELEMENTS_H_
#define BLIXARD_SCHEDULER_MODEL_SPARE_ELEMENTS_H_

#include <cstddef>
#include <string>
#include <tuple>
#include <type_traits>
#include <utility>
#include <vector>

#include "scheduler/model/labels.h"
#include "scheduler/model/vm_spec.h"

namespace blixard::scheduler::internal {

template <class... Elements>
struct SpareLists {
  template <class T>
  static constexpr bool kKeeps = (std::is_same_v<T, Elements> || ...);

  // Added elements may have an earlier user's values.
  template <class T>
  void ResizeForOverwrite(std::vector<T>& elements, size_t size) {
    if constexpr (kKeeps<T>) {
      auto& unused = std::get<std::vector<T>>(lists);
      for (; elements.size() > size; elements.pop_back())
        unused.push_back(std::move(elements.back()));
      for (; elements.size() < size && !unused.empty(); unused.pop_back())
        elements.push_back(std::move(unused.back()));
    }
    elements.resize(size);
  }

  std::tuple<std::vector<Elements>...> lists{};
};

using SpareElements = SpareLists<std::string, Label, NamedAmount, LabelExpression, Preference,
                                 Toleration, std::vector<LabelExpression>>;

// `to = from`, reusing memory.
void AssignSpec(const VmSpec& from, VmSpec& to, SpareElements& spare);

}  // namespace blixard::scheduler::internal

#endif  // BLIXARD_SCHEDULER_MODEL_SPARE_ELEMENTS_H_
