// KubeVirt's VirtualMachineInstance and VirtualMachine objects. Only an instance names its node,
// and only a VirtualMachine exists while the VM is stopped.
#include <algorithm>
#include <cmath>
#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "absl/strings/str_cat.h"
#include "rpc/inventory/sources/item_reader.h"
#include "rpc/inventory/sources/kubernetes.h"
#include "rpc/inventory/sources/preset.h"
#include "rpc/inventory/sources/quantity.h"
#include "rpc/inventory/sources/states.h"

namespace blixard::rpc::inventory {
namespace {

using Expression = v1::LabelExpression;

// The status has the current topology after a hotplug. Without a topology, KubeVirt derives the
// vCPUs from the CPU limit or request, and defaults to one.
void ReadVcpus(const Value& object, const Value& domain, Item& item) {
  const Value& current = object["status.currentCPUTopology"];
  const Value& topology = current.empty() ? domain["cpu"] : current;
  double vcpus = 0;
  for (const char* const level : {"sockets", "cores", "threads"}) {
    const uint32_t count = ReadCount(topology[level], item);
    if (count > 0) vcpus = std::max(vcpus, 1.0) * count;
  }
  if (vcpus == 0) {
    const Value& cpu = domain.FirstOf({"resources.limits.cpu", "resources.requests.cpu"});
    const std::optional<double> amount = ParseKubernetesQuantity(cpu.text);
    if (cpu.empty()) {
      item.Warn("no CPU topology or request; assumed 1 vCPU");
    } else if (!amount) {
      FailValue(cpu, "a vCPU count (e.g. 8 or 500m)", item);
    }
    vcpus = std::max(std::ceil(amount.value_or(1)), 1.0);
  }
  item.vcpu_milli = ToUnits(vcpus, kMilli, ItemKind::kVm).value_or(0);
  if (item.vcpu_milli == 0) item.Fail(absl::StrCat("too many vCPUs: ", vcpus));
}

void ReadDevices(const Value& domain, Item& item) {
  for (const Value* const list : {&domain["devices.gpus"], &domain["devices.hostDevices"]}) {
    for (const Value& device : list->children) {
      const std::string& resource = device["deviceName"].text;
      const std::optional<std::string> model = GpuModelOf(resource);
      if (model || (resource.empty() && list->key == "gpus")) {
        ++item.gpus[model.value_or("")];
      } else {
        ++item.extended_resources[resource];
      }
    }
  }
}

// Volumes are among these, because they are not on the node's ephemeral storage.
void WarnAboutUnsupported(const Value& spec, Item& item) {
  for (const char* const path :
       {"volumes", "affinity.podAffinity", "affinity.podAntiAffinity", "topologySpreadConstraints",
        "priorityClassName", "evictionStrategy", "domain.cpu.dedicatedCpuPlacement",
        "domain.cpu.numa", "domain.memory.hugepages"}) {
    const Value& value = spec[path];
    if (!value.empty() && value.text != "false") item.Warn(absl::StrCat("dropped spec.", path));
  }
}

v1::LabelSelector ReadTerm(const Value& term, Item& item) {
  const std::map<std::string, Expression::Operator> operators = {
      {"In", Expression::IN},         {"NotIn", Expression::NOT_IN},
      {"Exists", Expression::EXISTS}, {"DoesNotExist", Expression::DOES_NOT_EXIST},
      {"Gt", Expression::GREATER},    {"Lt", Expression::LESS}};
  if (!term["matchFields"].empty()) item.Warn("dropped matchFields of the node affinity");
  v1::LabelSelector selector;
  for (const Value& source : term["matchExpressions"].children) {
    const auto op = operators.find(source["operator"].text);
    if (op == operators.end()) {
      item.Warn(
          absl::StrCat("dropped node affinity with operator ", Quoted(source["operator"].text)));
      continue;
    }
    Expression& expression = *selector.add_expressions();
    expression.set_key(source["key"].text);
    expression.set_op(op->second);
    for (const Value& value : source["values"].children) expression.add_values(value.text);
  }
  return selector;
}

void ReadRequiredAffinity(const Value& terms, Item& item) {
  for (const Value& term : terms.children) {
    const v1::LabelSelector selector = ReadTerm(term, item);
    // A term that lost all its expressions matches every node, and so does the whole affinity.
    if (selector.expressions().empty()) return item.needs.clear_alternatives();
    if (terms.children.size() == 1)
      return item.needs.mutable_required()->MergeFrom(selector.expressions());
    *item.needs.add_alternatives() = selector;
  }
}

void ReadPreferredAffinity(const Value& terms, Item& item) {
  for (const Value& term : terms.children) {
    const v1::LabelSelector selector = ReadTerm(term["preference"], item);
    if (selector.expressions_size() > 1)
      item.Warn("split a preferred node affinity into one preference per expression");
    for (const Expression& expression : selector.expressions()) {
      v1::Preference& preference = *item.needs.add_preferred();
      *preference.mutable_expression() = expression;
      preference.set_weight(std::max(ReadCount(term["weight"], item), 1u));
    }
  }
}

void ReadConstraints(const Value& spec, Item& item) {
  for (const Value& label : spec["nodeSelector"].children) {
    Expression& expression = *item.needs.add_required();
    expression.set_key(label.key);
    expression.add_values(label.text);
  }
  const Value& affinity = spec["affinity.nodeAffinity"];
  ReadRequiredAffinity(affinity["requiredDuringSchedulingIgnoredDuringExecution.nodeSelectorTerms"],
                       item);
  ReadPreferredAffinity(affinity["preferredDuringSchedulingIgnoredDuringExecution"], item);
  for (const Value& source : spec["tolerations"].children) {
    v1::Toleration& toleration = *item.needs.add_tolerations();
    toleration.set_key(source["key"].text);
    toleration.set_any_value(source["operator"].text == "Exists");
    toleration.set_value(source["value"].text);
    if (const Value& effect = source["effect"]; !effect.empty()) {
      toleration.set_effect(SameKey(effect.text, "PreferNoSchedule")
                                ? v1::Toleration::PREFER_NO_SCHEDULE
                                : v1::Toleration::NO_SCHEDULE);
    }
  }
}

// The many other values of printableStatus are reasons why the VM has not started.
void ReadDefinitionState(const Value& vm, Item& item) {
  const Value& status = vm["status.printableStatus"];
  item.state = status.empty()
                   ? ItemState::kStopped
                   : ParseState(status.text, ItemKind::kVm).value_or(ItemState::kPending);
  if (ReadBool(vm["status.ready"], item)) item.state = ItemState::kRunning;
  if (item.state == ItemState::kRunning) {
    item.Fail("a VirtualMachine does not name its node; use kubectl get vm,vmi -A -o json");
  } else if (!vm["spec.instancetype"].empty()) {
    item.Fail(absl::StrCat("the size of instance type ", Quoted(vm["spec.instancetype.name"].text),
                           " is unknown; expand the VM with virtctl expand"));
  }
}

bool ReadKubeVirtVm(const Value& object, Item& item) {
  const std::string& kind = object["kind"].text;
  if (!kind.empty() && !SameKey(kind, "VirtualMachineInstance") && !SameKey(kind, "VirtualMachine"))
    return false;
  item.is_definition = !object["spec.template"].empty();
  if (item.is_definition) {
    ReadDefinitionState(object, item);
  } else if (object.FirstOf({"status.phase", "status.nodeName"}).empty() &&
             !object["spec"].empty()) {
    item.state = ItemState::kPending;
  }
  const Value& spec = object[item.is_definition ? "spec.template.spec" : "spec"];
  ReadObjectMetadata(object["spec.template"], item);
  ReadObjectMetadata(object, item);
  ReadVcpus(object, spec["domain"], item);
  ReadDevices(spec["domain"], item);
  ReadConstraints(spec, item);
  WarnAboutUnsupported(spec, item);
  return true;
}

Column MemoryColumn() {
  Column column = {.unit = 1};
  for (const char* const spec : {"spec", "spec.template.spec"}) {
    for (const char* const path :
         {"memory.guest", "resources.requests.memory", "resources.limits.memory"}) {
      column.names.push_back(absl::StrCat(spec, ".domain.", path));
    }
  }
  column.names.emplace_back("status.memory.guestCurrent");
  return column;
}

}  // namespace

Preset KubeVirtPreset() {
  return {.kind = ItemKind::kVm,
          .columns = {.name = {.names = {"metadata.name"}},
                      .scope = {.names = {"metadata.namespace"}},
                      .node = {.names = {"status.nodeName"}},
                      .memory = MemoryColumn(),
                      .state = {.names = {"status.phase"}}},
          .has_kubernetes_quantities = true,
          .advice = "use the output of kubectl get vm,vmi -A -o json",
          .read = ReadKubeVirtVm};
}

}  // namespace blixard::rpc::inventory
