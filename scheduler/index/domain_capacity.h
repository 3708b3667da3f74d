// The free vCPUs of each domain of a label, such as each rack.
#ifndef BLIXARD_SCHEDULER_INDEX_DOMAIN_CAPACITY_H_
#define BLIXARD_SCHEDULER_INDEX_DOMAIN_CAPACITY_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "absl/strings/string_view.h"
#include "scheduler/state/fleet.h"
#include "scheduler/state/node_partition.h"

namespace blixard::scheduler {

// Not thread-safe.
class DomainCapacity {
 public:
  // Catches up with the fleet; `label` must always be the same. Returns the number of rows read.
  size_t Sync(const Fleet& fleet, absl::string_view label);

  // The first row of the domain with the most free vCPUs on uncordoned nodes. The lower row wins a
  // tie. Returns nullopt if no domain has any.
  std::optional<size_t> FindRoomiest() const;

  size_t ComputeBytes() const {
    return partition_.ComputeBytes() + shares_.capacity() * sizeof(Share) +
           free_.capacity() * sizeof(int64_t);
  }

 private:
  struct Share {
    uint32_t domain = NodePartition::kNoDomain;
    int32_t free = 0;
  };

  NodePartition partition_;
  std::vector<Share> shares_;  // by row: what it has added to free_
  std::vector<int64_t> free_;  // by domain
  uint64_t changes_seen_ = 0;
  uint64_t spec_changes_seen_ = 0;
};

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_INDEX_DOMAIN_CAPACITY_H_
