// Reads what the agent's guests use of their host.
#ifndef BLIXARD_AGENT_LIBVIRT_DOMAIN_USAGE_H_
#define BLIXARD_AGENT_LIBVIRT_DOMAIN_USAGE_H_

#include <libvirt/libvirt.h>

#include <chrono>
#include <cstddef>
#include <functional>
#include <future>
#include <map>
#include <mutex>
#include <optional>
#include <utility>
#include <vector>

#include "absl/types/span.h"
#include "agent/libvirt/connection.h"
#include "agent/libvirt/domain_state.h"
#include "agent/reconcile/hypervisor.h"

namespace blixard::agent {

// Converts one domain's statistics. Returns nullopt if they have no CPU time.
std::optional<GuestUsage> ParseUsage(absl::Span<virTypedParameter> statistics);

// Blocks for as long as the guest's process is frozen.
std::optional<GuestUsage> QueryUsage(virDomain* domain);

// Queries each guest with a deadline, so that a frozen one does not hide the others. libvirt cannot
// cancel a query, so a late one stays on a thread of its own. Thread-safe.
class UsageReader {
 public:
  // Each late query occupies one of libvirtd's 20 workers. With this many, the other guests are
  // measured by their CPU time alone, for which libvirt does not ask their processes.
  static constexpr size_t kMaxLateQueries = 4;

  using Query = std::function<std::optional<GuestUsage>(virDomain*)>;

  explicit UsageReader(Query query = QueryUsage,
                       std::chrono::milliseconds timeout = kResponseTimeout)
      : query_(std::move(query)), timeout_(timeout) {}

  // Leaves out the guests whose query has failed or is late.
  std::map<VmId, GuestUsage> Read(std::map<VmId, Domain> guests);
  // The guests whose query has become late since the last call. Does not wait for Read.
  std::vector<VmId> TakeUnresponsive();

 private:
  std::optional<GuestUsage> QueryInTime(VmId vm, Domain domain);

  const Query query_;
  const std::chrono::milliseconds timeout_;
  std::mutex read_mutex_;
  std::map<VmId, std::future<std::optional<GuestUsage>>> late_;
  std::mutex unresponsive_mutex_;
  std::vector<VmId> unresponsive_;
};

}  // namespace blixard::agent

#endif  // BLIXARD_AGENT_LIBVIRT_DOMAIN_USAGE_H_
