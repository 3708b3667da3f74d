#include "rpc/service/agent_table.h"

#include <algorithm>
#include <utility>

namespace blixard::rpc {

void AgentTable::RecordRefusal(absl::string_view node, const char* reason) {
  const std::lock_guard lock(mutex_);
  refusals_[refusals_.size() < kMaxRefusals ? std::string(node) : ""] = reason;
}

AgentTable::Refusals AgentTable::TakeRefusals() {
  const std::lock_guard lock(mutex_);
  return std::exchange(refusals_, {});
}

void AgentTable::RecordHeartbeat(absl::string_view node, absl::Time certificate_expiry,
                                 Clock::time_point now) {
  const std::lock_guard lock(mutex_);
  if (agents_.size() < kMaxAgents || agents_.contains(node))
    agents_[node] = {now, certificate_expiry};
}

absl::Time AgentTable::FindEarliestExpiry(Clock::time_point since) {
  const std::lock_guard lock(mutex_);
  absl::erase_if(agents_, [&](const auto& entry) { return entry.second.heard_at < since; });
  absl::Time earliest = absl::InfiniteFuture();
  for (const auto& [node, agent] : agents_) earliest = std::min(earliest, agent.certificate_expiry);
  return earliest;
}

}  // namespace blixard::rpc
