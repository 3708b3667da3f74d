// Rebuilds a state from the contents of a snapshot of any format. ClusterState CHECKs what it is
// given, so everything is validated here first.
#ifndef BLIXARD_SCHEDULER_REPLICATED_STORE_STATE_BUILDER_H_
#define BLIXARD_SCHEDULER_REPLICATED_STORE_STATE_BUILDER_H_

#include <cstdint>
#include <memory>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "scheduler/replicated/store/state_image.h"

namespace blixard::scheduler {

// kDataLoss for an invalid field.
absl::Status BadSnapshotField(absl::string_view field, absl::string_view want, uint64_t got);

// Call the methods in the order of their declaration, and stop at the first error.
class StateBuilder {
 public:
  struct Header {
    uint32_t level = 0;
    StateOptions options{};
    raft::LogIndex applied{};
    ClusterCounters counters{};
  };

  explicit StateBuilder(const StateOptions& options)
      : options_(options), checkpoints_(options.checkpoint_interval) {}

  absl::Status Begin(const Header& header);
  absl::Status AddDefinition(DefinitionKey key, absl::string_view value);
  absl::Status AddNode(NodeSpec node, const Fleet::Place& place, absl::string_view traits);
  absl::Status AddVm(uint32_t slot, const VmKey& key, const NewVm& texts,
                     const VmPlacement& placement);
  ClusterState& cluster() { return *cluster_; }  // for the deduplication table
  absl::Status AddCheckpoint(const Checkpoint& checkpoint);
  absl::Status CheckDigest(const StateDigest& digest) const;
  RestoredState Finish() {
    return {
        .cluster = std::move(cluster_), .checkpoints = checkpoints_, .applied = header_.applied};
  }

 private:
  absl::Status CheckVm(uint32_t slot, const VmKey& key, const VmPlacement& placement) const;

  const StateOptions options_;
  Header header_;
  std::unique_ptr<ClusterState> cluster_;
  CheckpointRing checkpoints_;
  DefinitionKey last_definition_;
  NodeId last_node_ = kNoNode;
  uint32_t next_slot_ = 0;
};

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_REPLICATED_STORE_STATE_BUILDER_H_
