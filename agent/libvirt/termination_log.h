// Remembers the domains whose QEMU was ended by a signal. Their state says "shutdown", as if the
// guest had powered off, and only libvirt's event tells the difference.
#ifndef BLIXARD_AGENT_LIBVIRT_TERMINATION_LOG_H_
#define BLIXARD_AGENT_LIBVIRT_TERMINATION_LOG_H_

#include <memory>
#include <mutex>
#include <set>
#include <string>

#include "agent/libvirt/connection.h"

namespace blixard::agent {

// Starts libvirt's event loop, which runs until the process ends. Call it before any connection
// is opened. Without it, no log records anything.
void StartEventLoop();

// Only Contains may be called from several threads at once.
class TerminationLog {
 public:
  ~TerminationLog() { Unsubscribe(); }

  // One connection at a time. Unsubscribe before it is closed.
  void Subscribe(virConnect* connection);
  void Unsubscribe();
  bool Contains(const std::string& domain_name) const;

 private:
  // Shared with libvirt, which may deliver an event after Unsubscribe.
  struct Names {
    std::mutex mutex{};
    std::set<std::string> terminated{};
  };
  static int OnEvent(virConnect* connection, virDomain* domain, int event, int detail, void* names);

  const std::shared_ptr<Names> names_ = std::make_shared<Names>();
  virConnect* connection_ = nullptr;
  int subscription_ = -1;
};

}  // namespace blixard::agent

#endif  // BLIXARD_AGENT_LIBVIRT_TERMINATION_LOG_H_
