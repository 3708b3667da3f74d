// The operations that reconciliation needs from a hypervisor.
#ifndef BLIXARD_AGENT_RECONCILE_HYPERVISOR_H_
#define BLIXARD_AGENT_RECONCILE_HYPERVISOR_H_

#include <cstdint>
#include <map>
#include <string>
#include <vector>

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
  bool has_powered_off = false;   // of kStopped; both are lost when the hypervisor restarts
  bool has_migrated = false;
  uint64_t sent_bytes = 0;  // of kSending
  uint32_t mac_prefix = 0;
  GuestStatus status{};  // without a departure
};

// Each value changes when the guest is restarted, and is negative while it does not execute. A
// stopped guest is listed too if its disks were changed, so that a restored cluster cannot overlook
// them.
using ActiveGuests = std::map<VmId, int64_t>;

// Sees and changes only guests that an agent created. Thread-safe. Any call may block indefinitely,
// and one that failed may still take effect, so only Inspect tells the outcome.
class Hypervisor {
 public:
  virtual ~Hypervisor() = default;

  virtual absl::StatusOr<Host> ReadHost() const = 0;
  // Cheap enough to poll.
  virtual absl::StatusOr<ActiveGuests> ListActive() = 0;
  // Guests whose disks or addresses the calls of ListActive have found changed since the last call.
  virtual std::vector<VmId> TakeChanged() = 0;
  virtual absl::StatusOr<Guest> Inspect(const Assignment& assignment) = 0;

  // Durably records the generation, then boots the guest.
  virtual absl::Status Start(const Assignment& assignment) = 0;
  // Applies the assignment to a running guest. The error says what it could not apply.
  virtual absl::Status Adjust(const Assignment& assignment) = 0;
  // Resumes a paused guest, or wakes a suspended one.
  virtual absl::Status Resume(VmId vm) = 0;
  // Resumes it if necessary, and asks it to power off.
  virtual absl::Status Shutdown(VmId vm) = 0;
  virtual absl::Status Kill(VmId vm) = 0;
  // Removes the definition of a stopped guest and keeps its disks. Removal::kDeleted also removes
  // firmware and TPM state that is local to the host.
  virtual absl::Status Remove(const Assignment& assignment) = 0;

  // Says why this host cannot accept the guest by live migration.
  virtual absl::Status CheckReceive(const Assignment& assignment) = 0;
  // Returns when the live migration has ended.
  virtual absl::Status Send(const Assignment& assignment) = 0;
  virtual absl::Status CancelSend(VmId vm) = 0;
};

}  // namespace blixard::agent

#endif  // BLIXARD_AGENT_RECONCILE_HYPERVISOR_H_
