// blixardctl vm create, vm adopt and vm place.
#include <fmt/format.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/string_view.h"
#include "rpc/cli/ask.h"
#include "rpc/cli/cluster/problems_command.h"
#include "rpc/cli/group_rules.h"
#include "rpc/cli/list_flag.h"
#include "rpc/cli/node/node_show.h"
#include "rpc/cli/resource_flags.h"
#include "rpc/cli/text_output.h"
#include "rpc/cli/vm/submit_flags.h"
#include "rpc/cli/vm/vm_steps.h"
#include "rpc/proto/placement.pb.h"
#include "rpc/status/valid_text.h"
#include "rpc/wording/label_words.h"
#include "rpc/wording/placement_words.h"

namespace blixard::rpc {
namespace {

absl::Status SendCreate(v1::CreateVmRequest request, const VmFlags& flags,
                        const CommandContext& context) {
  request.set_name(flags.name);
  request.set_tenant(flags.tenant);
  const std::string name = VmName(flags.tenant, flags.name);
  const auto response = context.Ask(request);
  absl::Status status = PrintResponse(context, response, [&](const v1::CreateVmResponse& created) {
    if (!created.has_placement()) return;
    PrintLine(fmt::format("VM {} placed on {} (VM ID {})", name,
                          DescribeLocation(created.placement()), created.placement().vm_id()));
  });
  if (!status.ok() || response->has_placement()) return status;
  const auto& reasons = response->no_fit().reasons();
  const bool lacks_pool =
      std::ranges::contains(reasons, v1::REASON_POOL_CAPACITY, &v1::NodesByReason::reason);
  return absl::NotFoundError(fmt::format(
      "cannot place VM \"{}\": {}; see blixardctl vm explain for details, or {}", name,
      DescribeNoFit(response->no_fit()),
      lacks_pool ? "blixardctl pool list" : "add a node with blixardctl node register"));
}

absl::Status SubmitAdoption(v1::CreateVmRequest request, const VmFlags& flags,
                            const CommandContext& context) {
  v1::PlaceVmsRequest batch;
  batch.set_tenant(flags.tenant);
  v1::NewVm& vm = *batch.add_vms();
  vm.set_name(flags.name);
  vm.set_node(request.node());
  vm.set_runs(true);
  vm.mutable_resources()->Swap(request.mutable_resources());
  vm.mutable_needs()->Swap(request.mutable_needs());
  vm.mutable_labels()->swap(*request.mutable_labels());
  *vm.mutable_cells() = request.cells();
  *vm.mutable_gpus() = request.gpus();
  return SubmitVms(context, flags.submit, batch, false);
}

// Without a size, takes that and the template from the report of the guest's agent.
absl::Status CompleteAdoption(const CommandContext& context, VmFlags& flags) {
  ResourceFlags& size = flags.resources;
  if (size.vcpu && size.memory_gib) return absl::OkStatus();
  const uint64_t id = flags.submit.guest_id;
  if (id == 0 || size.vcpu || size.memory_gib)
    return absl::InvalidArgumentError(size.vcpu ? "--memory-gib is required"
                                                : "--vcpu is required");
  const auto found = FindNode(context, flags.node);
  if (!found.ok()) return found.status();
  const auto& guests = found->node().status().unknown_guests();
  const auto guest = std::ranges::find(guests, id, &v1::UnknownGuest::vm_id);
  if (guest == guests.end() || !guest->has_resources()) {
    return absl::InvalidArgumentError(
        fmt::format("node \"{}\" reports no size of an unknown guest with VM ID {}; check the ID "
                    "with blixardctl node get, or set --vcpu and --memory-gib",
                    flags.node, id));
  }
  size.vcpu = guest->resources().vcpu_milli() / 1000.0;
  size.memory_gib = guest->resources().memory_mib() / 1024.0;
  if (!size.disk_gib) size.disk_gib = guest->resources().disk_gib();
  v1::VmOptions& options = flags.submit.options;
  if (options.template_name().empty()) options.set_template_name(guest->template_name());
  if (!options.template_name().empty()) return absl::OkStatus();
  return absl::InvalidArgumentError(
      fmt::format("the template of the guest with VM ID {} is unknown; set --template", id));
}

// Overrides `size` with VCPU:MEMORY[:DISK], whose parts have the syntax of the size flags.
absl::StatusOr<ResourceFlags> ParseSize(absl::string_view text, ResourceFlags size) {
  const std::vector<std::string> parts = absl::StrSplit(text, ':');
  const absl::Status invalid =
      absl::InvalidArgumentError("want NAME or NAME:VCPU:MEMORY[:DISK], e.g. db-1:8:32G");
  if (parts.size() < 2 || parts.size() > 3 || std::ranges::contains(parts, "")) return invalid;
  std::vector<std::string> arguments = {"--vcpu=" + parts[0], "--memory-gib=" + parts[1]};
  if (parts.size() == 3) arguments.push_back("--disk-gib=" + parts[2]);
  CLI::App parser;
  size.AddTo(parser);
  try {
    parser.parse(arguments);
  } catch (const CLI::ParseError&) {
    return invalid;
  }
  return size;
}

// Adds the VM NAME[:SIZE]. VMs without a size of their own share the batch's template.
absl::Status AddMember(const std::string& word, VmFlags flags, v1::PlaceVmsRequest* batch) {
  const size_t colon = word.find(':');
  v1::NewVm& vm = *batch->add_vms();
  vm.set_name(word.substr(0, colon));
  vm.set_node(flags.node);
  if (colon != std::string::npos) {
    const absl::StatusOr<ResourceFlags> size = ParseSize(word.substr(colon + 1), flags.resources);
    if (!size.ok()) return OfFlag(word, size.status());
    flags.resources = *size;
    return OfFlag(word, flags.FillIn(vm));
  }
  if (!flags.resources.vcpu || !flags.resources.memory_gib) {
    return absl::InvalidArgumentError(absl::StrCat(
        "VM \"", word, "\" has no size: set --vcpu and --memory-gib, or write NAME:VCPU:MEMORY"));
  }
  return batch->has_like() ? absl::OkStatus() : flags.FillIn(*batch->mutable_like());
}

// Prints one line per VM.
template <class Result>
void PrintResults(const v1::PlaceVmsRequest& batch, const Repeated<Result>& results) {
  for (int i = 0; i < std::min(results.size(), batch.vms_size()); ++i) {
    const std::string& name = batch.vms(i).name();
    const v1::VmOutcome outcome = results[i].outcome();
    PrintLine(
        fmt::format("{:<24} {}{}", VmName(batch.tenant(), name), Words(outcome),
                    outcome == v1::VM_OUTCOME_PLACED ? " on " + DescribeLocation(results[i]) : ""));
  }
}

template <class Result>
int CountPlaced(const Repeated<Result>& results) {
  return static_cast<int>(std::ranges::count(results, v1::VM_OUTCOME_PLACED, &Result::outcome));
}

// "1 of 3 VMs", and why the others were not placed.
template <class Response, class Result>
std::string Summarize(const Response& response, const Repeated<Result>& results) {
  std::string text = fmt::format("{} of {} VMs", CountPlaced(results), results.size());
  if (response.has_no_fit()) text += "; " + DescribeNoFit(response.no_fit());
  if (std::ranges::contains(results, v1::VM_OUTCOME_OVER_QUOTA, &Result::outcome))
    text += "; " + Words(v1::VM_OUTCOME_OVER_QUOTA);
  if (!response.plugin_error().empty()) text += "; " + EscapeText(response.plugin_error());
  if (response.search_gave_up()) {
    text +=
        "; the search gave up, so a placement may exist: try a smaller gang or narrow it with "
        "--require";
  }
  return text;
}

absl::Status DryRun(const v1::PlaceVmsRequest& batch, const CommandContext& context) {
  v1::TryVmsRequest request;
  *request.mutable_batch() = batch;
  const auto response = context.Ask(request);
  if (!response.ok()) return response.status();
  const int placed = CountPlaced(response->vms());
  const std::string summary = "would place " + Summarize(*response, response->vms());
  const absl::Status printed =
      PrintResponse(context, response, [&](const v1::TryVmsResponse& tried) {
        PrintLine("dry run, nothing was changed:");
        PrintResults(batch, tried.vms());
        if (placed > 0 && placed < tried.vms_size()) PrintLine(summary);
      });
  return placed > 0 ? printed : absl::NotFoundError(summary);
}

absl::Status SendBatch(const v1::PlaceVmsRequest& batch, const CommandContext& context) {
  const auto response = context.Ask(batch);
  absl::Status status = PrintResponse(context, response, [&](const v1::PlaceVmsResponse& placed) {
    PrintResults(batch, placed.results());
  });
  if (!status.ok() || CountPlaced(response->results()) == batch.vms_size()) return status;
  return absl::NotFoundError("placed " + Summarize(*response, response->results()));
}

}  // namespace

absl::Status CreateVm(const VmFlags& flags, const CommandContext& context) {
  if (flags.submit.any() || flags.dry_run) {
    VmFlags one = flags;
    one.names = {flags.name};
    return PlaceVms(one, context);
  }
  v1::CreateVmRequest request;
  const absl::Status valid = flags.FillIn(request);
  return valid.ok() ? SendCreate(request, flags, context) : valid;
}

absl::Status AdoptVm(const VmFlags& flags, const CommandContext& context) {
  VmFlags implied = flags;
  if (absl::Status sized = CompleteAdoption(context, implied); !sized.ok()) return sized;
  if (flags.needs.numa_cells == 0)
    implied.needs.numa_cells = static_cast<uint32_t>(flags.on_cells.size());
  if (flags.needs.gpus == 0) implied.needs.gpus = static_cast<double>(flags.on_gpus.size());
  v1::CreateVmRequest request;
  if (absl::Status valid = implied.FillIn(request); !valid.ok()) return valid;
  request.set_runs(true);
  AppendTo(request.mutable_cells(), flags.on_cells);
  AppendTo(request.mutable_gpus(), flags.on_gpus);
  if (request.needs().ByteSizeLong() > 0) {
    if (absl::Status watched = WatchForMisplacedVms(context); !watched.ok()) return watched;
  }
  const auto send = [&] {
    return (flags.submit.any() ? SubmitAdoption : SendCreate)(request, implied, context);
  };
  return flags.needs.groups.empty() ? send() : WarnOfViolations(context, flags.tenant, send);
}

absl::Status PlaceVms(const VmFlags& flags, const CommandContext& context) {
  v1::PlaceVmsRequest batch;
  batch.set_tenant(flags.tenant);
  batch.set_at_least(flags.all ? static_cast<uint32_t>(flags.names.size()) : flags.at_least);
  VmFlags shared = flags;
  shared.names.clear();  // each member gets a copy
  for (const std::string& word : flags.names) {
    if (absl::Status valid = AddMember(word, shared, &batch); !valid.ok()) return valid;
  }
  if (flags.submit.any()) return SubmitVms(context, flags.submit, batch, flags.dry_run);
  return flags.dry_run ? DryRun(batch, context) : SendBatch(batch, context);
}

}  // namespace blixard::rpc
