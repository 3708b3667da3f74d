// The replicas of one process that share a runtime and a hub. rpc::MultiRaft has the contract.
#ifndef BLIXARD_RAFT_RUNTIME_GROUPS_GROUP_SET_H_
#define BLIXARD_RAFT_RUNTIME_GROUPS_GROUP_SET_H_

#include <condition_variable>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "raft/runtime/group_hub.h"
#include "raft/runtime/groups/group_catalog.h"
#include "raft/runtime/replica/shared_runtime.h"
#include "raft/runtime/replica_on_disk.h"

namespace blixard::raft {

// Thread-safe.
class GroupSet {
 public:
  struct Parts {
    StateMachine& state_machine;
    Planner* planner = nullptr;
    LeadershipListener* leadership = nullptr;
  };

  // `hub` must outlive Stop. `catalog` may be null. Throws std::system_error if a thread cannot be
  // started.
  GroupSet(const SharedRuntime::Options& options, GroupHub& hub,
           std::unique_ptr<GroupCatalog> catalog)
      : self_(options.self),
        hub_(hub),
        catalog_(std::move(catalog)),
        runtime_(std::make_shared<SharedRuntime>(options)) {}
  ~GroupSet() { Stop(); }

  GroupSet(const GroupSet&) = delete;
  GroupSet& operator=(const GroupSet&) = delete;

  absl::StatusOr<std::shared_ptr<Replica>> Add(ReplicaConfig config, const DiskOptions& disk,
                                               const Parts& parts,
                                               std::function<void(const absl::Status&)> on_failure);
  absl::StatusOr<std::shared_ptr<Replica>> Reopen(
      ReplicaConfig config, DiskOptions disk, const Parts& parts,
      std::function<void(const absl::Status&)> on_failure);
  std::shared_ptr<Replica> Find(ClusterId id) const;
  // The groups that run, and those of the catalog.
  std::map<ClusterId, GroupCatalog::Record> List() const;
  absl::Status Remove(ClusterId id);
  absl::Status Destroy(ClusterId id);
  void Stop();

 private:
  // A caller's handle keeps it alive.
  struct Group {
    std::shared_ptr<SharedRuntime> runtime{};
    std::unique_ptr<FileSystem> snapshot_files{};  // of `member`; may be null
    std::unique_ptr<ReplicaOnDisk> member{};
    std::string directory{};
  };

  absl::Status Reserve(const ReplicaConfig& config);
  // For a reserved group. Ends the reservation.
  absl::StatusOr<std::shared_ptr<Replica>> Start(
      ReplicaConfig config, const DiskOptions& disk, const Parts& parts,
      std::function<void(const absl::Status&)> on_failure);
  // Stops the group if it runs, and reserves it. Returns whether it ran.
  bool StopAndReserve(ClusterId id);
  void HandOverAndStopIdle();
  // Ends the adding or removing of a group, which then runs unless it is null.
  void Settle(ClusterId id, std::shared_ptr<Group> group);

  const ReplicaId self_;
  GroupHub& hub_;
  const std::unique_ptr<GroupCatalog> catalog_;
  const std::shared_ptr<SharedRuntime> runtime_;
  std::mutex stop_mutex_;
  mutable std::mutex mutex_;
  std::condition_variable settled_;
  // Both guarded by mutex_.
  std::map<ClusterId, std::shared_ptr<Group>> groups_;  // null while it is being added or removed
  bool is_stopped_ = false;
};

}  // namespace blixard::raft

#endif  // BLIXARD_RAFT_RUNTIME_GROUPS_GROUP_SET_H_
