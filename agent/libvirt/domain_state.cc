#include "agent/libvirt/domain_state.h"

#include <libvirt/virterror.h>

#include <algorithm>
#include <cstdint>
#include <optional>
#include <thread>

#include "absl/strings/match.h"
#include "agent/libvirt/connection.h"

namespace blixard::agent {
namespace {

using Job = std::optional<Guest>;

// VIR_DOMAIN_PAUSED_API_ERROR of libvirt 9.2: e.g. a migration has failed to resume its source.
constexpr int kPausedAfterApiError = 14;

Guest DescribeTransfer(virTypedParameter* parameters, int count) {
  const auto read = [&](const char* name) {
    unsigned long long value = 0;  // NOLINT(google-runtime-int): libvirt's type
    virTypedParamsGetULLong(parameters, count, name, &value);
    return uint64_t{value};
  };
  Guest guest = {.state = GuestState::kSending, .sent_bytes = read(VIR_DOMAIN_JOB_DATA_PROCESSED)};
  if (const uint64_t total = read(VIR_DOMAIN_JOB_DATA_TOTAL); total > 0) {
    const uint64_t remaining = std::min(read(VIR_DOMAIN_JOB_DATA_REMAINING), total);
    guest.status.migration_percent = static_cast<uint32_t>((total - remaining) * 100 / total);
  }
  return guest;
}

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
        return Job(Guest{.state = GuestState::kReceiving});
      case VIR_ERR_OPERATION_TIMEOUT:
        return Job(Guest{.state = GuestState::kBusy});
      default:
        return LastError("query the domain's job");
    }
  }
  int operation = VIR_DOMAIN_JOB_OPERATION_UNKNOWN;
  virTypedParamsGetInt(parameters, count, VIR_DOMAIN_JOB_OPERATION, &operation);
  const Guest transfer = DescribeTransfer(parameters, count);
  virTypedParamsFree(parameters, count);
  // A backup can last for hours, and leaves the guest running and able to shut down.
  if (type == VIR_DOMAIN_JOB_NONE || operation == VIR_DOMAIN_JOB_OPERATION_BACKUP) return Job();
  if (operation == VIR_DOMAIN_JOB_OPERATION_MIGRATION_OUT) return Job(transfer);
  if (operation == VIR_DOMAIN_JOB_OPERATION_MIGRATION_IN)
    return Job(Guest{.state = GuestState::kReceiving});
  return Job(Guest{.state = GuestState::kBusy});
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
    case kPausedAfterApiError:
      return {.state = GuestState::kDefunct};
    case VIR_DOMAIN_PAUSED_STARTING_UP:
      return {.state = GuestState::kBusy};
    case VIR_DOMAIN_PAUSED_IOERROR:
      return {.state = GuestState::kRunning,
              .detail = "the guest is paused after an I/O error",
              .status = {.pause = Pause::kIoError}};
    default:
      return {.state = GuestState::kRunning,
              .detail = "the guest is paused",
              .status = {.pause = Pause::kPaused},
              // libvirt has no reason for QEMU's state after an internal error of KVM.
              .may_have_crashed = reason == VIR_DOMAIN_PAUSED_UNKNOWN};
  }
}

// A command that QEMU does not answer holds the job lock. This query does not need that lock.
bool IsFrozen(virDomain* domain) {
  constexpr std::chrono::milliseconds kPause(50);
  for (std::chrono::milliseconds waited(0); waited <= kResponseTimeout; waited += kPause) {
    virDomainControlInfo control{};
    if (virDomainGetControlInfo(domain, &control, 0) < 0 ||
        control.state != VIR_DOMAIN_CONTROL_OCCUPIED)
      return false;
    if (std::chrono::milliseconds(control.stateTime) >= kResponseTimeout) return true;
    std::this_thread::sleep_for(kPause);
  }
  return false;
}

absl::StatusOr<Guest> ReadOnce(virDomain* domain) {
  if (IsFrozen(domain))
    return Guest{.state = GuestState::kBusy, .detail = "the guest's process does not respond"};
  const absl::StatusOr<Job> job = ReadJob(domain);
  if (!job.ok()) return job.status();
  if (job->has_value()) return **job;
  int state = VIR_DOMAIN_NOSTATE;
  int reason = 0;
  if (virDomainGetState(domain, &state, &reason, 0) < 0) return LastError("query the domain");
  return ClassifyIdleDomain(static_cast<virDomainState>(state), reason);
}

}  // namespace

Guest ClassifyIdleDomain(virDomainState state, int reason) {
  switch (state) {
    case VIR_DOMAIN_SHUTOFF:
      return {.state = GuestState::kStopped,
              .detail = DescribeShutoff(reason),
              .has_powered_off = reason == VIR_DOMAIN_SHUTOFF_SHUTDOWN,
              .has_migrated = reason == VIR_DOMAIN_SHUTOFF_MIGRATED};
    case VIR_DOMAIN_PMSUSPENDED:
      return {.state = GuestState::kRunning,
              .detail = "the guest has suspended itself",
              .status = {.pause = Pause::kSuspended}};
    case VIR_DOMAIN_CRASHED:
      return {.state = GuestState::kDefunct};
    case VIR_DOMAIN_PAUSED:
      return ClassifyPaused(reason);
    default:
      return {.state = GuestState::kRunning};
  }
}

// libvirt passes on only the text of QEMU's error.
absl::Status ClassifyResume(const absl::Status& result) {
  return absl::StrContains(result.message(), "Resetting the Virtual Machine is required")
             ? absl::DataLossError(result.message())
             : result;
}

absl::StatusOr<Guest> ReadGuestState(virDomain* domain) {
  absl::StatusOr<Guest> guest = ReadOnce(domain);
  // A migration that began between the two queries looks like an abandoned one.
  if (guest.ok() && guest->state == GuestState::kDefunct) return ReadOnce(domain);
  return guest;
}

}  // namespace blixard::agent
