#include "raft/core/feature_level.h"

#include "absl/strings/str_cat.h"

namespace blixard::raft {

absl::Status CheckKnown(const FeatureLevel& known, const FeatureLevel& group) {
  if (known.Covers(group)) return absl::OkStatus();
  return absl::FailedPreconditionError(
      absl::StrCat("the cluster is at feature level ", group.raft, ".", group.state_machine,
                   ", but this version supports at most ", known.raft, ".", known.state_machine,
                   "; run the same version as the other members"));
}

}  // namespace blixard::raft
