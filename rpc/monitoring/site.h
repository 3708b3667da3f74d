// The interface through which a package above this one adds pages to the HTTP port.
#ifndef BLIXARD_RPC_MONITORING_SITE_H_
#define BLIXARD_RPC_MONITORING_SITE_H_

#include <optional>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "rpc/monitoring/http_server.h"

namespace blixard::rpc {

// The const methods are thread-safe. Query is called by one thread at a time.
class Site {
 public:
  virtual ~Site() = default;

  // Static files hold no cluster data, so they are served without authentication.
  virtual std::optional<HttpAnswer> FindFile(absl::string_view path) const = 0;

  // Queries need the same role as /metrics. They run on their own thread and may block.
  virtual bool IsQuery(absl::string_view path) const = 0;
  // `readiness` is the result of /readyz.
  virtual HttpAnswer Query(const HttpRequest& request, const absl::Status& readiness) = 0;
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_MONITORING_SITE_H_
