// Converts the requests on kept disks, and lists disks.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <set>

#include "absl/status/status.h"
#include "rpc/operations/lifecycle_writes.h"
#include "rpc/status/valid_text.h"
#include "scheduler/replicated/lifecycle/editor/views.h"

namespace blixard::rpc {
namespace {

constexpr size_t kDisksPerPage = 1000;

v1::Disks DescribeDisks(uint64_t vm, const scheduler::stored::Disks& disks) {
  v1::Disks message;
  message.set_vm_id(vm);
  message.set_tenant(disks.tenant());
  message.set_vm(disks.name());
  message.set_template_name(disks.template_name());
  message.set_state(static_cast<v1::Disks::State>(disks.state()));
  message.set_requested_gib(disks.requested_gib());
  if (disks.report().has_size_gib()) message.set_reported_gib(disks.report().size_gib());
  message.set_pool(disks.pool());
  message.set_node(disks.has_host() ? disks.host().node_name() : disks.node_name());
  message.set_local(disks.local());
  message.set_location(ValidText(disks.report().location()));
  message.set_operation(disks.operation());
  return message;
}

// The VM IDs of one page, and at least one more unless it is the last.
std::set<uint64_t> ListDiskCandidates(const scheduler::LifecycleTable& table, uint64_t first) {
  std::set<uint64_t> ids;
  for (const auto kind : {scheduler::RecordKind::kVm, scheduler::RecordKind::kDisks}) {
    size_t count = 0;
    table.records().Scan(kind, first, [&](const scheduler::stored::Record& record) {
      ids.insert(record.id());
      return ++count <= kDisksPerPage;
    });
  }
  return ids;
}

}  // namespace

absl::Status Translate(const v1::ReleaseDisksRequest& message, LifecycleWrite& write) {
  write.tenant = message.tenant();
  write.command.set_release_disks(message.vm_id());
  return absl::OkStatus();
}

absl::Status Translate(const v1::ForgetDisksRequest& message, LifecycleWrite& write) {
  write.tenant = message.tenant();
  write.command.set_forget_disks(message.vm_id());
  return absl::OkStatus();
}

absl::Status ReadState(const scheduler::ClusterState& state, const v1::ListDisksRequest& request,
                       v1::ListDisksResponse& response) {
  const std::set<uint64_t> ids = request.vm_id() != 0
                                     ? std::set{request.vm_id()}
                                     : ListDiskCandidates(state.lifecycle(), request.page_token());
  size_t count = 0;
  for (const uint64_t vm : ids) {
    if (++count > kDisksPerPage) {
      response.set_next_page_token(vm);
      break;
    }
    const auto disks = scheduler::lifecycle::FindDisks(state, vm);
    if (!disks) continue;
    if (request.has_tenant() && disks->tenant() != scheduler::TenantKey(request.tenant())) continue;
    if (request.states().empty() || std::ranges::contains(request.states(), int{disks->state()}))
      *response.add_disks() = DescribeDisks(vm, *disks);
  }
  return absl::OkStatus();
}

}  // namespace blixard::rpc
