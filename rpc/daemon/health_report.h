// Tells probes and load balancers whether this replica serves: the service grpc.health.v1.Health.
#ifndef BLIXARD_RPC_DAEMON_HEALTH_REPORT_H_
#define BLIXARD_RPC_DAEMON_HEALTH_REPORT_H_

#include <functional>
#include <map>
#include <string>

#include "raft/runtime/replica_status.h"
#include "rpc/monitoring/health.h"
#include "rpc/monitoring/repeating_thread.h"
#include "rpc/server/grpc_server.h"
#include "rpc/server/load_meter.h"

namespace blixard::rpc {

// Looks at the replica once a second, in a thread of its own. Health::runs is asked for with an
// empty name or a full service name, the others as "reads" and "writes". "connections" is served
// unless the server is overloaded.
class HealthReport {
 public:
  // `server` and `load` outlive this; `get_status` is called from that thread until the destructor
  // returns.
  HealthReport(GrpcServer& server, const LoadMeter& load,
               std::function<raft::ReplicaStatus()> get_status);
  ~HealthReport();  // says that nothing is served any more

 private:
  void Tell(const Health& health);
  void Tell(const std::string& name, bool is_serving);

  GrpcServer& server_;
  const LoadMeter& load_;
  std::map<std::string, bool> told_;  // of the thread
  RepeatingThread thread_;            // after what it uses
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_DAEMON_HEALTH_REPORT_H_
