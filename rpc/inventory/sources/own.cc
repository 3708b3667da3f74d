// Hand-made lists, whose columns are named after the fields.
#include <utility>

#include "rpc/inventory/sources/preset.h"
#include "rpc/parsing/amount.h"

namespace blixard::rpc::inventory {

Preset OwnPreset(ItemKind kind) {
  Columns columns = {
      .name = {.names = {"name"}},
      .vcpu = {.names = {"vcpu", "vcpus"}},
      .memory = {.names = {"memory"}, .unit = traces::kGib, .is_assumed = true},
      .disk = {.names = {"disk"}, .unit = traces::kGib, .is_assumed = true},
      .gpus = {.names = {"gpus"}},
      .gpu_model = {.names = {"gpu-model"}},
      .state = {.names = {"powerstate", "state", "status"}, .is_assumed = true},
      .label_list = {.names = {"labels"}},
  };
  if (kind == ItemKind::kNode) {
    columns.maintenance.names = {"maintenance"};
    columns.state.names.emplace_back("ConnectionState");
    for (const char* const key : {"datacenter", "zone", "rack"}) columns.labels[key].names = {key};
  } else {
    columns.node.names = {"node"};
    columns.scope.names = {"namespace"};
    columns.is_template.names = {"template"};
  }
  return {.kind = kind, .columns = std::move(columns), .advice = "choose the file's --format"};
}

}  // namespace blixard::rpc::inventory
