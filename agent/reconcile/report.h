// What a node reports. These mirror the node API in rpc/proto/operations.proto.
#ifndef BLIXARD_AGENT_RECONCILE_REPORT_H_
#define BLIXARD_AGENT_RECONCILE_REPORT_H_

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "agent/reconcile/assignment.h"
#include "agent/reconcile/hypervisor.h"
#include "agent/reconcile/templates.h"

namespace blixard::agent {

using Clock = std::chrono::steady_clock;

// kUnknown updates only the message.
enum class ReportedState { kUnknown, kRunning, kStopping, kStopped, kMigrating, kFailed };

enum class Exit { kNone, kPoweredOff, kAborted };

struct GuestReport {
  VmId vm{};
  uint64_t generation = 0;
  ReportedState state = ReportedState::kUnknown;
  std::string message{};
  std::optional<GuestStatus> status{};  // unset: unchanged
  Exit exit = Exit::kNone;
  bool prepared = false;
  bool released = false;
  uint32_t mac_prefix = 0;
  DiskReport disks{};
  bool killed = false;  // because it did not shut down in time

  bool operator==(const GuestReport&) const = default;
};

struct HostStatus {
  std::string problem{};
  std::optional<std::vector<TemplateStatus>> templates{};  // unset until they have been listed
  HostFeatures features{};
  std::string low_space{};

  bool operator==(const HostStatus&) const = default;
};

struct NodeReport {
  std::vector<GuestReport> guests{};
  // Active guests without an assignment. Setting it also says that every guest has been examined.
  std::optional<std::vector<VmId>> unknown{};
  std::optional<HostStatus> host{};
  std::vector<DefinedGuest> unassigned{};  // with `unknown`; includes stopped guests

  bool empty() const { return guests.empty() && !unknown && !host; }
};

}  // namespace blixard::agent

#endif  // BLIXARD_AGENT_RECONCILE_REPORT_H_
