// Client sessions in front of any state machine that takes its requests as PassThroughPlanner
// writes them: what a client repeats is answered and not applied again.
#ifndef BLIXARD_RAFT_RUNTIME_SESSION_STATE_MACHINE_H_
#define BLIXARD_RAFT_RUNTIME_SESSION_STATE_MACHINE_H_

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "raft/core/feature_level.h"
#include "raft/core/types.h"
#include "raft/runtime/log_clock.h"
#include "raft/runtime/remembered_requests.h"
#include "raft/runtime/session_request.h"
#include "raft/runtime/session_table.h"
#include "raft/runtime/snapshot_stream.h"
#include "raft/runtime/state_machine.h"

namespace blixard::raft {

// What clients that give terms may have remembered, all together. A new request beyond it is
// refused.
inline constexpr uint64_t kMaxRememberedBytes = uint64_t{256} << 20;

// Every request is a SessionRequest, every outcome a SessionOutcome (session_request.h). `inner` is
// called once per entry that holds anything new, with the payloads of those requests alone, and
// knows nothing of clients. Used like any state machine: by one thread at a time. Allocates nothing
// once its buffers have reached the size of the largest entry.
class SessionStateMachine : public StateMachine {
 public:
  // `inner` must outlive this. CHECKs CheckSessionTableOptions. `max_remembered_bytes` too is the
  // same on every replica and from one life to the next.
  SessionStateMachine(StateMachine& inner, const SessionTableOptions& options,
                      uint64_t max_remembered_bytes = kMaxRememberedBytes);

  // An entry that is not what PassThroughPlanner writes ends where it stops making sense: what
  // every replica skips in the same way harms no one.
  void Apply(EntryId id, absl::string_view payload, OutcomeSink& outcomes) override;

  // Encodes the table at once (at its bounds a few milliseconds), then freezes what is behind it.
  std::unique_ptr<StateView> Freeze() override;

  // The table's errors (SessionTable::Decode) or those of the state machine behind it.
  absl::Status Restore(SnapshotSource& source) override;
  uint32_t newest_level() const override { return inner_.newest_level(); }
  // From raft's level 1 on clients may give terms, and a number that comes with another request is
  // refused: what it stands for is known by a checksum.
  void SetLevel(const FeatureLevel& level) override;
  DurableStateMachine* AsDurable() override { return inner_.AsDurable(); }
  const SessionStateMachine* AsSessions() const override { return this; }

  const SessionTable& sessions() const { return sessions_; }

  // As of the entry applied last; none below raft's level 1. Thread-safe.
  std::optional<LogTime> log_time() const;

 private:
  class NewOutcomes;

  // A request of the entry being applied that has no answer yet.
  struct Waiting {
    RequestId id;
    size_t position = 0;  // in the entry
    bool answered = false;
    bool with_terms = false;
  };

  void Admit(absl::string_view request, size_t position, LogIndex at, OutcomeSink& outcomes);
  void AdmitRequest(const SessionRequest& request, size_t position, LogIndex at,
                    OutcomeSink& outcomes);
  void AdmitWithTerms(const SessionRequest& request, size_t position, OutcomeSink& outcomes);
  void Refuse(SessionRefusal refusal, size_t position, OutcomeSink& outcomes);
  std::optional<absl::string_view> FindOutcome(const Waiting& request);
  void PublishTime();
  void AnswerNew(Waiting& request, absl::string_view outcome, OutcomeSink& outcomes);
  void AnswerRepeated(const Waiting& request, OutcomeSink& outcomes);
  void Answer(size_t position, const SessionOutcome& outcome, OutcomeSink& outcomes);

  StateMachine& inner_;
  SessionTable sessions_;
  const uint64_t max_remembered_bytes_;
  std::optional<RememberedRequests> remembered_;  // of clients that give terms; from level 1 on
  std::atomic<int64_t> published_time_{-1};       // for log_time; below 0: none
  bool has_logged_malformed_ = false;

  // Of the entry being applied; kept for their capacity.
  std::vector<Waiting> new_;  // in the order in which `inner_` sees them
  std::vector<Waiting> repeated_;
  std::string new_payload_;
  std::string answer_;
  std::string kept_outcome_;
};

}  // namespace blixard::raft

#endif  // BLIXARD_RAFT_RUNTIME_SESSION_STATE_MACHINE_H_
