// Notices changes of definitions, snapshots and addresses, for which libvirt has no events.
#ifndef BLIXARD_AGENT_LIBVIRT_DOMAIN_SAMPLER_H_
#define BLIXARD_AGENT_LIBVIRT_DOMAIN_SAMPLER_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "agent/libvirt/connection.h"
#include "agent/reconcile/assignment.h"
#include "agent/reconcile/report.h"

namespace blixard::agent {

// Reads each domain about once a minute, and more often soon after its start, when it gets its
// address. Not thread-safe.
class DomainSampler {
 public:
  // Reads those that are new, started or stopped, and a few of those that are due.
  void Sample(const std::vector<Domain>& domains, Clock::time_point now);
  std::vector<VmId> TakeChanged() { return std::exchange(changed_, {}); }
  std::vector<VmId> ListStoppedWithChangedDisks() const;
  std::vector<DefinedGuest> ListDefined() const;

 private:
  struct Entry {
    unsigned id = 0;  // libvirt's, which changes at each start and stop
    Clock::time_point since{};
    Clock::time_point due{};
    size_t hash = 0;
    bool has_snapshots = false;
    bool is_stopped_with_changed_disks = false;
    uint64_t round = 0;                   // in which it was last listed
    std::optional<DefinedGuest> guest{};  // unless the domain is not an agent's
  };

  void Read(VmId vm, virDomain* domain, Clock::time_point now);

  std::map<VmId, Entry> entries_;
  std::vector<VmId> changed_;
  uint64_t round_ = 0;
};

}  // namespace blixard::agent

#endif  // BLIXARD_AGENT_LIBVIRT_DOMAIN_SAMPLER_H_
