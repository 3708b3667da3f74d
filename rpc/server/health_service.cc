#include "rpc/server/health_service.h"

#include <utility>

namespace blixard::rpc {

using health::HealthCheckRequest;
using health::HealthCheckResponse;

// Deletes itself when the call has ended. All but its making with the owner's mutex held.
class HealthService::Watcher : public StreamHandler {
 public:
  Watcher(HealthService& owner, ServerStream& stream, std::string name)
      : owner_(owner), stream_(stream), name_(std::move(name)) {}

  void Tell() {
    const Status now = owner_.Find(name_);
    if (is_writing_ || has_finished_ || told_ == now) return;
    is_writing_ = true;
    told_ = now;
    response_.set_status(now);
    stream_.StartWrite(response_);
  }

  void OnWriteDone(bool ok) override {
    const std::lock_guard lock(owner_.mutex_);
    is_writing_ = false;
    if (ok) Tell();
  }
  void OnCancel() override {
    const std::lock_guard lock(owner_.mutex_);
    has_finished_ = true;
    stream_.Finish(grpc::Status::CANCELLED);
  }
  void OnDone() override {
    {
      const std::lock_guard lock(owner_.mutex_);
      owner_.watchers_.erase(this);
    }
    delete this;
  }

 private:
  HealthService& owner_;
  ServerStream& stream_;
  const std::string name_;
  HealthCheckResponse response_;
  Status told_ = HealthCheckResponse::UNKNOWN;
  bool is_writing_ = false;
  bool has_finished_ = false;
};

ServiceMethods HealthService::Methods() {
  ServiceMethods methods("grpc.health.v1.Health");
  methods.Add("Check", *this, &HealthService::Check);
  methods.Add("Watch", *this, &HealthService::Watch);
  return methods;
}

HealthService::Status HealthService::Find(const std::string& name) const {
  const auto known = served_.find(name);
  if (known == served_.end()) return HealthCheckResponse::SERVICE_UNKNOWN;
  return known->second && !has_stopped_ ? HealthCheckResponse::SERVING
                                        : HealthCheckResponse::NOT_SERVING;
}

void HealthService::SetServing(const std::string& name, bool is_serving) {
  const std::lock_guard lock(mutex_);
  const auto [entry, is_new] = served_.try_emplace(name, is_serving);
  if (!is_new && std::exchange(entry->second, is_serving) == is_serving) return;
  for (Watcher* const watcher : watchers_) watcher->Tell();
}

void HealthService::StopServing() {
  const std::lock_guard lock(mutex_);
  has_stopped_ = true;
  for (Watcher* const watcher : watchers_) watcher->Tell();
}

void HealthService::Check(ServerCall& call, const HealthCheckRequest& request,
                          HealthCheckResponse& response) {
  {
    const std::lock_guard lock(mutex_);
    response.set_status(Find(request.service()));
  }
  const bool is_known = response.status() != HealthCheckResponse::SERVICE_UNKNOWN;
  call.Finish(is_known ? grpc::Status::OK
                       : grpc::Status(grpc::StatusCode::NOT_FOUND, "service name unknown"));
}

StreamHandler* HealthService::Watch(ServerStream& stream, const HealthCheckRequest& request) {
  auto* const watcher = new Watcher(*this, stream, request.service());
  const std::lock_guard lock(mutex_);
  watchers_.insert(watcher);
  watcher->Tell();
  return watcher;
}

}  // namespace blixard::rpc
