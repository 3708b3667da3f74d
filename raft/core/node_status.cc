#include "raft/core/node_status.h"

#include <glog/logging.h>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "raft/core/replica_role.h"

namespace blixard::raft {

absl::string_view RoleName(Role role) {
  switch (role) {
    case Role::kFollower:
      return replica_role::kFollower.view();
    case Role::kPreCandidate:
      return replica_role::kPreCandidate.view();
    case Role::kCandidate:
      return replica_role::kCandidate.view();
    case Role::kLeader:
      return replica_role::kLeader.view();
  }
  LOG(FATAL) << "role " << static_cast<int>(role);
}

absl::string_view ProgressStateName(ProgressState state) {
  switch (state) {
    case ProgressState::kProbe:
      return "probe";
    case ProgressState::kReplicate:
      return "replicate";
    case ProgressState::kSnapshot:
      return "snapshot";
  }
  LOG(FATAL) << "progress state " << static_cast<int>(state);
}

absl::string_view PauseReasonName(PauseReason reason) {
  switch (reason) {
    case PauseReason::kNone:
      return "none";
    case PauseReason::kProbeUnanswered:
      return "probe-unanswered";
    case PauseReason::kInflightMessages:
      return "inflight-messages";
    case PauseReason::kInflightBytes:
      return "inflight-bytes";
    case PauseReason::kSnapshotPending:
      return "snapshot-pending";
    case PauseReason::kSilent:
      return "silent";
  }
  LOG(FATAL) << "pause reason " << static_cast<int>(reason);
}

// It must not advise fewer initial voters: after lost disks, those would found a second group.
std::string DescribeAwaitedFounders(absl::Span<const ReplicaId> awaited) {
  if (awaited.empty()) return "";
  const auto append = [](std::string* text, ReplicaId id) {
    absl::StrAppend(text, static_cast<uint64_t>(id));
  };
  return absl::StrCat("has an empty data directory and waits for the initial voters [",
                      absl::StrJoin(awaited, ",", append),
                      "]. If the cluster already exists, restart this replica with its original "
                      "data directory. A new cluster elects its first leader once all initial "
                      "voters run");
}

}  // namespace blixard::raft
