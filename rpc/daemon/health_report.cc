#include "rpc/daemon/health_report.h"

#include <array>
#include <chrono>
#include <utility>

namespace blixard::rpc {
namespace {

// The server as a whole, and the full service names that stock gRPC probes ask for.
constexpr std::array kLivenessNames = {"", "blixard.v1.Backup", "blixard.v1.Cluster",
                                       "blixard.v1.Membership", "blixard.v1.Placement"};

std::map<std::string, bool> BeginWithout(GrpcServer& server) {
  std::map<std::string, bool> serving = {
      {"reads", false}, {"writes", false}, {"connections", true}};
  for (const char* name : kLivenessNames) serving[name] = true;
  for (const auto& [name, is_serving] : serving) server.SetServing(name, is_serving);
  return serving;
}

}  // namespace

HealthReport::HealthReport(GrpcServer& server, const LoadMeter& load,
                           std::function<raft::ReplicaStatus()> get_status)
    : server_(server),
      load_(load),
      told_(BeginWithout(server)),
      thread_(std::chrono::seconds(1),
              [this, get = std::move(get_status)] { Tell(HealthOf(get())); }) {}

HealthReport::~HealthReport() { server_.StopServing(); }

void HealthReport::Tell(const Health& health) {
  for (const char* name : kLivenessNames) Tell(name, health.runs.ok());
  Tell("reads", health.reads.ok());
  Tell("writes", health.writes.ok());
  Tell("connections", load_.Sample().overload.ok());
}

// gRPC would tell who watches each time, whether anything has changed or not.
void HealthReport::Tell(const std::string& name, bool is_serving) {
  if (std::exchange(told_[name], is_serving) != is_serving) server_.SetServing(name, is_serving);
}

}  // namespace blixard::rpc
