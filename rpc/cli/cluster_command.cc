#include "rpc/cli/cluster_command.h"

#include <algorithm>
#include <iostream>
#include <string>
#include <thread>
#include <vector>

#include "rpc/cli/cluster_health.h"
#include "rpc/cli/cluster_status.h"
#include "rpc/cli/json.h"
#include "rpc/cli/members_command.h"
#include "rpc/client/replica_client.h"
#include "rpc/net/host_port.h"
#include "rpc/proto/output.pb.h"

namespace blixard::rpc {
namespace {

constexpr double kMaxSecondsEach = 3;

// All at once: those that do not answer take their time together.
std::vector<ReplicaAnswer> AskAll(const std::vector<std::string>& endpoints, absl::Duration timeout,
                                  const TlsFiles& tls) {
  std::vector<ReplicaAnswer> answers;
  for (const std::string& endpoint : endpoints) answers.push_back({.address = endpoint});
  std::vector<std::thread> asking;
  for (ReplicaAnswer& answer : answers) {
    asking.emplace_back([&answer, timeout, &tls] {
      answer.status = ReplicaClient(answer.address, timeout, tls).GetStatusNow();
    });
  }
  for (std::thread& one : asking) one.join();
  return answers;
}

absl::StatusOr<std::vector<ReplicaAnswer>> AskAll(const CommandContext& context) {
  for (const std::string& endpoint : context.endpoints) {
    absl::Status valid = CheckHostPort("--endpoints", endpoint);
    if (!valid.ok()) return valid;
  }
  return AskAll(context.endpoints, absl::Seconds(std::min(context.timeout_s, kMaxSecondsEach)),
                context.tls);
}

absl::Status Status(CommandContext& context) {
  const absl::StatusOr<std::vector<ReplicaAnswer>> answers = AskAll(context);
  if (!answers.ok()) return answers.status();
  const v1::ClusterStatus status = Describe(*answers);
  std::cout << (context.json() ? ToJson(status) + "\n" : Format(status));
  const auto& members = status.members();
  if (std::any_of(members.begin(), members.end(),
                  [](const v1::ClusterMember& member) { return !member.error().empty(); })) {
    context.exit_code = kExitUnavailable;
  }
  return absl::OkStatus();
}

absl::Status Health(CommandContext& context) {
  const absl::StatusOr<std::vector<ReplicaAnswer>> answers = AskAll(context);
  if (!answers.ok()) return answers.status();
  const v1::ClusterStatus status = Describe(*answers);
  std::vector<v1::ReplicaStatus> replicas;
  for (const ReplicaAnswer& answer : *answers) {
    if (answer.status.ok()) replicas.push_back(*answer.status);
  }
  const v1::ClusterHealth health = HealthOf(status, replicas);
  std::cout << (context.json() ? ToJson(health) + "\n" : Format(health));
  const auto& members = status.members();
  const bool is_silent =
      std::none_of(members.begin(), members.end(),
                   [](const v1::ClusterMember& member) { return member.error().empty(); });
  if (!health.healthy()) context.exit_code = is_silent ? kExitUnavailable : kExitRefused;
  return absl::OkStatus();
}

}  // namespace

void AddClusterCommand(CLI::App& app, CommandContext& context) {
  CLI::App* const cluster = app.add_subcommand("cluster", "The cluster as a whole");
  cluster->require_subcommand(1);
  cluster->footer(
      "Examples:\n"
      "  blixardctl cluster health\n"
      "  blixardctl cluster status\n"
      "  blixardctl cluster members\n"
      "  blixardctl cluster add 4 10.0.0.4:7000\n"
      "Exit codes: 0 done; 1 refused; 2 wrong usage; 3 no answer.");
  CLI::App* const status =
      cluster->add_subcommand("status", "Ask every replica of --endpoints about itself");
  status->footer(
      "Shows how far the log of each replica goes, its newest snapshot and its disk, what is "
      "wrong, "
      "and of the\nleader how its followers keep up and where proposals spend their time.\n"
      "Exit code 3 if a replica does not answer.");
  status->callback([&context] {
    const absl::Status done = Status(context);
    if (!done.ok()) context.Fail(done);
  });
  CLI::App* const health =
      cluster->add_subcommand("health", "Say whether anything needs a person, and what");
  health->footer(
      "Asks every replica of --endpoints. Exit codes: 0 healthy; 1 something needs a person; 3 "
      "nobody answers.\nExample, for cron or a monitor:\n"
      "  report=$(blixardctl cluster health) || mail -s blixard root <<<\"$report\"");
  health->callback([&context] {
    const absl::Status done = Health(context);
    if (!done.ok()) context.Fail(done);
  });
  AddMembersCommands(*cluster, context);
}

}  // namespace blixard::rpc
