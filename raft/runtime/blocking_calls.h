// Proposals, reads and membership changes for callers that have a thread to wait with.
//
// None may be called from a callback of the same replica (CHECKed). In a callback of another group
// of an rpc::MultiRaft, they fail with kFailedPrecondition where waiting could stop all groups.
//
// In steady state, ProposeAndWait and AwaitReadable allocate only for an error, a request above
// 32 KiB, or an outcome that does not fit a short std::string.
#ifndef BLIXARD_RAFT_RUNTIME_BLOCKING_CALLS_H_
#define BLIXARD_RAFT_RUNTIME_BLOCKING_CALLS_H_

#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "raft/runtime/replica.h"

namespace blixard::raft {

// Proposes `request` and waits for what the state machine says to it. kUnknown: leadership was lost
// on the way, or `limit` passed, so it may be executed, now or later, or never; every other
// error: it is not and never will be. kFailedPrecondition when this replica does not lead (any
// more), otherwise as Replica::Propose. Any thread, but not from a listener.
// Without a limit this may wait as long as a leader keeps its office and cannot apply, as while the
// disk of its log is full. With ReplicaConfig::forwards_proposals, any replica returns the leader's
// outcome or refusal, but shows the write only after AwaitReadable.
absl::StatusOr<std::string> ProposeAndWait(Replica& replica, absl::string_view request,
                                           absl::Duration limit = absl::InfiniteDuration());

// Returns OK once the state machine of this replica shows everything that was committed before the
// call: what is read from it then is linearizable. kUnavailable when no leader confirmed it,
// kDeadlineExceeded when this replica has not applied as far within `limit` (the leader can answer
// while the disk here is full), otherwise as Replica::Read; nothing happened then. Any thread, but
// not from a listener.
absl::Status AwaitReadable(Replica& replica, absl::Duration limit = absl::InfiniteDuration());

// Changes the membership at the leader, and returns once the new members alone can carry on. It
// waits for another change that is in progress, for a learner to catch up before its promotion, and
// before a removal or demotion for a quorum of the resulting voters to be reachable.
// It skips the parts that are in force already, so the call can be repeated after any error.
// As always, kAddLearner demotes a voter.
//
// kFailedPrecondition if this replica does not lead (any more), a new voter is no learner, or a new
// or present voter of the change has lost data. kDeadlineExceeded after `limit`; the change may
// still take effect.
absl::Status ChangeMembersAndWait(Replica& replica, const ConfigurationChange& change,
                                  absl::Duration limit = absl::Minutes(1));

// Asks the leader to hand over to this replica, and returns once it leads. The group takes no
// proposal while the replica catches up. kInvalidArgument if it is no member; kDeadlineExceeded.
absl::Status TakeLeadershipAndWait(Replica& replica, absl::Duration limit = absl::Seconds(5));

}  // namespace blixard::raft

#endif  // BLIXARD_RAFT_RUNTIME_BLOCKING_CALLS_H_
