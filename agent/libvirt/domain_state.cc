#include "agent/libvirt/domain_state.h"

#include <libvirt/virterror.h>

#include <optional>

#include "agent/libvirt/connection.h"

namespace blixard::agent {
namespace {

using Job = std::optional<GuestState>;

// The query takes the domain's job lock, so it also waits for a start that an earlier agent process
// requested, and for a restarted libvirtd to finish recovering the domain.
absl::StatusOr<Job> ReadJob(virDomain* domain) {
  int type = VIR_DOMAIN_JOB_NONE;
  virTypedParameter* parameters = nullptr;
  int count = 0;
  if (virDomainGetJobStats(domain, &type, &parameters, &count, 0) < 0) {
    switch (virGetLastErrorCode()) {
      case VIR_ERR_OPERATION_INVALID:  // the domain is inactive
      case VIR_ERR_NO_SUPPORT:         // the driver has no jobs
        return Job();
      case VIR_ERR_OPERATION_UNSUPPORTED:  // only the source of a migration has statistics
        return Job(GuestState::kReceiving);
      case VIR_ERR_OPERATION_TIMEOUT:
        return Job(GuestState::kBusy);
      default:
        return LastError("query the domain's job");
    }
  }
  int operation = VIR_DOMAIN_JOB_OPERATION_UNKNOWN;
  virTypedParamsGetInt(parameters, count, VIR_DOMAIN_JOB_OPERATION, &operation);
  virTypedParamsFree(parameters, count);
  if (type == VIR_DOMAIN_JOB_NONE) return Job();
  if (operation == VIR_DOMAIN_JOB_OPERATION_MIGRATION_OUT) return Job(GuestState::kSending);
  if (operation == VIR_DOMAIN_JOB_OPERATION_MIGRATION_IN) return Job(GuestState::kReceiving);
  return Job(GuestState::kBusy);
}

const char* DescribeShutoff(int reason) {
  switch (reason) {
    case VIR_DOMAIN_SHUTOFF_SHUTDOWN:
      return "the guest powered off";
    case VIR_DOMAIN_SHUTOFF_DESTROYED:
      return "the guest was killed";
    case VIR_DOMAIN_SHUTOFF_CRASHED:
      return "the guest crashed";
    case VIR_DOMAIN_SHUTOFF_FAILED:
      return "the guest failed to start";
    default:
      return "";
  }
}

Guest ClassifyPaused(int reason) {
  switch (reason) {
    case VIR_DOMAIN_PAUSED_MIGRATION:
    case VIR_DOMAIN_PAUSED_CRASHED:
      return {.state = GuestState::kDefunct};
    case VIR_DOMAIN_PAUSED_STARTING_UP:
      return {.state = GuestState::kBusy};
    case VIR_DOMAIN_PAUSED_IOERROR:
      return {.state = GuestState::kRunning, .detail = "the guest is paused after an I/O error"};
    default:
      return {.state = GuestState::kRunning, .detail = "the guest is paused"};
  }
}

absl::StatusOr<Guest> ReadOnce(virDomain* domain) {
  const absl::StatusOr<Job> job = ReadJob(domain);
  if (!job.ok()) return job.status();
  if (job->has_value()) return Guest{.state = **job};
  int state = VIR_DOMAIN_NOSTATE;
  int reason = 0;
  if (virDomainGetState(domain, &state, &reason, 0) < 0) return LastError("query the domain");
  return ClassifyIdleDomain(static_cast<virDomainState>(state), reason);
}

}  // namespace

Guest ClassifyIdleDomain(virDomainState state, int reason) {
  switch (state) {
    case VIR_DOMAIN_SHUTOFF:
      return {.state = GuestState::kStopped, .detail = DescribeShutoff(reason)};
    case VIR_DOMAIN_CRASHED:
      return {.state = GuestState::kDefunct};
    case VIR_DOMAIN_PAUSED:
      return ClassifyPaused(reason);
    default:
      return {.state = GuestState::kRunning};
  }
}

absl::StatusOr<Guest> ReadGuestState(virDomain* domain) {
  absl::StatusOr<Guest> guest = ReadOnce(domain);
  // A migration that began between the two queries looks like an abandoned one.
  if (guest.ok() && guest->state == GuestState::kDefunct) return ReadOnce(domain);
  return guest;
}

}  // namespace blixard::agent
