// The node agent inside your own process, over your own hypervisor (docs/embedding_agent.md).
#ifndef BLIXARD_AGENT_EMBEDDED_AGENT_H_
#define BLIXARD_AGENT_EMBEDDED_AGENT_H_

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "agent/reconcile/hypervisor.h"
#include "agent/reconcile/templates.h"
#include "rpc/client/placement_client.h"

namespace blixard::agent {

struct EmbeddedAgentOptions {
  std::string node{};  // unique in the cluster
  // Given to the Send of other hosts as `peer_address`. Empty: no live migration to this host.
  std::string migration_address{};
  // Null: the node accepts any template, but no VM with user data.
  Templates* templates = nullptr;
  absl::Duration stop_timeout = absl::FromChrono(kDefaultStopTimeout);  // before a guest is killed
  absl::Duration stall_timeout = absl::Seconds(15);  // before a stalled migration is cancelled
  // Binds the node to this host, so that a second host with its name is refused. Up to 63 of
  // A-Z a-z 0-9 . _ - that survive a reboot and come from the host itself. Empty: any host may
  // join.
  std::string host_id{};
  // Of up to 16 parts of the host. A clone with the same `host_id` and none of them is refused too.
  std::vector<uint64_t> hardware_ids{};
};

// Registers the host, keeps its lease, and drives its guests towards their assignments, on threads
// of its own. It retries while the cluster or the hypervisor is down.
class EmbeddedAgent {
 public:
  // Does not wait for the cluster. `client` needs the role of the node or of an operator. It, the
  // hypervisor and the templates must outlive the agent. kInvalidArgument: no node, or a timeout
  // over a day. What the cluster refuses, such as an invalid name, is logged and retried.
  static absl::StatusOr<std::unique_ptr<EmbeddedAgent>> Start(rpc::PlacementClient& client,
                                                              Hypervisor& hypervisor,
                                                              const EmbeddedAgentOptions& options);

  // Waits for calls of the hypervisor that are in progress, and leaves the guests running.
  ~EmbeddedAgent();

 private:
  class Parts;
  explicit EmbeddedAgent(std::unique_ptr<Parts> parts);

  const std::unique_ptr<Parts> parts_;
};

}  // namespace blixard::agent

#endif  // BLIXARD_AGENT_EMBEDDED_AGENT_H_
