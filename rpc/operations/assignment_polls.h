// The long polls of ListAssignments.
//
// One thread reads the change feed once for all polls, and lists a node again only if a change
// names it. An idle node costs nothing per log entry.
#ifndef BLIXARD_RPC_OPERATIONS_ASSIGNMENT_POLLS_H_
#define BLIXARD_RPC_OPERATIONS_ASSIGNMENT_POLLS_H_

#include <atomic>
#include <chrono>
#include <map>
#include <mutex>
#include <string>
#include <vector>

#include "rpc/monitoring/repeating_thread.h"
#include "rpc/operations/service_parts.h"
#include "rpc/proto/operations.pb.h"
#include "rpc/server/handler.h"

namespace blixard::rpc {

// Thread-safe. Outlives the server.
class AssignmentPolls {
 public:
  explicit AssignmentPolls(const ServiceParts& parts);

  // Finishes `call` now or later. The caller has confirmed a linearizable read.
  void Start(ServerCall& call, const v1::ListAssignmentsRequest& request,
             v1::ListAssignmentsResponse& response);

  // The same, but it confirms the read itself, with one ReadIndex for all polls of the last 50 ms.
  // Idle agents then cost the leader almost nothing.
  void ConfirmAndStart(ServerCall& call, const v1::ListAssignmentsRequest& request,
                       v1::ListAssignmentsResponse& response);

  size_t size() const;  // open polls

 private:
  using Clock = std::chrono::steady_clock;
  struct Poll {
    ServerCall* call;
    const v1::ListAssignmentsRequest* request;
    v1::ListAssignmentsResponse* response;
    Clock::time_point deadline;
  };

  bool AwaitsSkip();
  void Tick();
  void ConfirmReads();
  // All of these need mutex_.
  bool TryFinish(const Poll& poll, Clock::time_point now) const;
  void FinishChanged(Clock::time_point now);
  void FinishExpired(Clock::time_point now);

  const ServiceParts parts_;
  std::atomic<bool> has_skipped_ = false;
  // Held from listing a node until its poll is stored, so that no change slips in between.
  mutable std::mutex mutex_;
  std::multimap<std::string, Poll> polls_;  // by node
  std::vector<Poll> unconfirmed_;           // their deadlines are those of the confirmation
  Clock::time_point leader_seen_at_;
  raft::LogIndex scanned_;
  Clock::time_point next_sweep_;
  RepeatingThread thread_;  // last, because it uses the other members
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_OPERATIONS_ASSIGNMENT_POLLS_H_
