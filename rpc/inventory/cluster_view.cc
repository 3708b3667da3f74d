#include "rpc/inventory/cluster_view.h"

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "rpc/client/operations_client.h"
#include "rpc/proto/placement.pb.h"
#include "scheduler/model/group_name.h"

namespace blixard::rpc::inventory {
namespace {

constexpr uint32_t kPageSize = 5000;

std::string PageKey(const v1::Tenant& tenant) { return tenant.name(); }
std::string PageKey(const v1::Group& group) {
  return scheduler::QualifyGroupName({.tenant = group.tenant(), .name = group.name()});
}

template <class List, class Object>
absl::Status ListAll(PlacementClient& client, const auto& objects_of, std::vector<Object>& all) {
  List request;
  request.set_page_size(kPageSize);
  while (true) {
    auto page = client.Ask(request);
    if (!page.ok()) return page.status();
    for (Object& object : *objects_of(*page)) all.push_back(std::move(object));
    if constexpr (requires { request.page_token(); }) {
      if (page->next_page_token() == 0) return absl::OkStatus();
      request.set_page_token(page->next_page_token());
    } else {
      if (!page->more() || all.empty()) return absl::OkStatus();
      request.set_after(PageKey(all.back()));
    }
  }
}

}  // namespace

absl::StatusOr<ClusterView> FetchClusterView(PlacementClient& client, ItemKind kind) {
  if (absl::Status level = OperationsClient(client).AwaitFeatureLevel(); !level.ok()) return level;
  ClusterView view;
  absl::Status status = ListAll<v1::ListNodesRequest>(
      client, [](auto& page) { return page.mutable_nodes(); }, view.nodes);
  if (kind == ItemKind::kVm) {
    if (status.ok())
      status = ListAll<v1::ListVmsRequest>(
          client, [](auto& page) { return page.mutable_vms(); }, view.vms);
    if (status.ok())
      status = ListAll<v1::ListGroupsRequest>(
          client, [](auto& page) { return page.mutable_groups(); }, view.groups);
    if (status.ok())
      status = ListAll<v1::ListTenantsRequest>(
          client, [](auto& page) { return page.mutable_tenants(); }, view.tenants);
  }
  if (!status.ok()) return status;
  return view;
}

}  // namespace blixard::rpc::inventory
