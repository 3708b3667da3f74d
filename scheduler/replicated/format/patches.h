// The bodies of patch requests; rpc/proto/placement.proto defines their fields. Patches are not
// validated, their results are. The log holds the resulting object.
#ifndef BLIXARD_SCHEDULER_REPLICATED_FORMAT_PATCHES_H_
#define BLIXARD_SCHEDULER_REPLICATED_FORMAT_PATCHES_H_

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "scheduler/model/labels.h"
#include "scheduler/model/node_spec.h"
#include "scheduler/model/vm_spec.h"
#include "scheduler/state/groups.h"
#include "scheduler/state/tenants.h"

namespace blixard::scheduler {

template <class Item, class Key = std::string>
struct ListPatch {
  std::vector<Item> set{};
  std::vector<Key> remove{};
  bool remove_all = false;
};

using ResourcesPatch = std::array<std::optional<uint32_t>, 3>;  // vCPU, memory, disk

struct NodePatch {
  uint64_t if_version = 0;  // see object_version.h; 0: unconditional
  ResourcesPatch capacity{};
  ResourcesPatch reserved{};
  ResourcesPatch overcommit{};
  std::optional<bool> disk_unknown{};
  std::optional<bool> cordoned{};
  ListPatch<Label> labels{};
  ListPatch<Taint> taints{};
  ListPatch<NamedAmount> others{};
  std::vector<CellSpec> cells{};
  std::optional<uint32_t> even_cells{};
  ListPatch<DeviceSpec> devices{};
  uint16_t fail_devices = 0;  // bit masks
  uint16_t repair_devices = 0;
  ListPatch<std::string> tenants{};
  std::optional<NodeSpec> replace_traits{};  // without name and capacity
  // From feature level 5 on. These and `others` replace a resource of either kind.
  std::vector<CellResource> cell_resources{};
  std::optional<std::vector<uint32_t>> device_cells{};
  std::optional<std::string> manifest{};  // from level 6 on

  bool has_level5() const { return !cell_resources.empty() || device_cells; }
};

struct VmPatch {
  uint64_t if_version = 0;
  ResourcesPatch resources{};
  ListPatch<Label> labels{};
  ListPatch<std::string> groups{};
  ListPatch<NamedAmount> others{};
  std::optional<uint32_t> cells{};
  std::optional<DeviceWish> devices{};
  ListPatch<LabelExpression> required{};
  ListPatch<Preference> preferred{};
  ListPatch<Toleration> tolerations{};
  std::optional<std::vector<std::vector<LabelExpression>>> alternatives{};
  std::optional<std::string> policy{};
  std::optional<uint32_t> lifetime_s{};
  // From feature level 5 on.
  ListPatch<NamedAmount> pools{};
  std::optional<std::string> storage_pool{};
  std::optional<bool> local_disks{};
  std::optional<DeviceLocality> device_locality{};
  std::optional<uint32_t> huge_page_mib{};
  std::optional<std::string> manifest{};  // from level 6 on

  bool has_level5() const {
    return !pools.set.empty() || !pools.remove.empty() || storage_pool || local_disks ||
           device_locality || huge_page_mib;
  }
};

struct TenantPatch {
  uint64_t if_version = 0;
  std::array<std::optional<uint64_t>, kTenantAmounts.size()> amounts{};  // kNoLimit removes one
  ListPatch<NamedTotal> others{};
};

struct GroupPatch {
  uint64_t if_version = 0;
  std::string owner{};  // a tenant's name; empty: the group is shared
  ListPatch<GroupRule, GroupRule> rules{};
};

// Appends one of the above to `out`. kInvalidArgument if a list or string is longer than 255.
template <class Patch>
absl::Status EncodePatch(const Patch& patch, std::string& out);
template <class Patch>
std::optional<Patch> DecodePatch(absl::string_view bytes);

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_REPLICATED_FORMAT_PATCHES_H_
