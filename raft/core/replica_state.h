// What a replica knows in every role.
#ifndef BLIXARD_RAFT_CORE_REPLICA_STATE_H_
#define BLIXARD_RAFT_CORE_REPLICA_STATE_H_

#include <cstdint>
#include <utility>

#include "raft/core/configuration.h"
#include "raft/core/feature_level.h"
#include "raft/core/founding.h"
#include "raft/core/message.h"
#include "raft/core/outbox.h"
#include "raft/core/raft_log.h"
#include "raft/core/raw_node_config.h"
#include "raft/core/ready_queue.h"
#include "raft/core/snapshot_meta.h"
#include "raft/core/types.h"

namespace blixard::raft {

// Of RawNode, which lends it to the Leader while there is one.
struct ReplicaState {
  const RawNodeConfig config;
  RaftLog log;
  Term term;
  LogIndex applied;
  SnapshotMeta snapshot;  // newest durable one
  ReadyQueue ready;

  Configuration configuration = {};  // as of configuration_index <= what is handed out
  LogIndex configuration_index = {};
  GroupIdentity first_identity = kNoIdentity;  // as the log of its start shows it to be committed
  LogIndex confirmed_change = {};              // see RawNode::confirmed_change

  GroupIdentity founding_mark = kNoIdentity;  // see founding.h

  uint64_t ticks = 0;  // in this life
  uint64_t clock = 0;  // the same, and those that the owner left out; for leases

  bool IsVoter() const { return configuration.HasVoter(config.id); }

  // Known before the entry that brought it is applied again, so that a replica which was given
  // another group's disk is no member of both for a moment.
  GroupIdentity identity() const {
    return configuration.identity == kNoIdentity ? first_identity : configuration.identity;
  }

  // Whether it has a founding mark that is not final yet.
  bool IsFounding() const { return founding_mark != kNoIdentity && !IsFounded(log); }
  GroupIdentity origin() const {
    return identity() != kNoIdentity || IsFounding() ? identity() : founding_mark;
  }
  void StoreFoundingMark(GroupIdentity mark) {
    if (std::exchange(founding_mark, mark) != mark) ready.StoreFoundingMark(mark);
  }

  // Until which tick somebody counts as active who is heard from now.
  uint64_t ActiveUntil() const { return ticks + config.election_ticks; }

  // What this replica would have its group raised to.
  FeatureLevel WantedLevel() const {
    return config.holds_level ? configuration.feature_level : config.newest_level;
  }

  // A message of the present term, to be filled; `outbox` is one of `ready`.
  Message& Send(Outbox& outbox, MessageType type, ReplicaId to) {
    Message& message = outbox.Add();
    message.type = type;
    message.cluster = config.cluster;
    message.identity = identity();
    message.set_founding_mark(origin());
    message.from = config.id;
    message.to = to;
    message.term = term;
    return message;
  }
};

}  // namespace blixard::raft

#endif  // BLIXARD_RAFT_CORE_REPLICA_STATE_H_
