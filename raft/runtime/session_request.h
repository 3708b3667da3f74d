// What a client sends so that a request takes effect at most once, however often it is sent: every
// request names its session and its number within it (Ongaro's thesis, section 6.3). The session
// table answers a request that was applied before with what it gave then.
//
// A client registers once and gets its ClientId as the outcome. It numbers its requests 1, 2, 3 and
// so on, and repeats one under the same number until an outcome arrives; at most
// SessionTableOptions::window of them may wait for one. The log hands out each ClientId only once,
// so nobody can bring back a session that was evicted and have a request applied again. A
// registration that is repeated makes one session too many, which is evicted in time.
//
// In a group of raft's feature level 1 a client need not register. It draws its ClientId at random,
// from 2^32 on, and gives terms with each request (repeat_terms.h): up to which number it has been
// answered, and for how long it repeats. There is no window then, nobody is evicted, and what the
// client says it may repeat is remembered for so long. When too much is remembered, new requests
// are refused (SessionRefusal::kBusy). The time comes from a SessionPlanner, which a ReplicaOnDisk
// installs unless it is given another planner.
#ifndef BLIXARD_RAFT_RUNTIME_SESSION_REQUEST_H_
#define BLIXARD_RAFT_RUNTIME_SESSION_REQUEST_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "memory_optimization/linking/abseil_guard.h"
#include "raft/runtime/repeat_terms.h"
#include "raft/runtime/request_id.h"

namespace blixard::raft {

// A request as SessionStateMachine reads it. Bytes: 1 = registration and nothing more, or 2, the
// client's id and the sequence (8 each, little-endian) and the payload; with terms 3, id, sequence,
// answered_through (8), repeat_seconds (4) and the payload.
struct SessionRequest {
  std::optional<RequestId> id = {};  // none = a registration
  absl::string_view payload = {};    // for the state machine behind the sessions
  RepeatTerms terms = {};            // none: of a registered session
};

inline constexpr size_t kSessionRequestOverhead = 17;

// The smallest id that a client may draw for itself.
inline constexpr ClientId kFirstUnregisteredClient{uint64_t{1} << 32};

// Replaces the content of `bytes`; allocates only where it has to grow. CHECKs that a registration
// has no payload, that the id is not 0, or with terms at least kFirstUnregisteredClient, the
// sequence between 1 and kMaxRequestSequence, answered_through below it and repeat_seconds at most
// kMaxRepeatSeconds.
void EncodeSessionRequest(const SessionRequest& request, std::string& bytes);

// `payload` points into `bytes`. kInvalidArgument when it is nothing that EncodeSessionRequest
// writes.
absl::StatusOr<SessionRequest> DecodeSessionRequest(absl::string_view bytes);

// How a request fared. Of the first three it is certain that it was applied, and only once.
enum class SessionStatus : uint8_t {
  kApplied = 0,    // just now
  kRepeated = 1,   // before; the outcome is that of then
  kForgotten = 2,  // before, but its outcome is not remembered any more, or was too long for it
  kExpired = 3,    // behind the session's window: was not applied now; whether it was before is
                   // not remembered
  kUnknownSession = 4,  // evicted, or never registered: was not applied now; register anew, and
                        // treat requests still waiting for an outcome as unknown
  kRegistered = 5,      // the outcome names the client
  kMalformed = 6,       // refused for another reason, and not applied; see SessionRefusal
};

// Only a client that gives terms is told more than kMalformed.
enum class SessionRefusal : uint8_t {
  kNotARequest = 0,  // no session request, or with terms and the group is below feature level 1
  kReused = 1,       // its number stands for another request (from level 1 on)
  kBusy = 2,         // as much is remembered as may be: it may be sent again later
};

// Status byte, then the outcome: of the state machine behind the sessions for kApplied and
// kRepeated, the id in 8 bytes for kRegistered, for kMalformed the refusal in 1 byte unless it is
// 0, otherwise nothing.
struct SessionOutcome {
  SessionStatus status = SessionStatus::kApplied;
  absl::string_view outcome = {};  // points into the bytes decoded; not for kRegistered
  ClientId client = {};            // for kRegistered
  SessionRefusal refusal = {};     // for kMalformed
};

// Replaces the content of `bytes`; allocates only where it has to grow.
void EncodeSessionOutcome(const SessionOutcome& outcome, std::string& bytes);

// kInvalidArgument when `bytes` are nothing that EncodeSessionOutcome writes.
absl::StatusOr<SessionOutcome> DecodeSessionOutcome(absl::string_view bytes);

}  // namespace blixard::raft

#endif  // BLIXARD_RAFT_RUNTIME_SESSION_REQUEST_H_
