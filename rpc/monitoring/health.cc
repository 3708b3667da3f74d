#include "rpc/monitoring/health.h"

#include <cstdint>
#include <string>

#include "absl/strings/str_cat.h"
#include "raft/core/node_status.h"
#include "raft/core/types.h"

namespace blixard::rpc {
namespace {

absl::Status CanRead(const raft::ReplicaStatus& status, const absl::Status& read) {
  if (status.node.leader != raft::kNoReplica) return read;
  const std::string wait = raft::DescribeAwaitedFounders(status.node.awaited_founders);
  if (wait.empty()) return absl::UnavailableError("no leader is known");
  return absl::UnavailableError("no leader is known: this replica " + wait);
}

absl::Status CanWrite(const raft::ReplicaStatus& status, const scheduler::StateSummary& state) {
  if (status.node.leader != status.node.id) {
    return absl::FailedPreconditionError(
        absl::StrCat("replica ", static_cast<uint64_t>(status.node.leader), " is the leader"));
  }
  if (state.awaits_members) return absl::UnavailableError("the stored data awaits its upgrade");
  if (!status.space.low()) return absl::OkStatus();
  return absl::ResourceExhaustedError(absl::StrCat("low disk space: ", status.space.free_bytes,
                                                   " bytes free, ", status.space.wanted_bytes,
                                                   " required"));
}

}  // namespace

Health HealthOf(const raft::ReplicaStatus& status, const absl::Status& read,
                const scheduler::StateSummary& state) {
  Health health;
  health.runs = status.failure;
  if (!status.stall.empty()) {
    health.runs.Update(absl::UnavailableError(absl::StrCat("stalled: ", status.stall)));
  }
  health.reads = health.runs.ok() ? CanRead(status, read) : health.runs;
  health.writes = health.reads.ok() ? CanWrite(status, state) : health.reads;
  return health;
}

}  // namespace blixard::rpc
