#include "agent/libvirt/termination_log.h"

#include <memory>
#include <mutex>
#include <string>
#include <thread>
#include <utility>

namespace blixard::agent {

void StartEventLoop() {
  if (virEventRegisterDefaultImpl() < 0) return;
  std::thread([] {
    while (virEventRunDefaultImpl() == 0) {
    }
  }).detach();
}

void TerminationLog::Subscribe(virConnect* connection) {
  using Shared = std::shared_ptr<Names>;
  auto* const names = new Shared(names_);
  connection_ = connection;
  // libvirt takes every kind of callback as one type.
  const auto callback =
      reinterpret_cast<virConnectDomainEventGenericCallback>(reinterpret_cast<void (*)()>(OnEvent));
  subscription_ = virConnectDomainEventRegisterAny(
      connection, nullptr, VIR_DOMAIN_EVENT_ID_LIFECYCLE, callback, names,
      [](void* shared) { delete static_cast<Shared*>(shared); });
  if (subscription_ < 0) delete names;
}

void TerminationLog::Unsubscribe() {
  if (subscription_ >= 0)
    virConnectDomainEventDeregisterAny(connection_, std::exchange(subscription_, -1));
}

bool TerminationLog::Contains(const std::string& domain_name) const {
  const std::lock_guard lock(names_->mutex);
  return names_->terminated.contains(domain_name);
}

int TerminationLog::OnEvent(virConnect* /*connection*/, virDomain* domain, int event, int detail,
                            void* names) {
  Names& log = **static_cast<std::shared_ptr<Names>*>(names);
  const std::lock_guard lock(log.mutex);
  if (event == VIR_DOMAIN_EVENT_SHUTDOWN && detail == VIR_DOMAIN_EVENT_SHUTDOWN_HOST)
    log.terminated.insert(virDomainGetName(domain));
  if (event == VIR_DOMAIN_EVENT_STARTED || event == VIR_DOMAIN_EVENT_UNDEFINED)
    log.terminated.erase(virDomainGetName(domain));
  return 0;
}

}  // namespace blixard::agent
