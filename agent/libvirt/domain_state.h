// Classifies a domain by its libvirt job and state.
#ifndef BLIXARD_AGENT_LIBVIRT_DOMAIN_STATE_H_
#define BLIXARD_AGENT_LIBVIRT_DOMAIN_STATE_H_

#include <libvirt/libvirt.h>

#include <chrono>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "agent/reconcile/hypervisor.h"

namespace blixard::agent {

// After this long without a response, a guest's process counts as frozen, and the guest as kBusy.
inline constexpr std::chrono::milliseconds kResponseTimeout = std::chrono::seconds(5);

// Waits up to libvirt's job timeout (30 s) for a start in progress. Does not set start_generation.
absl::StatusOr<Guest> ReadGuestState(virDomain* domain);

// For a domain without a job. `reason` is as virDomainGetState returns it.
Guest ClassifyIdleDomain(virDomainState state, int reason);

// Turns QEMU's refusal to resume a guest that needs a reset into kDataLoss.
absl::Status ClassifyResume(const absl::Status& result);

}  // namespace blixard::agent

#endif  // BLIXARD_AGENT_LIBVIRT_DOMAIN_STATE_H_
