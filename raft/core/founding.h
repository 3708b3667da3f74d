// The founding mark tells a group from all others until it has an identity.
//
// The identity arrives with feature level 1, once every member has stored an entry. A group can run
// for ever without it, so it must not change any format: older releases are members too.
//
// 1. A leader with an empty log draws the mark, and takes no proposal before its first commit.
// 2. A follower takes its leader's mark, and stores it before the entries that came with it.
// 3. The mark is final at a replica that knows of a commit or holds a proposal. By 1 and 2, a
//    quorum has it then, and so has every later leader. Before that, a rival founder's can replace
//    it.
// 4. A replica with a final mark rejects the messages of any other origin.
// 5. The mark becomes the identity. A leader without the mark would draw another identity, so a
//    follower drops its mark before it lets such a leader raise the level.
//
// A message without an origin is always accepted, since its sender may not have learnt it yet.
#ifndef BLIXARD_RAFT_CORE_FOUNDING_H_
#define BLIXARD_RAFT_CORE_FOUNDING_H_

#include "raft/core/message.h"
#include "raft/core/raft_log.h"
#include "raft/core/types.h"

namespace blixard::raft {

// The sender's identity, or else its founding mark, or kNoIdentity.
inline GroupIdentity OriginOf(const Message& message) {
  return message.identity != kNoIdentity ? message.identity : message.founding_mark();
}

// Whether the log proves that the group has committed its first entry.
bool IsFounded(const RaftLog& log);

}  // namespace blixard::raft

#endif  // BLIXARD_RAFT_CORE_FOUNDING_H_
