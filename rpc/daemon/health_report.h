// Tells probes and load balancers whether this replica serves: the service grpc.health.v1.Health.
#ifndef BLIXARD_RPC_DAEMON_HEALTH_REPORT_H_
#define BLIXARD_RPC_DAEMON_HEALTH_REPORT_H_

#include <string>
#include <vector>

#include "rpc/monitoring/health.h"
#include "rpc/server/grpc_server.h"
#include "rpc/server/load_meter.h"

namespace blixard::rpc {

// Health::runs is asked for with an empty name or a full service name, the others as "reads" and
// "writes". "connections" is served unless the server is overloaded. Thread-safe.
class HealthReport {
 public:
  // `server` and `load` outlive this.
  HealthReport(GrpcServer& server, const LoadMeter& load);

  void Update(const Health& health);

 private:
  GrpcServer& server_;
  const LoadMeter& load_;
  const std::vector<std::string> services_;
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_DAEMON_HEALTH_REPORT_H_
