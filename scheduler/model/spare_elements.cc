#include "scheduler/model/spare_elements.h"

#include <cstddef>

namespace blixard::scheduler::internal {

void AssignSpec(const VmSpec& from, VmSpec& to, SpareElements& spare) {
  // Once all vectors have the right sizes, copy assignment reuses every element.
  const auto resize = [&](auto& elements, const auto& like) {
    spare.ResizeForOverwrite(elements, like.size());
  };
  const auto resize_expressions = [&](auto& expressions, const auto& like) {
    resize(expressions, like);
    for (size_t i = 0; i < like.size(); ++i) resize(expressions[i].values, like[i].values);
  };
  resize(to.others, from.others);
  resize(to.pools, from.pools);
  resize(to.devices.models, from.devices.models);
  resize_expressions(to.required, from.required);
  resize(to.alternatives, from.alternatives);
  for (size_t i = 0; i < from.alternatives.size(); ++i)
    resize_expressions(to.alternatives[i], from.alternatives[i]);
  resize(to.preferred, from.preferred);
  for (size_t i = 0; i < from.preferred.size(); ++i)
    resize(to.preferred[i].expression.values, from.preferred[i].expression.values);
  resize(to.tolerations, from.tolerations);
  to = from;
}

}  // namespace blixard::scheduler::internal
