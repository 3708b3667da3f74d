// What a person can set for one replica: the flags of blixardd serve, which are also the names in
// its config file.
#ifndef BLIXARD_RPC_DAEMON_SERVE_FLAGS_H_
#define BLIXARD_RPC_DAEMON_SERVE_FLAGS_H_

#include <CLI/CLI.hpp>
#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "rpc/daemon/service_options.h"

namespace blixard::rpc {

struct ServeFlags {
  EmbeddedServiceOptions service = {
      .log_level = "info", .log_format = "text", .shutdown_delay_ms = 2000};

  // The settings whose flags have another form. Parse converts them.
  uint64_t id = 0;
  uint64_t cluster = static_cast<uint64_t>(service.cluster);
  std::vector<std::string> peers;           // ID=HOST:PORT
  std::vector<std::string> raft_addresses;  // ID=HOST:PORT
  std::string tls;                          // empty: not set
  bool tenant_disk_forget = !service.no_tenant_disk_forget;
  uint64_t scheduler_cache_mib = service.scheduler_cache_bytes >> 20;

  // Adds an option for each; `command` must not outlive this object.
  void AddTo(CLI::App& command);

  // kInvalidArgument naming flag, expectation and value; what it returns has been validated.
  absl::StatusOr<EmbeddedServiceOptions> Parse() const;
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_DAEMON_SERVE_FLAGS_H_
