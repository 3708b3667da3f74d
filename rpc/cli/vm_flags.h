// What the commands of VMs have in common.
#ifndef BLIXARD_RPC_CLI_VM_FLAGS_H_
#define BLIXARD_RPC_CLI_VM_FLAGS_H_

#include <CLI/CLI.hpp>
#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "rpc/cli/confirmation.h"
#include "rpc/cli/read_flags.h"
#include "rpc/cli/resource_flags.h"
#include "rpc/cli/spec_flags.h"
#include "rpc/cli/targets.h"
#include "rpc/cli/vm/submit_flags.h"
#include "rpc/wording/label_words.h"

namespace blixard::rpc {

struct VmFlags {
  std::string name;
  std::vector<std::string> names;
  std::string tenant;
  ResourceFlags resources;
  NeedFlags needs;
  std::vector<std::string> labels;
  std::string node;
  ReadFlags reads;
  Confirmation confirmation;
  // Of single commands.
  SubmitFlags submit;
  std::vector<uint32_t> on_cells;
  std::vector<uint32_t> on_gpus;
  uint32_t at_least = 0;
  bool all = false;
  bool dry_run = false;
  bool each_node = false;
  uint32_t best = 3;
  uint32_t at_most = 1000;
  std::string like_node;

  Targets AsTargets(Targets::Use use = Targets::Use::kWrite) {
    return {.kind = ObjectKind::kVm,
            .name = &name,
            .tenant = &tenant,
            .confirmation = &confirmation,
            .use = use};
  }

  void AddTenant(CLI::App& command) {
    command.add_option("--tenant", tenant,
                       "Tenant that owns the VM; VM names are unique per tenant. Default: the "
                       "context's tenant, or \"default\"");
  }
  // What a VM that is to be placed may say.
  void AddSpec(CLI::App& command, ResourceFlags::Asked asked = ResourceFlags::Asked::kAlways) {
    AddTenant(command);
    resources.AddTo(command, asked);
    needs.AddTo(command);
    command.add_option("--label", labels, "VM label, KEY=VALUE, e.g. app=web. Repeatable")
        ->allow_extra_args(false);
  }

  // For v1::CreateVmRequest and v1::NewVm. A VM that says nothing more than its size is asked for
  // in the way that every version knows.
  template <class Message>
  absl::Status FillIn(Message& vm) const {
    absl::Status status = resources.FillIn(vm.mutable_resources());
    if (status.ok()) status = needs.FillIn(vm.mutable_needs());
    if (vm.needs().ByteSizeLong() == 0) vm.clear_needs();
    if (status.ok()) status = OfFlag("--label", AddLabels(labels, vm.mutable_labels()));
    DropOwnerLabel(*vm.mutable_labels());
    vm.set_node(node);
    return status;
  }
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_CLI_VM_FLAGS_H_
