// blixardctl cluster settings, fencing and release-restored. Without a flag that sets something,
// the first two show the current values.
#include <fmt/format.h>

#include <cstdint>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "rpc/cli/ask.h"
#include "rpc/cli/choice_flag.h"
#include "rpc/cli/commands.h"
#include "rpc/cli/manifest/live_objects.h"
#include "rpc/cli/name_flag.h"
#include "rpc/cli/operation/operation_runner.h"
#include "rpc/cli/patching.h"
#include "rpc/cli/text_output.h"
#include "rpc/net/mac_address.h"
#include "rpc/proto/operations.pb.h"
#include "rpc/wording/placement_words.h"

namespace blixard::rpc {
namespace {

struct PolicyFlags {
  v1::ClusterSettings settings;
  std::string name;
  bool pause = false;
  bool resume = false;
  RunFlags run;
};

// Each flag is named after its field of v1::ClusterSettings.
struct Setting {
  const char* name;
  const char* help;

  const google::protobuf::FieldDescriptor* field() const {
    return v1::ClusterSettings::descriptor()->FindFieldByName(
        absl::StrReplaceAll(name, {{"-", "_"}}));
  }
};
constexpr Setting kSettings[] = {
    {"lease-seconds", "Seconds without a heartbeat after which a node is silent"},
    {"migrations-per-node", "Concurrent migrations from or to one node"},
    {"migrations-per-cluster", "Concurrent migrations in the cluster"},
    {"migration-timeout-seconds", "Seconds after which a migration between agents is aborted"},
    {"recoveries-per-minute", "VMs of failed nodes that are restarted elsewhere per minute"},
    {"recovery-hold-seconds",
     "Seconds for which capacity is held for the VMs of a silent node; 0 holds none"},
    {"mass-failure-percent",
     "Percentage of silent agents that pauses automatic fencing and recovery; 100 never pauses"},
    {"restart-backoff-seconds",
     "Seconds before a failed VM first restarts; the delay doubles up to 64 times that"},
    {"host-settle-seconds",
     "Seconds for which a rolling maintenance leaves a returned host empty, unless it has "
     "rebooted"},
    {"guest-boot-seconds",
     "Seconds for which a VM that was started again counts against its disruption budgets"},
    {"max-pending", "Maximum number of VMs in the pending queue"},
    {"failover-reserve-percent",
     "Percentage of the schedulable vCPUs and memory that new VMs and growth must leave free, up "
     "to 90"},
    {"load-interval-seconds",
     "Seconds per load sample and balancer round; a change discards the load history"},
    {"load-threshold-percent",
     "Percentage of a node's cores above which CPU demand counts as overload"},
    {"balancer-min-gain",
     "Overload score that a move of a 16 GiB VM must gain; a higher value makes fewer moves"},
    {"balancer-rest-seconds", "Seconds for which the balancer leaves a VM alone after a migration"},
};

void PrintReserve(const v1::GetSettingsResponse& response) {
  if (!response.has_reserve_vcpu_milli()) return;
  const auto& cpu = response.reserve_vcpu_milli();
  const auto& memory = response.reserve_memory_mib();
  PrintLine(fmt::format("the failover reserve is {} vCPUs and {} GiB; {} vCPUs and {} GiB are free",
                        FormatAmount(cpu.reserved(), 1000), FormatAmount(memory.reserved(), 1024),
                        FormatAmount(cpu.free(), 1000), FormatAmount(memory.free(), 1024)));
  if (cpu.free() < cpu.reserved() || memory.free() < memory.reserved())
    PrintWarning("part of the failover reserve is in use, so new VMs are refused");
}

void PrintSettings(const v1::GetSettingsResponse& response) {
  for (const Setting& setting : kSettings) {
    PrintLine(fmt::format(
        "{:<26} {}", setting.name,
        v1::ClusterSettings::GetReflection()->GetUInt32(response.settings(), setting.field())));
  }
  PrintLine(
      fmt::format("{:<26} {}", "mac-prefix", FormatMacPrefix(response.settings().mac_prefix())));
  PrintLine(fmt::format("{:<26} {}", "balancer-mode",
                        absl::AsciiStrToLower(v1::ClusterSettings::BalancerMode_Name(
                            response.settings().balancer_mode()))));
  PrintLine(fmt::format("{:<26} {}", "load-aware-placement",
                        response.settings().load_aware_placement() ? "on" : "off"));
  PrintLine(fmt::format("{:<26} {}", "default-policy",
                        absl::AsciiStrToLower(v1::ClusterSettings::DefaultPolicy_Name(
                            response.settings().default_policy()))));
  PrintReserve(response);
  if (response.mass_failure())
    PrintWarning("mass failure: automatic fencing and recovery are paused");
  if (response.fencing_paused() || !response.fencing_paused_nodes().empty())
    PrintWarning("an operator has paused automatic fencing; see blixardctl cluster fencing");
  if (response.nodes_awaiting_report() > 0) {
    PrintWarning(fmt::format(
        "no VM starts until {} more nodes have reported since the restore or are fenced",
        response.nodes_awaiting_report()));
  }
}

absl::Status Settings(const PolicyFlags& flags, const CommandContext& context) {
  if (flags.settings.ByteSizeLong() == 0) {
    return PrintResponse(context, OperationCalls{context}.Ask(v1::GetSettingsRequest()),
                         PrintSettings);
  }
  v1::UpdateSettingsRequest request;
  *request.mutable_settings() = flags.settings;
  return RunWrite(context, flags.run, request, "settings updated");
}

void PrintFencing(const v1::GetSettingsResponse& response) {
  const char* state = response.mass_failure() ? "paused by a mass failure" : "not paused";
  PrintLine(fmt::format("automatic fencing is {}", response.fencing_paused() ? "paused" : state));
  for (const std::string& node : response.fencing_paused_nodes())
    PrintLine(fmt::format("paused for node {}", node));
}

absl::Status Fencing(const PolicyFlags& flags, const CommandContext& context) {
  if (!flags.pause && !flags.resume) {
    if (!flags.name.empty()) return absl::InvalidArgumentError("a node needs --pause or --resume");
    return PrintResponse(context, OperationCalls{context}.Ask(v1::GetSettingsRequest()),
                         PrintFencing);
  }
  v1::PauseFencingRequest request;
  if (!flags.name.empty()) request.set_node(flags.name);
  request.set_resume(flags.resume);
  return RunWrite(context, flags.run, request,
                  fmt::format("automatic fencing {} for {}", flags.resume ? "resumed" : "paused",
                              flags.name.empty() ? "the cluster" : "node " + flags.name));
}

absl::Status ReleaseRestored(const PolicyFlags& flags, const CommandContext& context) {
  return RunWrite(context, flags.run, v1::ReleaseRestoredRequestsRequest(),
                  "restored pending requests released");
}

}  // namespace

void AddClusterSettings(CLI::App& cluster, CommandContext& context) {
  const auto flags = std::make_shared<PolicyFlags>();
  CLI::App& command = *cluster.add_subcommand(
      "settings", "Show or change the settings of migrations, recovery and balancing");
  AddChoice<v1::ClusterSettings::BalancerMode>(
      command, "--balancer-mode",
      {{"off", v1::ClusterSettings::OFF},
       {"recommend", v1::ClusterSettings::RECOMMEND},
       {"apply", v1::ClusterSettings::APPLY}},
      [flags](v1::ClusterSettings::BalancerMode mode) { flags->settings.set_balancer_mode(mode); },
      "Whether the balancer only recommends moves off overloaded nodes, or makes them. Initially "
      "off");
  AddChoice<bool>(
      command, "--load-aware-placement", {{"off", false}, {"on", true}},
      [flags](bool is_on) { flags->settings.set_load_aware_placement(is_on); },
      "Whether placement, drains, recovery and rebalancing avoid nodes by their measured load. "
      "Initially on in the balancer mode apply");
  AddChoice<v1::ClusterSettings::DefaultPolicy>(
      command, "--default-policy",
      {{"balanced", v1::ClusterSettings::BALANCED},
       {"most_available", v1::ClusterSettings::MOST_AVAILABLE}},
      [flags](auto policy) { flags->settings.set_default_policy(policy); },
      "Policy of VMs that name none; most_available spreads them, which suits small clusters. "
      "Initially balanced");
  const v1::ClusterSettings defaults = manifest::DefaultSettings();
  for (const Setting& setting : kSettings) {
    const auto set = [flags, &setting](uint32_t value) {
      v1::ClusterSettings::GetReflection()->SetUInt32(&flags->settings, setting.field(), value);
    };
    const uint32_t initial =
        v1::ClusterSettings::GetReflection()->GetUInt32(defaults, setting.field());
    command.add_option_function<uint32_t>(absl::StrCat("--", setting.name), set,
                                          absl::StrCat(setting.help, ". Initially ", initial));
  }
  command
      .add_option_function<std::string>(
          "--mac-prefix",
          [flags](const std::string& text) {
            flags->settings.set_mac_prefix(ParseMacPrefix(text).value_or(0));
          },
          "First two bytes of the MAC addresses of new VMs, e.g. 0a:1b, or none; also marks their "
          "UUIDs. Give each cluster on a network its own. Initially none")
      ->check([](const std::string& text) {
        return ParseMacPrefix(text) ? "" : "want two bytes, e.g. 0a:1b, or none";
      });
  flags->run.AddDryRun(command);
  command.footer(
      "Omitted settings keep their values.\n\nExamples:\n"
      "  blixardctl cluster settings\n"
      "  blixardctl cluster settings --migrations-per-node 4");
  AddVersionFlag(command, context);
  RunStep(command, flags, context, Settings);
}

void AddClusterAutomation(CLI::App& cluster, CommandContext& context) {
  const auto flags = std::make_shared<PolicyFlags>();
  CLI::App& fencing = *cluster.add_subcommand("fencing", "Show, pause or resume automatic fencing");
  AddName(fencing, flags->name);
  fencing.get_option("name")->required(false)->description(
      "Node to pause or resume. Default: the cluster");
  CLI::Option* const pause =
      fencing.add_flag("--pause", flags->pause, "Stop running the fence command");
  fencing.add_flag("--resume", flags->resume, "End the pause")->excludes(pause);
  flags->run.AddDryRun(fencing);
  fencing.footer(
      "A node is fenced automatically only if neither it nor the cluster is paused. blixardctl "
      "node "
      "fence still works.\n\nExamples:\n"
      "  blixardctl cluster fencing\n"
      "  blixardctl cluster fencing --pause\n"
      "  blixardctl cluster fencing rack1-a --resume");
  RunStep(fencing, flags, context, Fencing);

  CLI::App& release = *cluster.add_subcommand(
      "release-restored", "Let the pending requests of a restored backup start");
  flags->run.AddDryRun(release);
  release.footer(
      "After a restore or a forced quorum, they wait for this command, because they may have been "
      "placed or cancelled since. First cancel those. With --no-hold, they wait only while a node "
      "has not reported or runs an unknown guest.\n\nExample:\n"
      "  blixardctl cluster release-restored");
  RunStep(release, flags, context, ReleaseRestored);
}

}  // namespace blixard::rpc
