// The versions that preconditions compare. A version is a hash of the object's spec, so it needs no
// stored counter and is the same on every replica. It is not 0, and has 53 bits to survive JSON.
#ifndef BLIXARD_SCHEDULER_REPLICATED_FORMAT_OBJECT_VERSION_H_
#define BLIXARD_SCHEDULER_REPLICATED_FORMAT_OBJECT_VERSION_H_

#include <cstdint>
#include <initializer_list>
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
uint64_t PoolVersion(const PoolSpec& pool);

// A pending VM may have no ID yet, so its operation identifies it.
inline uint64_t PendingVmVersion(uint64_t operation, const Resources& resources,
                                 absl::string_view needs, absl::string_view labels) {
  return VmVersion(VmId{~operation}, resources, needs, labels);
}

uint64_t FieldsVersion(absl::string_view text, std::initializer_list<int64_t> numbers = {});

// Of a stored::Policy or stored::Settings.
uint64_t RecordVersion(const auto& record) { return FieldsVersion(record.SerializeAsString()); }

// These two take the stored message or that of the API. An unset option equals its default.
uint64_t VmOptionsVersion(const auto& options) {
  return FieldsVersion(options.template_name(),
                       {options.priority(), options.preemptible(), options.pinned(),
                        options.restart_without_fence(), options.eviction(), options.protected_()});
}
uint64_t GuestOptionsVersion(const auto& options) {
  return FieldsVersion("", {options.restart_policy(), options.keep_disks()});
}

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_REPLICATED_FORMAT_OBJECT_VERSION_H_
