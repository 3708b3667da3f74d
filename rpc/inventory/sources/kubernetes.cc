#include "rpc/inventory/sources/kubernetes.h"

#include <algorithm>
#include <cstdint>
#include <initializer_list>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "rpc/inventory/sources/item_reader.h"
#include "rpc/inventory/sources/preset.h"
#include "rpc/inventory/sources/quantity.h"

namespace blixard::rpc::inventory {
namespace {

bool ContainsAny(absl::string_view text, std::initializer_list<absl::string_view> parts) {
  return std::any_of(parts.begin(), parts.end(),
                     [&](absl::string_view part) { return absl::StrContains(text, part); });
}

void ReadTaint(const Value& source, Item& item) {
  const std::string& key = source["key"].text;
  const std::string& effect = source["effect"].text;
  // These mirror the node's state. As taints they would outlast `node uncordon`.
  if (key == "node.kubernetes.io/unschedulable" || key == "node.kubernetes.io/not-ready" ||
      key == "node.kubernetes.io/unreachable") {
    return Cordon("taint " + key, item);
  }
  v1::Taint& taint = item.taints.emplace_back();
  taint.set_key(key);
  taint.set_value(source["value"].text);
  taint.set_only_if_need_be(SameKey(effect, "PreferNoSchedule"));
  if (!taint.only_if_need_be() && !SameKey(effect, "NoSchedule")) {
    item.Warn(absl::StrCat("read taint effect ", Quoted(effect), " as NoSchedule"));
  }
}

void ReadResource(const Value& resource, const std::string& gpu_product, Item& item) {
  const std::string& name = resource.key;
  if (name == "cpu" || name == "memory" || name == "ephemeral-storage" || resource.text == "0")
    return;
  const std::optional<uint32_t> amount =
      ToUnits(ParseKubernetesQuantity(resource.text), 1, ItemKind::kNode);
  // Pod limits, huge pages and KubeVirt's own devices are not requested by imported VMs.
  if (amount.value_or(0) == 0 || !absl::StrContains(name, '/') ||
      absl::StrContains(name, "kubevirt.io/")) {
    return item.Warn(absl::StrCat("dropped resource ", Quoted(name)));
  }
  std::optional<std::string> model = GpuModelOf(name);
  if (!model) {
    item.extended_resources[name] = *amount;
    return;
  }
  item.gpus[model->empty() ? gpu_product : *model] += *amount;
}

// Gives the topology labels their short names too, unless the node already uses those.
void ReadTopology(const Value& labels, Item& item) {
  for (const std::string key : {"region", "zone"}) {
    const std::string value = labels
                                  .FirstOf({key, "topology.kubernetes.io/" + key,
                                            "failure-domain.beta.kubernetes.io/" + key})
                                  .text;
    if (!value.empty()) item.labels.emplace(item.labels.begin(), key, value);
  }
}

bool ReadKubernetesNode(const Value& node, Item& item) {
  if (const Value& kind = node["kind"]; !kind.empty() && !SameKey(kind.text, "Node")) return false;
  const Value& labels = node["metadata.labels"];
  ReadObjectMetadata(node, item);
  ReadTopology(labels, item);
  if (ReadBool(node["spec.unschedulable"], item)) Cordon("unschedulable", item);
  if (labels["kubevirt.io/schedulable"].text == "false")
    Cordon("kubevirt.io/schedulable=false", item);
  for (const Value& condition : node["status.conditions"].children) {
    if (condition["type"].text == "Ready" && !SameKey(condition["status"].text, "True"))
      Cordon("not ready", item);
  }
  for (const Value& taint : node["spec.taints"].children) ReadTaint(taint, item);
  if (node["status.allocatable.cpu"].empty() || node["status.allocatable.memory"].empty()) {
    item.Warn("no allocatable amounts; used the capacity");
  }
  const Value& resources = node.FirstOf({"status.allocatable", "status.capacity"});
  const std::string gpu_product =
      labels
          .FirstOf({"nvidia.com/gpu.product", "amd.com/gpu.product-name", "gpu.intel.com/product",
                    "cloud.google.com/gke-accelerator"})
          .text;
  for (const Value& resource : resources.children) ReadResource(resource, gpu_product, item);
  return true;
}

Column Allocatable(const std::string& resource, double unit) {
  return {.names = {"status.allocatable." + resource, "status.capacity." + resource}, .unit = unit};
}

}  // namespace

std::optional<std::string> GpuModelOf(absl::string_view resource) {
  const std::string lower = absl::AsciiStrToLower(resource);
  // The same vendors advertise network cards, and sharing plugins advertise parts of GPUs.
  if (!ContainsAny(lower, {"nvidia.com/", "amd.com/", "gpu"}) ||
      ContainsAny(lower, {"mem", "core", "milli", "tiles", "monitoring", "rdma", "roce", "sriov",
                          "mlnx", "hostdev", "nvswitch", "audio"})) {
    return std::nullopt;
  }
  const absl::string_view model = resource.substr(resource.rfind('/') + 1);
  return model == "gpu" || model == "gpu.shared" || model == "i915" ? "" : std::string(model);
}

void ReadObjectMetadata(const Value& object, Item& item) {
  object.Find("apiVersion");  // Not worth reporting as ignored.
  for (const Value& label : object["metadata.labels"].children)
    item.labels.emplace_back(label.key, label.text);
  std::stable_partition(item.labels.begin(), item.labels.end(), [](const auto& label) {
    return !ContainsAny(label.first, {".node.kubevirt.io/", "feature.node.kubernetes.io/"});
  });
  if (!object["metadata.annotations"].empty()) item.Warn("dropped annotations");
}

Preset KubernetesNodePreset() {
  return {.kind = ItemKind::kNode,
          .columns = {.name = {.names = {"metadata.name"}},
                      .vcpu = Allocatable("cpu", 0),
                      .memory = Allocatable("memory", 1),
                      .disk = Allocatable("ephemeral-storage", 1)},
          .has_kubernetes_quantities = true,
          .advice = "use the output of kubectl get nodes -o json",
          .read = ReadKubernetesNode};
}

}  // namespace blixard::rpc::inventory
