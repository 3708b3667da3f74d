// The operations that reconciliation needs from a hypervisor (docs/embedding_agent.md).
#ifndef BLIXARD_AGENT_RECONCILE_HYPERVISOR_H_
#define BLIXARD_AGENT_RECONCILE_HYPERVISOR_H_

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "agent/reconcile/assignment.h"
#include "agent/reconcile/host.h"
#include "memory_optimization/linking/abseil_guard.h"

namespace blixard::agent {

enum class GuestState {
  kAbsent,   // it has no definition on this host
  kStopped,  // it has no process
  // It has a process but must never execute again: it crashed, or a migration ended without
  // resuming it, in which case the other end may have written to its disks.
  kDefunct,
  kRunning,  // includes guests that are paused and may resume
  kSending,
  kReceiving,
  kBusy,  // another operation is in progress, possibly one of an earlier agent process
};

enum class Pause { kNone, kPaused, kIoError, kSuspended };

// Mirrors GuestStatus in rpc/proto/placement.proto.
struct GuestStatus {
  Pause pause = Pause::kNone;
  std::string mac_address{};  // only if it is not the assigned one
  std::vector<std::string> ip_addresses{};
  std::string changed_disks{};
  std::string departure{};
  std::string local_state{};
  std::optional<uint32_t> migration_percent{};
  std::string migration_blocker{};          // why the running guest cannot migrate live
  std::vector<std::string> cpu_features{};  // of the running guest; empty: unknown
  std::string console{};                    // a command that opens it on the host
  std::string boot_log{};                   // the path of the console's output
  // Whether a writable disk is on a local file system. Unset: unchanged.
  std::optional<bool> on_local_file_system{};

  bool operator==(const GuestStatus&) const = default;
};

struct HostFeatures {
  std::vector<std::string> cpu{};  // all that a guest can have here; empty: unknown
  bool backs_huge_pages = false;   // Start follows Assignment::huge_page_mib

  bool operator==(const HostFeatures&) const = default;
};

// Only `state` is required.
struct Guest {
  GuestState state = GuestState::kAbsent;
  uint64_t start_generation = 0;  // of the last attempt to start it
  std::string detail{};           // why it is stopped, paused or busy
  bool has_powered_off = false;   // of kStopped; both are lost when the hypervisor restarts
  bool has_migrated = false;
  uint64_t sent_bytes = 0;  // of kSending
  uint32_t mac_prefix = 0;
  GuestStatus status{};  // without a departure
  // The Assignment::owner_id that it was marked with, or empty. Unset: the hypervisor has no marks.
  std::optional<std::string> owner_id{};
  // It is paused, and only Resume can tell whether it has crashed. The agent tries that once.
  bool may_have_crashed = false;
};

// Mirrors UnknownGuest in rpc/proto/placement.proto.
struct DefinedGuest {
  VmId vm{};
  std::string name{};  // TENANT/NAME
  std::string owner_id{};
  bool is_stopped = false;
  uint64_t start_generation = 0;
  // As in the assignment of that start. 0 or empty: unknown.
  uint32_t vcpu_milli = 0;
  uint32_t memory_mib = 0;
  uint32_t disk_gib = 0;
  std::string template_name{};

  bool operator==(const DefinedGuest&) const = default;
};

// Each value changes when the guest is restarted, and is negative while it does not execute. A
// stopped guest is listed too if its disks were changed, so that a restored cluster cannot overlook
// them.
using ActiveGuests = std::map<VmId, int64_t>;

struct GuestUsage {
  int64_t instance = 0;  // changes when the guest is restarted
  // Since then, summed over its threads: the time that they ran, and that they waited for a CPU.
  std::chrono::nanoseconds cpu_demand{0};
  std::optional<uint32_t> memory_mib{};  // that it occupies on the host
};

// Sees and changes only guests that an agent created. Thread-safe, and throws nothing. Any call may
// block indefinitely, and one that failed may still take effect, so only Inspect tells the outcome.
//
// Later releases add only methods that have a default.
class Hypervisor {
 public:
  virtual ~Hypervisor() = default;

  virtual absl::StatusOr<Host> ReadHost() const = 0;
  // Called every second. While it fails, the node is unhealthy and gets no VMs.
  virtual absl::StatusOr<ActiveGuests> ListActive() = 0;
  virtual absl::StatusOr<Guest> Inspect(const Assignment& assignment) = 0;
  // Boots the guest. If it keeps definitions, it first stores the generation durably.
  virtual absl::Status Start(const Assignment& assignment) = 0;
  // Resumes it if necessary, and asks it to power off.
  virtual absl::Status Shutdown(VmId vm) = 0;
  virtual absl::Status Kill(VmId vm) = 0;

  // Removes the definition of a stopped guest and keeps its disks. Removal::kDeleted also removes
  // firmware and TPM state that is local to the host. The default suits a hypervisor that keeps no
  // definitions, whose Inspect never returns kAbsent.
  virtual absl::Status Remove(const Assignment&) { return Unsupported("definitions"); }
  // Called after each ListActive.
  virtual HostFeatures ReadFeatures() { return {}; }
  // Guests whose disks or addresses the calls of ListActive have found changed since the last call.
  virtual std::vector<VmId> TakeChanged() { return {}; }
  // The guests that had a definition at the last ListActive, by ID, including stopped ones.
  virtual std::vector<DefinedGuest> ListDefined() { return {}; }
  // Stores the owner ID with a guest that has none. A hypervisor that sets Guest::owner_id must
  // also do so in Start, and carry the mark along in Send.
  virtual absl::Status Mark(const Assignment&) { return Unsupported("ownership marks"); }
  // Applies the assignment to a running guest. The error says what it could not apply. By default,
  // a resize takes effect at the next start.
  virtual absl::Status Adjust(const Assignment&) { return absl::OkStatus(); }
  // Resumes a paused guest, or wakes a suspended one. kDataLoss, if Guest::may_have_crashed: it
  // has crashed, so the agent kills it.
  virtual absl::Status Resume(VmId) { return Unsupported("resuming"); }

  // Says why this host cannot accept the guest by live migration.
  virtual absl::Status CheckReceive(const Assignment&) { return Unsupported("migration"); }
  // Returns when the live migration to `peer_address` has ended.
  virtual absl::Status Send(const Assignment&) { return Unsupported("migration"); }
  virtual absl::Status CancelSend(VmId) { return Unsupported("cancelling a migration"); }

  // Of the guests that have a process. Called once per load interval. A guest that is left out is
  // not measured, so the balancer does not move it.
  virtual absl::StatusOr<std::map<VmId, GuestUsage>> ReadUsage() {
    return std::map<VmId, GuestUsage>();
  }

 private:
  static absl::Status Unsupported(const std::string& what) {
    return absl::UnimplementedError("the hypervisor does not support " + what);
  }
};

}  // namespace blixard::agent

#endif  // BLIXARD_AGENT_RECONCILE_HYPERVISOR_H_
