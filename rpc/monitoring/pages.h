// What the HTTP port shows: /healthz, /readyz, /metrics and the pages of a Site.
#ifndef BLIXARD_RPC_MONITORING_PAGES_H_
#define BLIXARD_RPC_MONITORING_PAGES_H_

#include <chrono>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "rpc/monitoring/health.h"
#include "rpc/monitoring/http_server.h"
#include "rpc/monitoring/process_metrics.h"
#include "rpc/monitoring/reading.h"
#include "rpc/monitoring/site.h"

namespace blixard::rpc {

// Whether a caller may read the metrics, by the URIs in its certificate and its bearer token; each
// may be missing. kUnauthenticated for an unknown token; any other error for a missing role.
using MayRead = std::function<absl::Status(const std::vector<std::string>& certificate_uris,
                                           absl::string_view bearer_token)>;

// Answers probes and scrapes from the latest reading, so that they never reach the replica.
// Thread-safe, except that Answer takes one query of the site and one other request at a time.
class Pages {
 public:
  using Clock = std::chrono::steady_clock;

  // `may_read` empty: everybody may. `site` is optional and must outlive this object.
  Pages(ProcessSources process, MayRead may_read, Site* site = nullptr)
      : process_(std::move(process)), may_read_(std::move(may_read)), site_(site) {}

  void Show(Reading reading, Clock::time_point now = Clock::now());
  // From now on it is not ready.
  void BeginStop();

  bool IsQuery(const HttpRequest& request) const {
    return site_ != nullptr && site_->IsQuery(request.path);
  }
  HttpAnswer Answer(const HttpRequest& request, Clock::time_point now = Clock::now());

 private:
  struct Shown {
    Reading reading;
    Clock::time_point taken_at;
  };
  enum class For { kReads, kWrites };

  std::shared_ptr<const Shown> Latest() const;
  Health CurrentHealth(Clock::time_point now) const;
  HttpAnswer ShowHealth(Clock::time_point now) const;
  HttpAnswer ShowReadiness(For what, Clock::time_point now) const;
  HttpAnswer ShowOverload(Clock::time_point now) const;
  HttpAnswer ShowMetrics(Clock::time_point now);

  const ProcessSources process_;
  const MayRead may_read_;
  Site* const site_;

  mutable std::mutex mutex_;
  std::shared_ptr<const Shown> shown_;  // guarded by mutex_; null before the first
  bool stops_ = false;                  // guarded by mutex_

  // Of who calls Answer.
  std::string metrics_;
  Clock::time_point metrics_until_{};
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_MONITORING_PAGES_H_
