#include "rpc/inventory/cluster_view.h"

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/clock.h"
#include "absl/time/time.h"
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

// A new cluster is at level 0 until its leader has heard from every replica. Waiting for that keeps
// an import right after bootstrap from dropping attributes.
absl::StatusOr<uint32_t> FetchLevel(PlacementClient& client) {
  constexpr int kMaxAttempts = 50;
  for (int attempt = 0; attempt < kMaxAttempts; ++attempt) {
    const auto response = client.Ask(v1::GetFeatureLevelRequest());
    // With TLS, version 0.1.0 denies the methods that it lacks. Later, every role may call this
    // one.
    if (absl::IsUnimplemented(response.status()) || absl::IsPermissionDenied(response.status()))
      return kAttributesLevel;
    if (!response.ok()) return response.status();
    if (response->feature_level() > 0) return response->feature_level();
    absl::SleepFor(absl::Milliseconds(100));
  }
  return 0;
}

}  // namespace

absl::StatusOr<ClusterView> FetchClusterView(PlacementClient& client, ItemKind kind) {
  const absl::StatusOr<uint32_t> level = FetchLevel(client);
  if (!level.ok()) return level.status();
  ClusterView view = {.level = *level};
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
