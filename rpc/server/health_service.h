// Tells probes and load balancers what is served (rpc/proto/health.proto).
#ifndef BLIXARD_RPC_SERVER_HEALTH_SERVICE_H_
#define BLIXARD_RPC_SERVER_HEALTH_SERVICE_H_

#include <map>
#include <mutex>
#include <set>
#include <string>

#include "rpc/proto/health.pb.h"
#include "rpc/server/service_methods.h"

namespace blixard::rpc {

// Thread-safe. Knows what it was told, and the empty name, which is served from the start.
class HealthService {
 public:
  ServiceMethods Methods();

  void SetServing(const std::string& name, bool is_serving);
  void StopServing();  // nothing, for good

 private:
  class Watcher;
  using Status = health::HealthCheckResponse::ServingStatus;

  void Check(ServerCall& call, const health::HealthCheckRequest& request,
             health::HealthCheckResponse& response);
  StreamHandler* Watch(ServerStream& stream, const health::HealthCheckRequest& request);
  Status Find(const std::string& name) const;

  mutable std::mutex mutex_;
  // Guarded by mutex_.
  std::map<std::string, bool> served_ = {{"", true}};
  bool has_stopped_ = false;
  std::set<Watcher*> watchers_;
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_SERVER_HEALTH_SERVICE_H_
