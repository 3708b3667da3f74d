// The versions that preconditions compare. A version is a hash of the object's spec, so it needs no
// stored counter and is the same on every replica. It is not 0, and has 53 bits to survive JSON.
#ifndef BLIXARD_SCHEDULER_REPLICATED_FORMAT_OBJECT_VERSION_H_
#define BLIXARD_SCHEDULER_REPLICATED_FORMAT_OBJECT_VERSION_H_

#include <cstdint>
#include <vector>

#include "absl/strings/string_view.h"
#include "scheduler/model/resources.h"
#include "scheduler/model/types.h"
#include "scheduler/state/groups.h"
#include "scheduler/state/tenants.h"

namespace blixard::scheduler {

// The strings are encodings of spec_codec.h. `id` is the one that clients see.
uint64_t NodeVersion(NodeId id, const Resources& capacity, absl::string_view traits);
uint64_t VmVersion(VmId id, const Resources& resources, absl::string_view needs,
                   absl::string_view labels);
uint64_t TenantVersion(const TenantQuota& quota);
uint64_t GroupVersion(const std::vector<GroupRule>& rules);

inline bool IsStale(uint64_t if_version, uint64_t version) {
  return if_version != 0 && if_version != version;
}

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_REPLICATED_FORMAT_OBJECT_VERSION_H_
