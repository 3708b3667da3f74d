// The operations that reconciliation needs from a hypervisor.
#ifndef BLIXARD_AGENT_RECONCILE_HYPERVISOR_H_
#define BLIXARD_AGENT_RECONCILE_HYPERVISOR_H_

#include <cstdint>
#include <map>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "agent/reconcile/assignment.h"
#include "agent/reconcile/host.h"

namespace blixard::agent {

enum class GuestState {
  kAbsent,
  kStopped,
  // It has a process but must never execute again: it crashed, or a migration ended without
  // resuming it, in which case the other end may have written to its disks.
  kDefunct,
  kRunning,  // includes guests that are paused and may resume
  kSending,
  kReceiving,
  kBusy,  // another operation is in progress, possibly one of an earlier agent process
};

struct Guest {
  GuestState state = GuestState::kAbsent;
  uint64_t start_generation = 0;  // of the last attempt to start it
  std::string detail{};           // why it is stopped or paused
};

// Each value is opaque, and changes when the guest is restarted, paused or resumed.
using ActiveGuests = std::map<VmId, int64_t>;

// Sees and changes only guests that an agent created. Thread-safe. Any call may block indefinitely,
// and one that failed may still take effect, so only Inspect tells the outcome.
class Hypervisor {
 public:
  virtual ~Hypervisor() = default;

  virtual absl::StatusOr<Host> ReadHost() const = 0;
  // Cheap enough to poll.
  virtual absl::StatusOr<ActiveGuests> ListActive() = 0;
  virtual absl::StatusOr<Guest> Inspect(VmId vm) = 0;

  // Durably records the generation, then boots the guest.
  virtual absl::Status Start(const Assignment& assignment) = 0;
  // Applies the assignment to a running guest. The error says what it could not apply.
  virtual absl::Status Adjust(const Assignment& assignment) = 0;
  // Asks the guest to power off.
  virtual absl::Status Shutdown(VmId vm) = 0;
  virtual absl::Status Kill(VmId vm) = 0;
  // Removes the definition of a stopped guest and keeps its disks.
  virtual absl::Status Remove(VmId vm) = 0;

  // Says why this host cannot accept the guest by live migration.
  virtual absl::Status CheckReceive(const Assignment& assignment) = 0;
  // Returns when the live migration has ended.
  virtual absl::Status Send(const Assignment& assignment) = 0;
  virtual absl::Status CancelSend(VmId vm) = 0;
};

}  // namespace blixard::agent

#endif  // BLIXARD_AGENT_RECONCILE_HYPERVISOR_H_
