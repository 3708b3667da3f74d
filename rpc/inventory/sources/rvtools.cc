// The vHost and vInfo sheets of RVTools. Exports have either display names ("# Cores") or database
// names ("vHostNumCpuCores") as headers. Older versions write MB for MiB and prefix sheets with
// "tab".
#include <cstddef>
#include <string>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/string_view.h"
#include "rpc/inventory/sources/item_reader.h"
#include "rpc/inventory/sources/preset.h"
#include "rpc/inventory/sources/states.h"
#include "rpc/parsing/amount.h"

namespace blixard::rpc::inventory {
namespace {

bool ReadHost(const Value& row, Item& item) {
  if (row.FirstOf({"in Maintenance Mode", "vHostinMaintenanceMode"}).empty())
    item.Warn("no value for \"in Maintenance Mode\"; the default is false");
  if (ReadBool(row.FirstOf({"in Quarantine Mode", "vHostinQuarantineMode"}), item)) {
    // DRS avoids a quarantined host unless it needs the capacity.
    v1::Taint& taint = item.taints.emplace_back();
    taint.set_key("quarantine");
    taint.set_only_if_need_be(true);
  }
  if (ParseBool(row.FirstOf({"HT Active", "vHostHTActive"}).text).value_or(false)) {
    item.Warn("counted cores, not hyper-threads; --overcommit-vcpu sets the vCPUs per core");
  }
  return true;
}

std::vector<absl::string_view> SplitList(const Value& list) {
  return absl::StrSplit(list.text, absl::ByAnyChar(",;\n"), absl::SkipWhitespace());
}

// The kinds and names of a VM's DRS rules are parallel lists. Names are unique per cluster.
void ReadRules(const Value& row, Item& item) {
  const Value& kind_list = row.FirstOf({"Cluster rule(s)", "vInfoClusterRule"});
  const Value& name_list = row.FirstOf({"Cluster rule name(s)", "vInfoClusterRuleName"});
  const std::vector<absl::string_view> kinds = SplitList(kind_list);
  const std::vector<absl::string_view> names = kinds.size() == 1 && !name_list.empty()
                                                   ? std::vector<absl::string_view>{name_list.text}
                                                   : SplitList(name_list);
  if (kinds.size() != names.size()) {
    return item.Warn(absl::StrCat("dropped DRS rules whose kinds ", Quoted(kind_list.text),
                                  " do not match their names ", Quoted(name_list.text)));
  }
  for (size_t i = 0; i < kinds.size(); ++i) {
    const absl::string_view name = absl::StripAsciiWhitespace(names[i]);
    const bool is_apart = SameKey(kinds[i], "Anti Affinity");
    if (!is_apart && !SameKey(kinds[i], "Affinity")) {
      item.Warn(absl::StrCat("dropped DRS rule ", Quoted(name), " of kind ", Quoted(kinds[i])));
      continue;
    }
    const std::string& cluster = row.FirstOf({"Cluster", "vInfoCluster"}).text;
    item.rules.push_back({.name = absl::StrCat(cluster, cluster.empty() ? "" : ".", name),
                          .kind = is_apart ? v1::GroupRule::APART : v1::GroupRule::TOGETHER,
                          .scope = row.FirstOf({"Datacenter", "vInfoDataCenter"}).text});
  }
}

bool ReadRvToolsVm(const Value& row, Item& item) {
  if (ReadBool(row.FirstOf({"SRM Placeholder", "vInfoSRMPlaceHolder"}), item))
    item.state = ItemState::kTemplate;
  if (row.FirstOf(
             {"Total disk capacity MiB", "Total disk capacity MB", "vInfoTotalDiskCapacityMiB"})
          .empty() &&
      !row.FirstOf({"Provisioned MiB", "Provisioned MB", "vInfoProvisioned"}).empty()) {
    item.Warn(
        "no total disk capacity; the default is the provisioned size, which includes swap and "
        "snapshots");
  }
  // Storage, networks and the CPU model end at a vSphere cluster.
  item.boundaries = {"datacenter", "cluster"};
  ReadRules(row, item);
  return true;
}

Columns HostColumns() {
  return {
      .name = {.names = {"Host", "vHostName"}},
      .vcpu = {.names = {"# Cores", "vHostNumCpuCores"}},
      .memory = {.names = {"# Memory", "vHostMemorySize"}, .unit = traces::kMib},
      .state = {.names = {"Connection state"}},
      .maintenance = {.names = {"in Maintenance Mode", "vHostinMaintenanceMode"}},
      .labels = {{"datacenter", {.names = {"Datacenter", "vHostDatacenter"}}},
                 {"cluster", {.names = {"Cluster", "vHostCluster"}}},
                 {"fault-domain",
                  {.names = {"vSAN Fault Domain Name", "vHostvSANFaultDomainName"}}},
                 {"cpu-model", {.names = {"CPU Model", "vHostCpuModel"}}}},
  };
}

Columns VmColumns() {
  return {
      .name = {.names = {"VM", "vInfoVMName"}},
      .id = {.names = {"VM UUID", "vInfoUUID", "UUID", "VM ID", "vInfoObjectID"}},
      .node = {.names = {"Host", "vInfoHost"}},
      .vcpu = {.names = {"CPUs", "vInfoCPUs"}},
      .memory = {.names = {"Memory", "vInfoMemory"}, .unit = traces::kMib},
      .disk = {.names = {"Total disk capacity", "vInfoTotalDiskCapacity", "Provisioned",
                         "vInfoProvisioned"},
               .unit = traces::kMib},
      .state = {.names = {"Powerstate", "vInfoPowerstate"}},
      .is_template = {.names = {"Template", "vInfoTemplate"}},
      .labels = {{"datacenter", {.names = {"Datacenter", "vInfoDataCenter"}}},
                 {"cluster", {.names = {"Cluster", "vInfoCluster"}}},
                 {"folder", {.names = {"Folder", "vInfoFolder"}}},
                 {"resource-pool", {.names = {"Resource pool", "vInfoResourcepool"}}}},
  };
}

}  // namespace

Preset RvtoolsPreset(ItemKind kind) {
  const bool is_node = kind == ItemKind::kNode;
  const std::string sheet = is_node ? "vHost" : "vInfo";
  return {.kind = kind,
          .sheets = {sheet, "tab" + sheet},
          .columns = is_node ? HostColumns() : VmColumns(),
          .advice = absl::StrCat("use the workbook or its ", sheet, " sheet"),
          .read = is_node ? ReadHost : ReadRvToolsVm};
}

}  // namespace blixard::rpc::inventory
