#include "rpc/daemon/health_report.h"

#include <array>
#include <utility>

#include "rpc/monitoring/health.h"

namespace blixard::rpc {
namespace {

// The server as a whole, and the full service names that stock gRPC probes ask for.
constexpr std::array kLivenessNames = {"", "blixard.v1.Backup", "blixard.v1.Cluster",
                                       "blixard.v1.Membership", "blixard.v1.Placement"};

std::map<std::string, bool, std::less<>> BeginWithout(GrpcServer& server) {
  std::map<std::string, bool, std::less<>> serving = {
      {"reads", false}, {"writes", false}, {"connections", true}};
  for (const char* name : kLivenessNames) serving[name] = true;
  for (const auto& [name, is_serving] : serving) server.SetServing(name, is_serving);
  return serving;
}

}  // namespace

HealthReport::HealthReport(GrpcServer& server, const LoadMeter& load)
    : server_(server), load_(load), told_(BeginWithout(server)) {}

void HealthReport::Update(const raft::ReplicaStatus& status) {
  const Health health = HealthOf(status);
  for (const char* name : kLivenessNames) Tell(name, health.runs.ok());
  Tell("reads", health.reads.ok());
  Tell("writes", health.writes.ok());
  Tell("connections", load_.Sample().overload.ok());
}

// gRPC would tell who watches each time, whether anything has changed or not.
void HealthReport::Tell(std::string_view name, bool is_serving) {
  auto& [key, told] = *told_.find(name);
  if (std::exchange(told, is_serving) != is_serving) server_.SetServing(key, is_serving);
}

}  // namespace blixard::rpc
