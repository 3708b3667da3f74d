// Also the hidden commands node cpu-features and vm cpu-features.
#include "rpc/cli/node/cpu_features.h"

#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "rpc/cli/ask.h"
#include "rpc/cli/commands.h"
#include "rpc/cli/list_flag.h"
#include "rpc/cli/name_flag.h"
#include "rpc/cli/node/node_show.h"
#include "rpc/cli/operation/operation_runner.h"
#include "rpc/cli/patching.h"
#include "rpc/cli/placement_words.h"
#include "rpc/cli/vm/vm_show.h"
#include "rpc/cli/vm_flags.h"
#include "rpc/proto/output.pb.h"

namespace blixard::rpc {
namespace {

struct CpuFlags {
  VmFlags subject;  // of a node, only the name
  bool is_vm = false;
  std::vector<std::string> features;
  bool clear = false;
  RunFlags run;
};

absl::StatusOr<v1::CpuFeatureList> FindFeatures(const CpuFlags& flags,
                                                const CommandContext& context) {
  v1::CpuFeatureList list;
  if (flags.is_vm) {
    const auto found = FindVm(flags.subject, context);
    if (!found.ok()) return found.status();
    *list.mutable_features() = found->vm().status().cpu_features();
  } else {
    const auto found = FindNode(context, flags.subject.name, v1::CONSISTENCY_LINEARIZABLE);
    if (!found.ok()) return found.status();
    *list.mutable_features() = found->node().status().cpu_features();
  }
  return list;
}

absl::Status ShowOrSetFeatures(const CpuFlags& flags, const CommandContext& context) {
  if (flags.features.empty() && !flags.clear) {
    return PrintResponse(context, FindFeatures(flags, context), [](const v1::CpuFeatureList& list) {
      if (list.features().empty())
        PrintWarning("the CPU features are unknown, so they restrict no migration");
      for (const std::string& feature : list.features()) PrintLine(feature);
    });
  }
  const VmFlags& subject = flags.subject;
  v1::SetCpuFeaturesRequest request;
  flags.is_vm ? request.set_vm(subject.name) : request.set_node(subject.name);
  request.set_tenant(subject.tenant);
  AppendTo(request.mutable_features(), flags.features);
  return RunWrite(context, flags.run, request,
                  absl::StrCat("CPU features of ", flags.is_vm ? "VM " : "node ",
                               flags.is_vm ? VmName(subject.tenant, subject.name) : subject.name,
                               flags.clear ? " cleared" : " set"));
}

void AddCpuFeaturesTo(CLI::App& object, CommandContext& context) {
  const auto flags = std::make_shared<CpuFlags>();
  flags->is_vm = object.get_name() == "vm";
  CLI::App& command = *object.add_subcommand(
      "cpu-features", flags->is_vm ? "Show or set the CPU features that a running VM uses"
                                   : "Show or set the CPU features of a node");

  if (flags->is_vm) flags->subject.AddTenant(command);
  CLI::Option* const set = AddList(command, "--set", flags->features,
                                   "Replace the features, e.g. avx,avx2,aes. Repeatable")
                               ->delimiter(',');
  command.add_flag("--clear", flags->clear, "Make them unknown, which restricts nothing")
      ->excludes(set);
  flags->run.AddDryRun(command);
  AddIdFlag(command, context);
  AddVersionFlag(command, context);
  command.footer(absl::StrCat(
      "A running VM migrates only to a node that has all of its features. Agents report both; set "
      "them only for nodes without an agent.\n\nExample:\n  blixardctl ",
      flags->is_vm ? "vm cpu-features web-1" : "node cpu-features rack1-a"));
  Targets targets = flags->subject.AsTargets(Targets::Use::kOne);
  if (!flags->is_vm) targets.kind = ObjectKind::kNode;
  RunForEach(command, flags, context, ShowOrSetFeatures, targets);
}

}  // namespace

void CpuFeatureFlags::AddTo(CLI::App& set) {
  AddList(set, "--cpu-features", features,
          "Replace the CPU features, e.g. avx,avx2,aes, where no agent reports them. A running VM "
          "migrates only to a node that has all of its features. Repeatable")
      ->delimiter(',');
  set.add_flag("--remove-cpu-features", remove,
               "Make the CPU features unknown, which restricts no migration")
      ->excludes("--cpu-features");
}

void CpuFeatureFlags::AddWrite(v1::SetCpuFeaturesRequest request, ExtraWrites& writes) const {
  if (features.empty() && !remove) return;
  AppendTo(request.mutable_features(), features);
  writes.Add(remove ? "--remove-cpu-features" : "--cpu-features", request);
}

void AddCpuFeatures(CLI::App& app, CommandContext& context) {
  AddCpuFeaturesTo(*app.get_subcommand("node"), context);
  AddCpuFeaturesTo(*app.get_subcommand("vm"), context);
}

}  // namespace blixard::rpc
