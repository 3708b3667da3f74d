// Runs guests as persistent libvirt domains.
#ifndef BLIXARD_AGENT_LIBVIRT_LIBVIRT_HYPERVISOR_H_
#define BLIXARD_AGENT_LIBVIRT_LIBVIRT_HYPERVISOR_H_

#include <cstdint>
#include <functional>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "agent/libvirt/connection.h"
#include "agent/libvirt/cpu_features.h"
#include "agent/libvirt/domain_sampler.h"
#include "agent/libvirt/domain_usage.h"
#include "agent/libvirt/host_topology.h"
#include "agent/libvirt/termination_log.h"
#include "agent/reconcile/host.h"
#include "agent/reconcile/hypervisor.h"

namespace blixard::agent {

struct LibvirtOptions {
  std::string uri{};
  std::string template_directory{};
  HostOverrides host{};
  std::string migration_uri{};           // of this host; empty: no migration in either direction
  uint32_t migration_bandwidth_mib = 0;  // per second and migration; 0: unlimited
  bool migrates_directly = false;        // from QEMU to QEMU over TLS, instead of through libvirtd
};

// Each operation on a guest opens its own connection. libvirtd serves only five calls per
// connection at a time, so on a shared one a few blocked calls would stall all others.
class LibvirtHypervisor final : public Hypervisor {
 public:
  explicit LibvirtHypervisor(LibvirtOptions options) : options_(std::move(options)) {}

  absl::StatusOr<Host> ReadHost() const override;
  absl::StatusOr<ActiveGuests> ListActive() override;
  HostFeatures ReadFeatures() override;
  std::vector<VmId> TakeChanged() override;
  std::vector<DefinedGuest> ListDefined() override;
  absl::Status Mark(const Assignment& assignment) override;
  absl::StatusOr<Guest> Inspect(const Assignment& assignment) override;
  absl::Status Start(const Assignment& assignment) override;
  absl::Status Adjust(const Assignment& assignment) override;
  absl::Status Resume(VmId vm) override;
  absl::Status Shutdown(VmId vm) override;
  absl::Status Kill(VmId vm) override;
  absl::Status Remove(const Assignment& assignment) override;
  absl::Status CheckReceive(const Assignment& assignment) override;
  absl::Status Send(const Assignment& assignment) override;
  absl::Status CancelSend(VmId vm) override;
  absl::StatusOr<std::map<VmId, GuestUsage>> ReadUsage() override;

 private:
  // Calls `use` only for the agent's own domain, and otherwise returns kNotFound.
  absl::Status WithDomain(VmId vm, const std::function<absl::Status(virDomain*)>& use) const;
  absl::StatusOr<std::string> BuildXml(const Assignment& assignment) const;
  absl::Status ReadDefinition(virDomain* domain, const Assignment& assignment, Guest& guest) const;
  absl::Status ReadMigratability(virDomain* domain, GuestStatus& status) const;
  HostCpu host_cpu() const;
  absl::Status PinVcpus(virDomain* domain, const Assignment& assignment) const;
  absl::Status CheckMigratable(const Assignment& assignment) const;
  absl::StatusOr<ActiveGuests> Scan();

  const LibvirtOptions options_;
  UsageReader usage_;

  mutable std::mutex cpu_mutex_;
  HostCpu cpu_;  // read whenever the scan connects

  std::mutex scan_mutex_;
  Connection scan_connection_;
  TerminationLog terminations_;  // on that connection
  // By the ID of an active domain, which libvirtd does not reuse while it runs.
  std::map<unsigned, std::optional<VmId>> owners_;
  DomainSampler sampler_;
};

}  // namespace blixard::agent

#endif  // BLIXARD_AGENT_LIBVIRT_LIBVIRT_HYPERVISOR_H_
