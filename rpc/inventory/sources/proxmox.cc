// Proxmox VE's /cluster/resources, /nodes and /nodes/NODE/qemu, from pvesh or the REST API.
#include <string>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/string_view.h"
#include "rpc/inventory/sources/item_reader.h"
#include "rpc/inventory/sources/preset.h"
#include "rpc/inventory/sources/states.h"

namespace blixard::rpc::inventory {
namespace {

bool ReadProxmoxNode(const Value& resource, Item& item) {
  const Value& type = resource["type"];
  if (type.empty() ? !resource["vmid"].empty() : !SameKey(type.text, "node")) return false;
  const std::string& ha_state = resource["hastate"].text;
  if (ParseState(ha_state, ItemKind::kNode) == ItemState::kStopped)
    Cordon("HA state " + Quoted(ha_state), item);
  if (!resource["maxdisk"].empty()) {
    item.Warn(
        "maxdisk is the root file system, not VM storage, so only --column disk=maxdisk reads it");
  }
  return true;
}

bool ReadGuest(const Value& resource, Item& item) {
  const std::string& type = resource["type"].text;
  if (SameKey(type, "lxc")) {
    item.labels.emplace_back("type", "lxc");
    item.Warn("imported containers as VMs, since they use the same capacity");
  } else if (!type.empty() && !SameKey(type, "qemu")) {
    return false;
  }
  for (const absl::string_view tag :
       absl::StrSplit(resource["tags"].text, absl::ByAnyChar(";, "), absl::SkipEmpty())) {
    item.labels.emplace_back(absl::StrCat("tag/", tag), "true");
  }
  return true;
}

}  // namespace

Preset ProxmoxPreset(ItemKind kind) {
  Preset preset = {.kind = kind,
                   .columns = {.name = {.names = {"node"}},
                               .vcpu = {.names = {"maxcpu", "cpus"}},
                               .memory = {.names = {"maxmem"}, .unit = 1},
                               .disk = {.unit = 1},
                               .state = {.names = {"status"}}},
                   .advice = "use the output of pvesh get /cluster/resources --output-format json",
                   .read = ReadProxmoxNode};
  if (kind == ItemKind::kNode) return preset;
  preset.columns.name.names = {"name"};
  preset.columns.id.names = {"vmid", "id"};
  preset.columns.scope.names = {"pool"};
  preset.columns.node.names = {"node"};
  preset.columns.disk.names = {"maxdisk"};
  preset.columns.is_template.names = {"template"};
  preset.read = ReadGuest;
  return preset;
}

}  // namespace blixard::rpc::inventory
