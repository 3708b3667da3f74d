// The HTTP port of a replica, with what feeds it.
#ifndef BLIXARD_RPC_MONITORING_MONITORING_PORT_H_
#define BLIXARD_RPC_MONITORING_MONITORING_PORT_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>

#include "absl/status/statusor.h"
#include "raft/core/types.h"
#include "rpc/monitoring/http_server.h"
#include "rpc/monitoring/pages.h"
#include "rpc/monitoring/reading.h"
#include "rpc/monitoring/repeating_thread.h"
#include "rpc/monitoring/site.h"

namespace blixard::rpc {

// Reads the replica once a second in a thread of its own, whoever asks and however often.
class MonitoringPort {
 public:
  // `read` and `site` are used until the destructor returns, and may wait for the replica. Errors
  // as of HttpServer::Start.
  static absl::StatusOr<std::unique_ptr<MonitoringPort>> Open(HttpServerOptions http,
                                                              const ProcessSources& process,
                                                              MayRead may_read,
                                                              std::function<Reading()> read,
                                                              Site& site);

  // /readyz says no from now on.
  void BeginStop() { pages_.BeginStop(); }

 private:
  MonitoringPort(const ProcessSources& process, MayRead may_read, std::function<Reading()> read,
                 Site& site);
  void Look();

  const std::function<Reading()> read_;
  Pages pages_;
  // Of the thread.
  raft::ReplicaId leader_ = raft::kNoReplica;  // the last that was known
  raft::Term led_term_;
  uint64_t leader_changes_ = 0;
  // After what they use.
  std::unique_ptr<HttpServer> server_;
  std::optional<RepeatingThread> thread_;
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_MONITORING_MONITORING_PORT_H_
