// Process-wide interning, and the constants that it knows.
#ifndef BLIXARD_MEMORY_OPTIMIZATION_INTERN_H_
#define BLIXARD_MEMORY_OPTIMIZATION_INTERN_H_

#include <array>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "memory_optimization/interned_constant.h"
#include "memory_optimization/interned_string.h"
#include "memory_optimization/linking/abseil_guard.h"

namespace blixard::memory {

// Returns the handle of `text` in StringPool::Default(), which is valid until the process exits.
// Thread-safe. Errors: as StringPool::Intern.
absl::StatusOr<InternedString> Intern(absl::string_view text);

// Handles that are valid before main. Intern returns these very handles for their texts.
namespace vm_status {

inline constexpr InternedString kCreating = kInterned<"creating">;
inline constexpr InternedString kStarting = kInterned<"starting">;
inline constexpr InternedString kRunning = kInterned<"running">;
inline constexpr InternedString kStopping = kInterned<"stopping">;
inline constexpr InternedString kStopped = kInterned<"stopped">;
inline constexpr InternedString kFailed = kInterned<"failed">;

// For StringPool::Adopt, so that a pool of your own returns them too.
inline constexpr std::array kAll = {kCreating, kStarting, kRunning, kStopping, kStopped, kFailed};

}  // namespace vm_status

}  // namespace blixard::memory

#endif  // BLIXARD_MEMORY_OPTIMIZATION_INTERN_H_
