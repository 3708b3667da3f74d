// What nodes, VMs, groups and quotas are beside names and sizes, as bytes: the same in requests,
// commands, digests and snapshots. What is as it usually is takes no bytes at all, and equal specs
// have equal bytes.
#ifndef BLIXARD_SCHEDULER_REPLICATED_FORMAT_SPEC_CODEC_H_
#define BLIXARD_SCHEDULER_REPLICATED_FORMAT_SPEC_CODEC_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "absl/container/inlined_vector.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "scheduler/model/labels.h"
#include "scheduler/model/node_spec.h"
#include "scheduler/model/vm_config.h"
#include "scheduler/model/vm_spec.h"
#include "scheduler/state/groups.h"
#include "scheduler/state/tenants.h"

namespace blixard::scheduler {

// Everything that decides where a VM may go.
struct VmNeeds {
  VmSpec vm{};
  std::vector<std::string> groups{};  // in the state, a tenant's own group is "tenant:name"
  uint32_t lifetime_s = 0;            // for how long it is expected to run; 0: not known

  friend bool operator==(const VmNeeds&, const VmNeeds&) = default;
};

// kInvalidArgument naming field, expectation and value.
absl::Status ValidateNeeds(const VmNeeds& needs);
absl::Status ValidateNeedsOf(const VmConfig& config);  // its spec, groups and lifetime

// Of one node or VM; the edge refuses more.
inline constexpr size_t kMaxSpecBytes = size_t{16} << 10;
// What a storage pool can add to a VM's needs.
inline constexpr size_t kMaxStoragePoolBytes = kMaxNameBytes + 16;
absl::Status CheckSpecSize(absl::string_view field, size_t bytes);

// Each appends to `out`; the second of a pair gives kInvalidArgument for bytes that the first would
// not have written, and for a spec that is not valid.

// All but name and capacity, which must be there already when they are read.
void EncodeTraits(const NodeSpec& node, std::string& out);
absl::Status DecodeTraits(absl::string_view bytes, NodeSpec& node);

// Nothing for a VM that needs its resources alone.
void EncodeNeeds(const VmNeeds& needs, std::string& out);
void EncodeNeedsOf(const VmConfig& config, std::string& out);
absl::StatusOr<VmNeeds> DecodeNeeds(absl::string_view bytes);
// The needs of a VM in the state, whose bytes are valid or empty.
VmNeeds StoredNeeds(const Resources& resources, absl::string_view bytes);

// Sorted by key.
void EncodeLabels(const std::vector<Label>& labels, std::string& out);
absl::StatusOr<std::vector<Label>> DecodeLabels(absl::string_view bytes);
// Points into `bytes`, which are valid or empty. Does not allocate.
absl::InlinedVector<LabelView, kMaxLabels> ViewLabels(absl::string_view bytes);

void EncodeRules(const std::vector<GroupRule>& rules, std::string& out);
absl::StatusOr<std::vector<GroupRule>> DecodeRules(absl::string_view bytes);

// All but the name, which must be there already when the rest is read. Never empty.
void EncodePool(const PoolSpec& pool, std::string& out);
absl::Status DecodePool(absl::string_view bytes, PoolSpec& pool);
void EncodeQuota(const TenantQuota& quota, std::string& out);
absl::StatusOr<TenantQuota> DecodeQuota(absl::string_view bytes);

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_REPLICATED_FORMAT_SPEC_CODEC_H_
