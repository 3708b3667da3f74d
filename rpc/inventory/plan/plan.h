// The requests that bring a cluster in line with an inventory. A dry run and a real run compute the
// same requests. An import never removes anything.
#ifndef BLIXARD_RPC_INVENTORY_PLAN_PLAN_H_
#define BLIXARD_RPC_INVENTORY_PLAN_PLAN_H_

#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "absl/status/status.h"
#include "rpc/inventory/plan/matching.h"
#include "rpc/inventory/sources/item.h"
#include "rpc/inventory/sources/warnings.h"
#include "rpc/proto/operations.pb.h"
#include "rpc/proto/placement.pb.h"

namespace blixard::rpc::inventory {

struct ClusterView {
  std::vector<v1::Node> nodes{};
  // Only for VM imports.
  std::vector<v1::Vm> vms{};
  std::vector<v1::Group> groups{};
  std::vector<v1::Tenant> tenants{};
};

using Request =
    std::variant<v1::RegisterNodeRequest, v1::PatchNodeRequest, v1::CreateVmRequest,
                 v1::PatchVmRequest, v1::CreateGroupRequest, v1::SubmitVmsRequest,
                 v1::MigrateVmRequest, v1::SetVmStateRequest, v1::ConfirmStepRequest,
                 v1::SubmitGuestsRequest, v1::SetVmOptionsRequest, v1::SetGuestOptionsRequest,
                 v1::SetVmTemplateRequest, v1::PatchGroupRequest, v1::SetDisruptionBudgetRequest,
                 v1::SetQuotaRequest, v1::SetTenantLimitsRequest, v1::SetPoolRequest,
                 v1::UpdateSettingsRequest, v1::DeleteVmRequest, v1::RemoveNodeRequest,
                 v1::PlaceVmsRequest>;

// Makes consecutive writes to one object conditional on `read`. Each omits what an earlier one
// changes.
void AddPreconditions(v1::Precondition read, std::vector<Request>& requests);

// Stages run one after the other.
enum class Stage {
  kCreateGroup,
  kResize,  // updates that move or resize a VM, which must run in the plan's order
  kUpdate,
  kGrow,  // updates that may need what others have freed
  kCreate,
  kPlace,  // stopped VMs without a node, which get what capacity is left
  kDelete,
};

// Everything that happens to one object.
struct Change {
  Stage stage = Stage::kUpdate;
  std::string text{};               // e.g. "register a: 8 vCPU, 16 GiB memory, 100 GiB disk"
  std::vector<Request> requests{};  // sent in order, until one fails
  // The positions of the requests that resize a VM, with the results that a dry run reports. A real
  // run sends them regardless, and goes on if the cluster refuses the size.
  std::map<size_t, absl::Status> resizes{};
  std::string source{};  // of a resize: the file, line and name, for its refusal
};

struct Plan {
  std::vector<Change> changes{};
  size_t unchanged = 0;
  size_t skipped = 0;  // VMs that are not running
  std::vector<std::string> failures{};
  Warnings warnings{};
  Warnings cautions{};  // for standard error, before any change

  // Records the item's error and warnings, and its change unless that has no requests.
  void Add(const Item& item, const Match& match, Change change);
};

// E.g. "8 vCPU, 16 GiB memory, 100 GiB disk".
std::string Describe(const v1::Resources& size);
std::string Describe(const v1::Node& node);

// The item's size. A disk size that the item lacks stays as in `current`.
v1::Resources SizeOf(const Item& item, const v1::Resources& current);
// The amounts of `to` that differ in `from`, or nullopt if none do.
std::optional<v1::ResourcesPatch> Difference(const v1::Resources& from, const v1::Resources& to);

}  // namespace blixard::rpc::inventory

#endif  // BLIXARD_RPC_INVENTORY_PLAN_PLAN_H_
