#include "rpc/monitoring/pages.h"

#include <prometheus/text_serializer.h>

#include <iterator>
#include <optional>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "rpc/monitoring/replica_metrics.h"

namespace blixard::rpc {
namespace {

// A replica is read once a second, and answers as soon as its disk lets it. systemd waits as long
// as the second before it starts one anew.
constexpr auto kReadyWithin = std::chrono::seconds(5);
constexpr auto kAliveWithin = std::chrono::seconds(30);
// Who asks more often gets the same page.
constexpr auto kMetricsLast = std::chrono::seconds(1);

std::string Line(absl::string_view what, const absl::Status& status) {
  return absl::StrCat(what, ": ", status.ok() ? "yes" : absl::StrCat("no: ", status.message()),
                      "\n");
}

absl::Status CheckAge(Pages::Clock::duration age, std::chrono::seconds limit) {
  if (age <= limit) return absl::OkStatus();
  const auto seconds = std::chrono::duration_cast<std::chrono::seconds>(age).count();
  return absl::UnavailableError(
      absl::StrCat("the replica has been unresponsive for ", seconds, " s; its disk may be hung"));
}

HttpAnswer Refusal(const HttpRequest& request, const absl::Status& error) {
  if (absl::IsUnauthenticated(error)) {
    return {.status = 401, .text = absl::StrCat(error.message(), "\n")};
  }
  if (request.certificate_uris.empty() && request.bearer_token.empty()) {
    return {.status = 401,
            .text =
                "authentication required: provide a client certificate or a bearer token with the "
                "role viewer\n"};
  }
  return {.status = 403, .text = "permission denied: the role viewer is required\n"};
}

}  // namespace

void Pages::Show(Reading reading, Clock::time_point now) {
  auto shown = std::make_shared<const Shown>(std::move(reading), now);
  const std::lock_guard lock(mutex_);
  shown_.swap(shown);
}

void Pages::BeginStop() {
  const std::lock_guard lock(mutex_);
  stops_ = true;
}

std::shared_ptr<const Pages::Shown> Pages::Latest() const {
  const std::lock_guard lock(mutex_);
  return shown_;
}

HttpAnswer Pages::Answer(const HttpRequest& request, Clock::time_point now) {
  if (request.path == "/healthz") return ShowHealth(now);
  if (request.path == "/readyz") return ShowReadiness(For::kReads, now);
  if (request.path == "/readyz/writes") return ShowReadiness(For::kWrites, now);
  if (request.path == "/readyz/connections") return ShowOverload(now);
  std::optional<HttpAnswer> file = site_ == nullptr ? std::nullopt : site_->FindFile(request.path);
  if (file.has_value()) return *std::move(file);
  if (request.path != "/metrics" && !IsQuery(request)) {
    return {.status = 404,
            .text =
                "not found; valid paths: /, /healthz, /readyz, /readyz/writes, "
                "/readyz/connections, /metrics\n"};
  }
  if (may_read_) {
    const absl::Status allowed = may_read_(request.certificate_uris, request.bearer_token);
    if (!allowed.ok()) return Refusal(request, allowed);
  }
  return IsQuery(request) ? site_->Query(request, CurrentHealth(now).reads) : ShowMetrics(now);
}

HttpAnswer Pages::ShowHealth(Clock::time_point now) const {
  const std::shared_ptr<const Shown> shown = Latest();
  if (shown == nullptr) return {.text = "runs: yes\n"};  // it starts
  absl::Status runs =
      HealthOf(shown->reading.replica, shown->reading.checks.read, shown->reading.state).runs;
  runs.Update(CheckAge(now - shown->taken_at, kAliveWithin));
  return {.status = runs.ok() ? 200u : 503u, .text = Line("runs", runs)};
}

Health Pages::CurrentHealth(Clock::time_point now) const {
  const std::shared_ptr<const Shown> shown = Latest();
  absl::Status ready = absl::OkStatus();
  {
    const std::lock_guard lock(mutex_);
    if (stops_) ready = absl::UnavailableError("the replica is shutting down");
  }
  if (shown == nullptr) {
    ready.Update(absl::UnavailableError("the replica is starting"));
  } else {
    ready.Update(CheckAge(now - shown->taken_at, kReadyWithin));
  }
  return ready.ok()
             ? HealthOf(shown->reading.replica, shown->reading.checks.read, shown->reading.state)
             : Health{ready, ready, ready};
}

HttpAnswer Pages::ShowReadiness(For what, Clock::time_point now) const {
  const Health health = CurrentHealth(now);
  const absl::Status& asked = what == For::kReads ? health.reads : health.writes;
  return {.status = asked.ok() ? 200u : 503u,
          .text = absl::StrCat(Line("reads", health.reads), Line("writes", health.writes))};
}

HttpAnswer Pages::ShowOverload(Clock::time_point now) const {
  absl::Status accepts = CurrentHealth(now).runs;
  if (accepts.ok()) accepts = Latest()->reading.server.overload;
  return {.status = accepts.ok() ? 200u : 503u, .text = Line("connections", accepts)};
}

HttpAnswer Pages::ShowMetrics(Clock::time_point now) {
  if (now >= metrics_until_) {
    MetricFamilies all = ProcessMetrics(process_);
    if (const std::shared_ptr<const Shown> shown = Latest()) {
      MetricFamilies replica = ReplicaMetrics(shown->reading);
      all.insert(all.end(), std::make_move_iterator(replica.begin()),
                 std::make_move_iterator(replica.end()));
    }
    metrics_ = prometheus::TextSerializer().Serialize(all);
    metrics_until_ = now + kMetricsLast;
  }
  return {.text = metrics_, .type = "text/plain; version=0.0.4; charset=utf-8"};
}

}  // namespace blixard::rpc
