// The CPU features of a host, or those that a running guest was started with.
//
// A set is stored as its names, sorted and joined by commas, so that equal sets can be interned and
// compared as strings. The empty set is unknown, and restricts nothing.
#ifndef BLIXARD_SCHEDULER_MODEL_CPU_FEATURES_H_
#define BLIXARD_SCHEDULER_MODEL_CPU_FEATURES_H_

#include <cstddef>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/types/span.h"

namespace blixard::scheduler {

inline constexpr size_t kMaxCpuFeatureBytes = 8192;  // of a joined set

// Names are like label keys. Duplicates are dropped. Errors: kInvalidArgument.
absl::StatusOr<std::string> JoinCpuFeatures(absl::Span<const std::string> names);
// The same into a buffer. Allocates only if that grows, or for more names than any real CPU has.
absl::Status JoinCpuFeaturesInto(absl::Span<const std::string> names, std::string& joined);
std::vector<std::string> SplitCpuFeatures(absl::string_view joined);
// The same into a list, whose strings keep their memory.
void SplitCpuFeaturesInto(absl::string_view joined, std::vector<std::string>& names);
// Whether splitting `joined` gives exactly these names. Much faster than joining them.
bool IsSplitOf(absl::Span<const std::string> names, absl::string_view joined);

// The first feature of `guest` that `host` lacks; empty if the guest can migrate there.
struct CpuPair {
  absl::string_view guest;
  absl::string_view host;
};
absl::string_view FindMissingCpuFeature(const CpuPair& cpus);

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_MODEL_CPU_FEATURES_H_
