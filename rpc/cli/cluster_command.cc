// blixardctl cluster: status of every replica.
#include <algorithm>
#include <iostream>
#include <string>

#include "rpc/cli/cluster/cluster_survey.h"
#include "rpc/cli/commands.h"
#include "rpc/cli/json.h"
#include "rpc/cli/text_output.h"
#include "rpc/net/host_port.h"
#include "rpc/proto/output.pb.h"
#include "rpc/status/valid_text.h"
#include "rpc/wording/cluster_health.h"
#include "rpc/wording/cluster_status.h"

namespace blixard::rpc {
namespace {

constexpr double kMaxSecondsEach = 3;

absl::StatusOr<SurveyOptions> SurveyOptionsOf(const CommandContext& context) {
  for (const std::string& endpoint : context.endpoints) {
    absl::Status valid = CheckHostPort("--endpoints", endpoint);
    if (!valid.ok()) return valid;
  }
  return SurveyOptions{.endpoints = context.endpoints,
                       .timeout = absl::Seconds(std::min(context.timeout_s, kMaxSecondsEach)),
                       .tls = context.tls};
}

absl::Status Status(CommandContext& context) {
  const absl::StatusOr<SurveyOptions> options = SurveyOptionsOf(context);
  if (!options.ok()) return options.status();
  const v1::ClusterStatus status = Describe(AskEndpoints(*options));
  std::cout << (context.json() ? ToJson(status) + "\n" : Format(Escaped(status)));
  const auto& members = status.members();
  if (std::any_of(members.begin(), members.end(),
                  [](const v1::ClusterMember& member) { return !member.error().empty(); })) {
    context.exit_code = kExitUnavailable;
  }
  return absl::OkStatus();
}

absl::Status Health(CommandContext& context) {
  const absl::StatusOr<SurveyOptions> options = SurveyOptionsOf(context);
  if (!options.ok()) return options.status();
  const ClusterSurvey survey = SurveyCluster(*options);
  const v1::ClusterHealth health = HealthOf(survey);
  if (!context.json()) {
    for (const std::string& note : survey.notes) std::cout << "note: " << EscapeText(note) << "\n";
    // Before the summary, which scripts expect on the last line.
    if (health.leader_id() != 0)
      std::cout << "for nodes and VMs, see blixardctl cluster problems\n";
  }
  std::cout << (context.json() ? ToJson(health) + "\n" : Format(Escaped(health)));
  const bool is_silent = std::ranges::none_of(survey.answers, [](const ReplicaAnswer& answer) {
    return answer.status.ok() || IsDenied(answer);
  });
  if (!health.healthy()) context.exit_code = is_silent ? kExitUnavailable : kExitRefused;
  return absl::OkStatus();
}

}  // namespace

void AddClusterCommand(CLI::App& app, CommandContext& context) {
  CLI::App* const cluster =
      app.add_subcommand("cluster", "Inspect the cluster and manage its members");
  cluster->require_subcommand(1);
  cluster->footer(
      "Examples:\n"
      "  blixardctl cluster health\n"
      "  blixardctl cluster status\n"
      "  blixardctl cluster members\n"
      "  blixardctl cluster add 4 10.0.0.4:7000\n\n"
      "Exit codes: 0 success; 1 rejected; 2 usage error; 3 cluster unavailable.");
  CLI::App* const status =
      cluster->add_subcommand("status", "Show the status of every replica in --endpoints");
  status->footer(
      "Shows each replica's log indexes, latest snapshot, disk space and problems. For the leader, "
      "also shows replication progress and proposal latency by stage.\n\n"
      "Example:\n"
      "  blixardctl cluster status\n\n"
      "Exits with code 3 if a replica is unreachable.");
  status->callback([&context] {
    const absl::Status done = Status(context);
    if (!done.ok()) context.Fail(done);
  });
  CLI::App* const health = cluster->add_subcommand(
      "health", "Check the health of the replicas; see also cluster problems");
  health->footer(
      "Queries every replica in --endpoints and the other members, so one address or a load "
      "balancer is enough. Also checks that each follower can forward to the leader. Needs the "
      "role viewer or operator.\n\n"
      "Examples:\n"
      "  blixardctl cluster health\n"
      "  report=$(blixardctl cluster health) || mail -s blixard root <<<\"$report\"\n\n"
      "Exit codes: 0 healthy; 1 unhealthy, or access denied; 2 usage error; 3 no replica is "
      "reachable.");
  health->callback([&context] {
    const absl::Status done = Health(context);
    if (!done.ok()) context.Fail(done);
  });
  AddMembersCommands(*cluster, context);
}

}  // namespace blixard::rpc
