#include "replicated_cluster.h"

#include <glog/logging.h>

#include "absl/strings/str_split.h"
#include "raft/runtime/pass_through_planner.h"
#include "raft/runtime/snapshot_bytes.h"

namespace memory = blixard::memory;
namespace raft = blixard::raft;

memory::Pinned<std::string> ReplicatedCluster::List(const std::string& tenant) {
  const auto load = [&] {
    const std::lock_guard lock(mutex_);
    return applied_.List(tenant);
  };
  return lists_.GetOrCreate(tenant, load).value();
}

void ReplicatedCluster::BeginTerm(raft::Term /*term*/) {
  const std::lock_guard lock(mutex_);
  planned_.emplace(applied_);
}

size_t ReplicatedCluster::Plan(raft::LogIndex /*index*/,
                               absl::Span<const absl::string_view> requests,
                               memory::Buffer& payload) {
  payload.Resize(0);
  size_t taken = 0;
  // Deciding changes planned_, so first make sure that the decision and its length will fit.
  while (taken < requests.size() &&
         payload.size() + sizeof(uint32_t) + Cluster::kMaxDecisionBytes <= payload.capacity()) {
    raft::AppendPassThroughRequests({planned_->Decide(requests[taken++])}, payload);
  }
  return taken;
}

void ReplicatedCluster::Apply(raft::EntryId /*id*/, absl::string_view payload,
                              raft::OutcomeSink& outcomes) {
  const std::lock_guard lock(mutex_);
  raft::PassThroughReader decisions(payload);
  for (size_t position = 0; const auto decision = decisions.Next().value(); ++position) {
    // The leader has applied it to the same state, so going on after an error would diverge.
    const absl::StatusOr<absl::string_view> tenant = applied_.Apply(*decision);
    CHECK(tenant.ok()) << *decision << ": " << tenant.status();
    lists_.Invalidate({tenant->data(), tenant->size()});
    lists_.Invalidate("");
    outcomes.Set(position, *decision);
  }
}

std::unique_ptr<raft::StateView> ReplicatedCluster::Freeze() {
  const std::lock_guard lock(mutex_);
  return std::make_unique<raft::EncodedView>(applied_.Save());
}

absl::Status ReplicatedCluster::Restore(raft::SnapshotSource& source) {
  const absl::StatusOr<std::string> lines = raft::ReadAll(source);
  if (!lines.ok()) return lines.status();
  Cluster restored;
  for (const absl::string_view line : absl::StrSplit(*lines, '\n', absl::SkipEmpty())) {
    const absl::Status status = restored.Apply(line).status();
    if (!status.ok()) return absl::DataLossError(status.message());
  }
  const std::lock_guard lock(mutex_);
  applied_ = restored;
  lists_.Clear();
  return absl::OkStatus();
}
