#include "rpc/daemon/health_report.h"

#include "absl/status/status.h"

namespace blixard::rpc {

HealthReport::HealthReport(GrpcServer& server, const LoadMeter& load)
    : server_(server), load_(load), services_(server.ServiceNames()) {
  const absl::Status starting = absl::UnavailableError("the replica is starting");
  Update({.runs = absl::OkStatus(), .reads = starting, .writes = starting});
}

void HealthReport::Update(const Health& health) {
  server_.SetServing("", health.runs.ok());
  for (const std::string& name : services_) server_.SetServing(name, health.runs.ok());
  server_.SetServing("reads", health.reads.ok());
  server_.SetServing("writes", health.writes.ok());
  server_.SetServing("connections", load_.Sample().overload.ok());
}

}  // namespace blixard::rpc
