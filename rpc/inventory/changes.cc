#include "rpc/inventory/changes.h"

#include <fmt/format.h>

#include <utility>

#include "absl/container/flat_hash_map.h"
#include "absl/strings/string_view.h"

namespace blixard::rpc {
namespace {

std::string Describe(const v1::Resources& size) {
  return fmt::format("{} vCPU, {} GiB memory, {} GiB disk", size.vcpu_milli() / 1000.0,
                     size.memory_mib() / 1024.0, size.disk_gib());
}

bool AreEqual(const v1::Resources& a, const v1::Resources& b) {
  return a.vcpu_milli() == b.vcpu_milli() && a.memory_mib() == b.memory_mib() &&
         a.disk_gib() == b.disk_gib();
}

// As the row wants it, where something has `size` now.
v1::Resources WantedSize(const InventoryRow& row, const v1::Resources& size) {
  v1::Resources wanted = row.size;
  if (!row.has_disk) wanted.set_disk_gib(size.disk_gib());
  return wanted;
}

template <class Request>
Change<Request> Make(const char* verb, const InventoryRow& row, const v1::Resources& size,
                     const std::string& before = "") {
  Change<Request> change;
  change.request.set_name(row.name);
  change.text = fmt::format("{} {}: {}{}{}", verb, row.name, before, before.empty() ? "" : " -> ",
                            Describe(size));
  return change;
}

}  // namespace

NodeChanges FindChanges(absl::Span<const InventoryRow> rows, const v1::ListNodesResponse& known) {
  absl::flat_hash_map<absl::string_view, const v1::Node*> by_name;
  for (const v1::Node& node : known.nodes()) by_name.emplace(node.name(), &node);
  NodeChanges changes;
  for (const InventoryRow& row : rows) {
    const auto found = by_name.find(row.name);
    if (found == by_name.end()) {
      changes.create.push_back(Make<v1::RegisterNodeRequest>("register", row, row.size));
      *changes.create.back().request.mutable_capacity() = row.size;
      continue;
    }
    const v1::Resources& now = found->second->capacity();
    const v1::Resources wanted = WantedSize(row, now);
    if (AreEqual(now, wanted)) {
      ++changes.unchanged;
      continue;
    }
    changes.update.push_back(Make<v1::UpdateNodeRequest>("update", row, wanted, Describe(now)));
    *changes.update.back().request.mutable_capacity() = wanted;
  }
  return changes;
}

VmChanges FindChanges(absl::Span<const InventoryRow> rows, const v1::ListVmsResponse& known,
                      const std::string& tenant) {
  absl::flat_hash_map<absl::string_view, const v1::Vm*> by_name;
  for (const v1::Vm& vm : known.vms()) by_name.emplace(vm.name(), &vm);
  VmChanges changes;
  for (const InventoryRow& row : rows) {
    const auto found = by_name.find(row.name);
    if (found == by_name.end()) {
      changes.create.push_back(Make<v1::CreateVmRequest>("adopt", row, row.size));
      changes.create.back().text += " on " + row.node;
      v1::CreateVmRequest& request = changes.create.back().request;
      *request.mutable_resources() = row.size;
      request.set_tenant(tenant);
      request.set_node(row.node);
      request.set_runs(true);
      continue;
    }
    const v1::Vm& vm = *found->second;
    if (vm.node_name() != row.node) {
      changes.troubles.push_back(
          fmt::format("{}: VM \"{}\" runs on {} but is recorded on {}; delete it with blixardctl "
                      "vm delete and import it again",
                      row.where, row.name, row.node, vm.node_name()));
      continue;
    }
    const v1::Resources wanted = WantedSize(row, vm.resources());
    if (AreEqual(vm.resources(), wanted)) {
      ++changes.unchanged;
      continue;
    }
    changes.update.push_back(
        Make<v1::UpdateVmRequest>("update", row, wanted, Describe(vm.resources())));
    *changes.update.back().request.mutable_resources() = wanted;
    changes.update.back().request.set_tenant(tenant);
  }
  return changes;
}

}  // namespace blixard::rpc
