// Makes linking fail if the including file was compiled with another Abseil than Blixard was.
//
// Headers include this if Abseil's types pass through them to or from compiled code. The layout of
// absl::Status differs between releases, and neither a return type nor a member is part of a
// symbol's name, so such a program would otherwise link and then crash. Releases are told apart by
// Abseil's inline namespace.
#ifndef BLIXARD_MEMORY_OPTIMIZATION_LINKING_ABSEIL_GUARD_H_
#define BLIXARD_MEMORY_OPTIMIZATION_LINKING_ABSEIL_GUARD_H_

#include "absl/base/config.h"

namespace blixard::memory::internal::abseil::ABSL_OPTION_INLINE_NAMESPACE_NAME {

// The linker keeps one copy of this function per Abseil, so a second Abseil defines the label
// twice. That needs no library, and also fails the link of a shared object.
[[gnu::used]] inline void MarkRelease() {
  asm(".globl Blixard_and_its_caller_must_use_the_same_Abseil\n"
      ".hidden Blixard_and_its_caller_must_use_the_same_Abseil\n"
      "Blixard_and_its_caller_must_use_the_same_Abseil:");
}

// Bazel links tests against a shared object per library, and labels in two of those never collide.
// There, each file also refers to a function that exists only for Blixard's Abseil.
void BlixardMustBeBuiltWithThisAbseil();
#ifdef BLIXARD_LINKS_ABSEIL_GUARD
[[gnu::used, gnu::retain]] static constexpr auto kReference = &BlixardMustBeBuiltWithThisAbseil;
#endif

}  // namespace blixard::memory::internal::abseil::ABSL_OPTION_INLINE_NAMESPACE_NAME

#endif  // BLIXARD_MEMORY_OPTIMIZATION_LINKING_ABSEIL_GUARD_H_
