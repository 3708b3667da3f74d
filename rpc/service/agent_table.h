// The node agents that this replica serves, and those that it has refused.
#ifndef BLIXARD_RPC_SERVICE_AGENT_TABLE_H_
#define BLIXARD_RPC_SERVICE_AGENT_TABLE_H_

#include <chrono>
#include <cstddef>
#include <map>
#include <mutex>
#include <string>

#include "absl/container/flat_hash_map.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"

namespace blixard::rpc {

// Thread-safe.
class AgentTable {
 public:
  using Clock = std::chrono::steady_clock;
  // Reasons by node. The empty name stands for agents that have not proved which node they are.
  using Refusals = std::map<std::string, const char*>;

  static constexpr size_t kMaxRefusals = 4096;           // further ones count as anonymous
  static constexpr size_t kMaxAgents = size_t{1} << 18;  // further ones are ignored

  // `reason` is a string literal.
  void RecordRefusal(absl::string_view node, const char* reason);
  Refusals TakeRefusals();

  void RecordHeartbeat(absl::string_view node, absl::Time certificate_expiry,
                       Clock::time_point now);

  // Among the agents with a heartbeat since `since`; it forgets the others.
  absl::Time FindEarliestExpiry(Clock::time_point since);

 private:
  struct Agent {
    Clock::time_point heard_at{};
    absl::Time certificate_expiry{};
  };

  std::mutex mutex_;
  // Guarded by mutex_.
  Refusals refusals_;
  absl::flat_hash_map<std::string, Agent> agents_;
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_SERVICE_AGENT_TABLE_H_
