#include "raft/runtime/session_planner.h"

#include <memory>
#include <optional>
#include <utility>

#include "raft/runtime/pass_through_planner.h"
#include "raft/runtime/sessions/entry_time.h"

namespace blixard::raft {

size_t SessionPlanner::Plan(LogIndex, absl::Span<const absl::string_view> requests,
                            memory::Buffer& payload) {
  payload.Resize(0);
  if (const std::optional<LogTime> applied = sessions_.log_time()) {
    if (!clock_.runs()) clock_.Start(*applied);
    payload.Resize(kEntryTimeBytes);
    StoreEntryTime(clock_.Now(), payload.mutable_data());
  }
  return AppendPassThroughRequests(requests, payload);
}

std::unique_ptr<Planner> MakeDefaultPlanner(const StateMachine& machine, LogClock::Source clock) {
  const SessionStateMachine* const sessions = machine.AsSessions();
  if (sessions == nullptr) return std::make_unique<PassThroughPlanner>();
  return std::make_unique<SessionPlanner>(*sessions, std::move(clock));
}

}  // namespace blixard::raft
