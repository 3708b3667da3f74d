#include "rpc/monitoring/monitoring_port.h"

#include <chrono>
#include <utility>

namespace blixard::rpc {

absl::StatusOr<std::unique_ptr<MonitoringPort>> MonitoringPort::Open(HttpServerOptions http,
                                                                     const ProcessSources& process,
                                                                     MayRead may_read,
                                                                     std::function<Reading()> read,
                                                                     Site& site) {
  std::unique_ptr<MonitoringPort> port(
      new MonitoringPort(process, std::move(may_read), std::move(read), site));
  Pages* const pages = &port->pages_;
  http.may_block = [pages](const HttpRequest& request) { return pages->IsQuery(request); };
  absl::StatusOr<std::unique_ptr<HttpServer>> server = HttpServer::Start(
      http, [pages](const HttpRequest& request) { return pages->Answer(request); });
  if (!server.ok()) return server.status();
  port->server_ = *std::move(server);
  port->Look();
  port->thread_.emplace(std::chrono::seconds(1), [all = port.get()] { all->Look(); });
  return port;
}

MonitoringPort::MonitoringPort(const ProcessSources& process, MayRead may_read,
                               std::function<Reading()> read, Site& site)
    : read_(std::move(read)), pages_(process, std::move(may_read), &site) {}

void MonitoringPort::Look() {
  Reading reading = read_();
  const raft::NodeStatus& node = reading.replica.node;
  if (node.leader != raft::kNoReplica && (node.leader != leader_ || node.term != led_term_)) {
    leader_ = node.leader;
    led_term_ = node.term;
    ++leader_changes_;
  }
  reading.leader_changes = leader_changes_;
  pages_.Show(std::move(reading));
}

}  // namespace blixard::rpc
