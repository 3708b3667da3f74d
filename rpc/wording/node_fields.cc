// The fields of `node get`.

#include <fmt/format.h>

#include <cstdint>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "rpc/wording/label_words.h"
#include "rpc/wording/object_text.h"
#include "rpc/wording/operation_text.h"
#include "rpc/wording/placement_words.h"

namespace blixard::rpc {
namespace {

std::string DescribeCapacity(const v1::Resources& amounts, const v1::NodeTraits& traits) {
  if (!traits.disk_unknown()) return Describe(amounts);
  return fmt::format("{} vCPU, {} GiB memory, unknown disk", FormatMilli(amounts.vcpu_milli()),
                     FormatGib(amounts.memory_mib()));
}

std::vector<std::string> DescribeCells(const v1::Node& node) {
  std::vector<std::string> lines;
  for (const v1::CellUsage& cell : node.cells()) {
    lines.push_back(fmt::format(
        "{}: {}/{} vCPU, {}/{} GiB memory used", lines.size(),
        FormatMilli(cell.used().vcpu_milli()), FormatMilli(cell.allocatable().vcpu_milli()),
        FormatGib(cell.used().memory_mib()), FormatGib(cell.allocatable().memory_mib())));
  }
  return lines;
}

std::vector<std::string> DescribeGpus(const v1::Node& node) {
  std::vector<std::string> lines;
  for (const v1::GpuUsage& gpu : node.gpus()) {
    lines.push_back(fmt::format("{}: {}{}, {}/1 used{}", lines.size(), gpu.model(),
                                gpu.has_cell() ? absl::StrCat(" on NUMA cell ", gpu.cell()) : "",
                                FormatMilli(gpu.used_milli()), gpu.failed() ? ", failed" : ""));
  }
  return lines;
}

void AddUsageFields(const v1::Node& node, Fields& fields) {
  fields.Add("used", Describe(node.used()));
  fields.Add("NUMA cells", DescribeCells(node));
  fields.Add("GPUs", DescribeGpus(node));
  std::vector<std::string> others;
  for (const v1::ResourceUsage& other : node.others()) {
    others.push_back(
        fmt::format("{}: {}/{} used", other.name(), other.used(), other.allocatable()));
    for (const v1::CellResource& each : node.traits().cell_resources()) {
      if (each.name() != other.name() || each.amounts_size() != other.used_by_cell_size()) continue;
      for (int cell = 0; cell < each.amounts_size(); ++cell)
        absl::StrAppend(&others.back(), cell == 0 ? "; by cell " : ", ", other.used_by_cell(cell),
                        "/", each.amounts(cell));
    }
  }
  fields.Add("resources", others);
}

}  // namespace

std::string DescribeOvercommit(const v1::Overcommit& overcommit) {
  std::vector<std::string> ratios;
  const auto add = [&](const char* resource, uint32_t milli) {
    if (milli != 0 && milli != 1000)
      ratios.push_back(absl::StrCat(resource, " x", FormatMilli(milli)));
  };
  add("vCPU", overcommit.vcpu());
  add("memory", overcommit.memory());
  add("disk", overcommit.disk());
  return absl::StrJoin(ratios, ", ");
}

Fields FieldsOf(const v1::Node& node) {
  Fields fields;
  const v1::NodeTraits& traits = node.traits();
  fields.Add("name", node.name());
  fields.Add("id", absl::StrCat(node.node_id()));
  if (node.version() != 0) fields.Add("version", absl::StrCat(node.version()));
  AddStatusFields(node, fields);
  fields.Add("cordoned", traits.cordoned() ? "yes" : "no");
  fields.Add("reserved for", absl::StrJoin(traits.tenants(), ", "));
  fields.Add("labels", FormatLabels(traits.labels()));
  std::vector<std::string> taints;
  for (const v1::Taint& taint : traits.taints()) taints.push_back(Format(taint));
  fields.Add("taints", taints);
  fields.Add("capacity", DescribeCapacity(node.capacity(), traits));
  if (traits.reserved().ByteSizeLong() > 0)
    fields.Add("host reserved", Describe(traits.reserved()));
  fields.Add("overcommit", DescribeOvercommit(traits.overcommit()));
  if (node.has_allocatable())
    fields.Add("allocatable", DescribeCapacity(node.allocatable(), traits));
  AddUsageFields(node, fields);
  fields.Add("storage pool", node.default_storage_pool());
  fields.Add("VMs", absl::StrCat(node.vms()));
  return fields;
}

}  // namespace blixard::rpc
