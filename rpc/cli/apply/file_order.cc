// Decides whether apply may create new VMs in the order of the file. VM IDs, and with them MAC
// addresses, follow the order of creation, and users of small manifests rely on that.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "rpc/cli/apply/batch_sender.h"
#include "rpc/cli/manifest/vm_batches.h"

namespace blixard::rpc {
namespace {

constexpr size_t kMaxVmsInFileOrder = 99;  // each takes two queries
constexpr uint32_t kMaxComparedNodes = 256;

struct OrderedVm {
  std::string tenant{};
  v1::NewVm spec{};  // without its name and labels
  bool may_wait = false;
  std::optional<std::set<uint32_t>> feasible_nodes{};  // unknown to a tenant, and in large clusters
};

bool MayShareNode(const OrderedVm& a, const OrderedVm& b) {
  if (!a.feasible_nodes || !b.feasible_nodes) return true;
  const std::set<uint32_t>& others = *b.feasible_nodes;
  return std::ranges::any_of(*a.feasible_nodes,
                             [&](uint32_t node) { return others.contains(node); });
}

bool ShareGroup(const v1::VmNeeds& a, const v1::VmNeeds& b) {
  return std::ranges::find_first_of(a.groups(), b.groups()) != a.groups().end();
}

// Whether it claims more than vCPUs, memory and disk.
bool HasOtherClaims(const v1::VmNeeds& needs) {
  return needs.gpus().count() > 0 || needs.cells() > 0 || needs.huge_page_mib() > 0 ||
         !needs.others().empty() || !needs.pools().empty();
}

bool MayHaveQuota(const std::string& tenant, PlacementClient& client) {
  v1::GetTenantRequest request;
  request.set_tenant(tenant);
  const auto found = client.Ask(request);
  return !found.ok() || found->tenant().quota().ByteSizeLong() > 0;
}

// The size of `vm` and of all `earlier` VMs that may take its capacity. Nullopt if one of them
// competes for something that a size cannot express.
std::optional<v1::Resources> AddCompetitors(const OrderedVm& vm,
                                            const std::vector<OrderedVm>& earlier,
                                            PlacementClient& client) {
  v1::Resources sum = vm.spec.resources();
  bool shares_quota = false;
  for (const OrderedVm& other : earlier) {
    // A VM that may wait must also leave the quota and the pools to one that may not.
    const bool must_yield = other.may_wait && !vm.may_wait;
    shares_quota = shares_quota || (must_yield && other.tenant == vm.tenant);
    const bool is_interchangeable = !must_yield && other.tenant == vm.tenant &&
                                    other.spec.SerializeAsString() == vm.spec.SerializeAsString();
    if (!is_interchangeable && ShareGroup(other.spec.needs(), vm.spec.needs())) return std::nullopt;
    if (!must_yield && !MayShareNode(other, vm)) continue;
    if (!is_interchangeable && HasOtherClaims(other.spec.needs()) &&
        HasOtherClaims(vm.spec.needs()))
      return std::nullopt;
    const auto add = [](uint64_t a, uint64_t b) {
      return static_cast<uint32_t>(std::min<uint64_t>(a + b, UINT32_MAX));
    };
    const v1::Resources& size = other.spec.resources();
    sum.set_vcpu_milli(add(sum.vcpu_milli(), size.vcpu_milli()));
    sum.set_memory_mib(add(sum.memory_mib(), size.memory_mib()));
    if (sum.disk_gib() > 0) sum.set_disk_gib(add(sum.disk_gib(), size.disk_gib()));
  }
  if (shares_quota && MayHaveQuota(vm.tenant, client)) return std::nullopt;
  return sum;
}

std::optional<std::set<uint32_t>> FeasibleNodesIn(const v1::ExplainVmResponse& response) {
  std::set<uint32_t> nodes;
  for (const v1::NodeVerdict& node : response.nodes()) {
    if (node.reason() == v1::REASON_NONE) nodes.insert(node.node_id());
  }
  if (nodes.size() != response.suitable()) return std::nullopt;
  return nodes;
}

}  // namespace

bool FitsInFileOrder(const manifest::PhasePlan& new_vms, PlacementClient& client) {
  if (new_vms.details.size() > kMaxVmsInFileOrder) return false;
  std::vector<OrderedVm> earlier;
  for (size_t i = 0; i < new_vms.details.size(); ++i) {
    const inventory::Request creation = new_vms.FirstRequest(i);
    OrderedVm vm = {.tenant = new_vms.details[i].tenant(),
                    .spec = manifest::NewVmOf(creation),
                    .may_wait = manifest::MayWait(creation)};
    vm.spec.clear_name();
    vm.spec.clear_labels();
    v1::ExplainVmRequest query = manifest::QueryFor(vm.tenant, vm.spec);
    query.set_page_size(kMaxComparedNodes);
    const auto alone = client.Ask(query);
    if (!alone.ok()) return false;
    vm.feasible_nodes = FeasibleNodesIn(*alone);

    const std::optional<v1::Resources> sum = AddCompetitors(vm, earlier, client);
    if (!sum) return false;
    *query.mutable_vm()->mutable_resources() = *sum;
    query.clear_page_size();
    const auto crowded = client.Ask(query);
    if (!crowded.ok() || crowded->suitable() < alone->suitable()) return false;
    earlier.push_back(std::move(vm));
  }
  return true;
}

}  // namespace blixard::rpc
