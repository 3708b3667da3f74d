#include "replicated_cluster.h"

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

std::string ReplicatedCluster::Read(const std::string& tenant) {
  return *List(tenant) + "last ID " + std::to_string(applied_.last_id()) + "\n";
}

std::string ReplicatedCluster::ReadPlanned(const std::string& tenant) const {
  return planned_->List(tenant) + "last ID " + std::to_string(planned_->last_id()) + "\n";
}

void ReplicatedCluster::BeginTerm(raft::Term /*term*/) {
  const std::lock_guard lock(mutex_);
  planned_.emplace(applied_);
}

size_t ReplicatedCluster::Plan(raft::LogIndex /*index*/,
                               absl::Span<const absl::string_view> requests,
                               memory::Buffer& payload) {
  payload.Resize(0);
  // Deciding changes planned_, so the largest decision and its length must still fit.
  const size_t limit = payload.capacity() / 2;
  size_t taken = 0;
  while (taken < requests.size() && payload.size() + sizeof(uint32_t) <= limit) {
    raft::AppendPassThroughRequests({planned_->Decide(requests[taken++], level_, limit)}, payload);
  }
  return taken;
}

void ReplicatedCluster::Apply(raft::EntryId /*id*/, absl::string_view payload,
                              raft::OutcomeSink& outcomes) {
  const std::lock_guard lock(mutex_);
  const auto invalidate = [this](const std::string& tenant) { lists_.Invalidate(tenant); };
  raft::PassThroughReader decisions(payload);
  for (size_t position = 0; const auto decision = decisions.Next().value(); ++position) {
    // The leader has applied it to the same state, so going on after an error would diverge.
    const absl::StatusOr<absl::string_view> response = applied_.Apply(*decision, invalidate);
    if (!response.ok()) return outcomes.StopReplica(response.status());
    outcomes.Set(position, *response);
  }
  lists_.Invalidate("");
}

std::unique_ptr<raft::StateView> ReplicatedCluster::Freeze() {
  const std::lock_guard lock(mutex_);
  return std::make_unique<raft::EncodedView>(applied_.Save());
}

absl::Status ReplicatedCluster::Restore(raft::SnapshotSource& source) {
  const absl::StatusOr<std::string> saved = raft::ReadAll(source);
  if (!saved.ok()) return saved.status();
  Cluster restored;
  if (absl::Status loaded = restored.Load(*saved); !loaded.ok()) return loaded;
  const std::lock_guard lock(mutex_);
  applied_ = restored;
  lists_.Clear();
  return absl::OkStatus();
}
