// Joins a Cluster to Raft: the leader's planner decides, and every state machine books.
#ifndef CLUSTER_DAEMON_REPLICATED_CLUSTER_H_
#define CLUSTER_DAEMON_REPLICATED_CLUSTER_H_

#include <atomic>
#include <memory>
#include <mutex>
#include <optional>
#include <string>

#include "cluster.h"
#include "memory_optimization/arc_cache.h"
#include "raft/runtime/planner.h"
#include "raft/runtime/state_machine.h"

class ReplicatedCluster final : public blixard::raft::Planner, public blixard::raft::StateMachine {
 public:
  // As Cluster::List, of the applied state. Thread-safe.
  blixard::memory::Pinned<std::string> List(const std::string& tenant);
  // For the checker, on its only thread: the list and the last ID, as applied and as planned.
  std::string Read(const std::string& tenant);
  std::string ReadPlanned(const std::string& tenant) const;

  void BeginTerm(blixard::raft::Term term) override;
  void EndTerm() override { planned_.reset(); }
  size_t Plan(blixard::raft::LogIndex index, absl::Span<const absl::string_view> requests,
              blixard::memory::Buffer& payload) override;

  void Apply(blixard::raft::EntryId id, absl::string_view payload,
             blixard::raft::OutcomeSink& outcomes) override;
  std::unique_ptr<blixard::raft::StateView> Freeze() override;
  absl::Status Restore(blixard::raft::SnapshotSource& source) override;
  uint32_t newest_level() const override { return Cluster::kMoveLevel; }
  void SetLevel(const blixard::raft::FeatureLevel& level) override { level_ = level.state_machine; }

 private:
  // While this replica leads: the applied state plus the decisions in flight. Only the planner
  // uses it.
  std::optional<Cluster> planned_;
  std::atomic<uint32_t> level_ = 0;  // not part of that copy, since it can rise within a term

  std::mutex mutex_;
  Cluster applied_;  // guarded by mutex_
  // A list takes O(VMs) under the mutex, so each tenant's is kept until its VMs change.
  blixard::memory::ArcCache<std::string, std::string> lists_{{.name = "lists", .max_entries = 100}};
};

#endif  // CLUSTER_DAEMON_REPLICATED_CLUSTER_H_
