// Many Raft groups in one process, on shared pools of threads (docs/multi_raft.md).
#ifndef BLIXARD_RPC_TRANSPORT_MULTI_RAFT_H_
#define BLIXARD_RPC_TRANSPORT_MULTI_RAFT_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "raft/core/types.h"
#include "raft/runtime/leadership_listener.h"
#include "raft/runtime/planner.h"
#include "raft/runtime/replica.h"
#include "raft/runtime/replica_config.h"
#include "raft/runtime/replica_on_disk.h"
#include "raft/runtime/state_machine.h"
#include "rpc/net/tls.h"

namespace blixard::rpc {

struct MultiRaftOptions {
  enum class Network : uint8_t { kTcp, kGrpc };  // as TcpTransport and GrpcTransport

  raft::ClusterId fleet{0};  // the same in all processes; each group has its own ID besides
  raft::ReplicaId self = raft::kNoReplica;  // this process's ID in all its groups
  // host:port of every process, including this one. It overrides the groups' member addresses.
  std::map<raft::ReplicaId, std::string> addresses{};
  Network network = Network::kTcp;

  // 1 to 256 each. A group uses at most one thread of each kind at a time.
  size_t protocol_threads = 1;  // more cost CPU time while the groups are idle
  size_t log_threads = 8;
  // They also run planners that have `async_planning`. As many again restore snapshots.
  size_t apply_threads = 4;
  // As many again copy databases, and as many transfer snapshots and prepare log files.
  size_t snapshot_threads = 2;

  // Of the applied log entries that all groups keep in memory. Beyond it, those with more than an
  // equal share take a snapshot early.
  uint64_t max_log_bytes = uint64_t{1} << 30;

  // Records this process's groups, and the tombstones of destroyed ones. It is created if missing.
  // Empty: nothing is recorded, and ReopenGroup and DestroyGroup fail with kFailedPrecondition.
  std::string catalog_directory{};
  // Moves each group's leadership to a voter of the highest ReplicaConfig::priority, and among
  // those to the process that leads the fewest groups. Only processes that set this take part.
  bool balance_leaders = false;

  // Mutual TLS, as in GrpcTransportOptions. Start refuses it unless `network` is kGrpc.
  ServerTls tls{};

  // As ReplicaConfig::max_catch_up_bytes, for all groups together. Beyond it, the group that keeps
  // the most gives up its oldest entries. A group's own limit applies too, if it is set.
  std::optional<uint64_t> max_catch_up_bytes{};

  // Allows listening beyond loopback without TLS. Set it only if nothing but replicas can reach the
  // port.
  bool trusted_network = false;
};

// Thread-safe.
class MultiRaft {
 public:
  // Owned by the caller. They must outlive the group's removal.
  struct GroupParts {
    raft::StateMachine& state_machine;  // empty, unless it has checkpoints
    raft::Planner* planner = nullptr;   // null: as in raft::ReplicaOnDiskParts
    raft::LeadershipListener* leadership = nullptr;
  };

  struct GroupInfo {
    enum class State : uint8_t { kOpen, kClosed, kDestroyed };  // FindGroup finds the open ones

    raft::ClusterId id{0};
    State state = State::kOpen;
    std::string directory{};
  };

  // Listens at the address of `self`. Errors: kInvalidArgument, or those of the transport
  // and of the catalog's disk.
  static absl::StatusOr<std::unique_ptr<MultiRaft>> Start(const MultiRaftOptions& options);
  ~MultiRaft();  // stops

  MultiRaft(const MultiRaft&) = delete;
  MultiRaft& operator=(const MultiRaft&) = delete;

  // Starts this process's replica of the group `config.cluster`, as ReplicaOnDisk::Start does and
  // with its errors. `config.id` must be `self`, and `async_tasks` is always on. kAlreadyExists;
  // kResourceExhausted beyond 4,096 groups, or if fewer than 128 file descriptors would stay free.
  // kDataLoss if it has voters, and the catalog knows the group but the directory has no log.
  // kDataLoss also for a log that the catalog knows to have been replaced.
  //
  // The handle stays valid for ever; after the removal it behaves as a stopped replica.
  absl::StatusOr<std::shared_ptr<raft::Replica>> AddGroup(
      const raft::ReplicaConfig& config, const raft::DiskOptions& disk, const GroupParts& parts,
      std::function<void(const absl::Status&)> on_failure);

  // As AddGroup, with `config.voters` and `disk.directory` taken from the catalog. It never starts
  // an empty replica: kNotFound if the group was never added, kFailedPrecondition if it was
  // destroyed, and kDataLoss if its log is gone.
  absl::StatusOr<std::shared_ptr<raft::Replica>> ReopenGroup(
      const raft::ReplicaConfig& config, const raft::DiskOptions& disk, const GroupParts& parts,
      std::function<void(const absl::Status&)> on_failure);

  // The groups of the catalog, or without one the open groups, by ID.
  std::vector<GroupInfo> ListGroups() const;

  // Null if the group does not run here.
  std::shared_ptr<raft::Replica> FindGroup(raft::ClusterId group) const;

  // Stops the replica, also one that has failed. Its files and its membership stay, so it can be
  // added again. With kNotFound too, nothing uses its parts any more. kFailedPrecondition from a
  // callback of any group, because it waits for callbacks.
  absl::Status RemoveGroup(raft::ClusterId group);

  // As RemoveGroup, also for a closed group. It then writes a tombstone, and deletes the replica's
  // log and snapshots. Remove this process from the group's members first, unless all of them
  // destroy it. After that, AddGroup accepts the ID only without voters, so the group can move back
  // here but is never founded again. May be repeated. kNotFound if the group was never added.
  absl::Status DestroyGroup(raft::ClusterId group);

  // Hands over the leadership of all groups at once, for at most an election timeout or 5 s. Then
  // removes all groups, and ends all threads. It waits for about one entry per apply thread, as
  // raft::Replica::Stop describes. Not from a callback.
  void Stop();

 private:
  struct Parts;
  explicit MultiRaft(std::unique_ptr<Parts> parts);

  const std::unique_ptr<Parts> parts_;
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_TRANSPORT_MULTI_RAFT_H_
