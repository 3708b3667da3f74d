#include "memory_optimization/linking/abseil_guard.h"

namespace blixard::memory::internal::abseil::ABSL_OPTION_INLINE_NAMESPACE_NAME {

void BlixardMustBeBuiltWithThisAbseil() {}

}  // namespace blixard::memory::internal::abseil::ABSL_OPTION_INLINE_NAMESPACE_NAME
