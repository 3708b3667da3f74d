// Which formats a group has agreed on. Its log, messages and snapshots hold nothing that is above
// its level, so members of different versions understand each other, and each can go back to the
// version before. The leader raises the level once every member knows the next one; it never falls.
#ifndef BLIXARD_RAFT_CORE_FEATURE_LEVEL_H_
#define BLIXARD_RAFT_CORE_FEATURE_LEVEL_H_

#include <algorithm>
#include <cstdint>

#include "absl/status/status.h"
#include "memory_optimization/linking/abseil_guard.h"

namespace blixard::raft {

struct FeatureLevel {
  uint32_t raft = 0;           // of this library, see kNewestRaftLevel
  uint32_t state_machine = 0;  // of the embedder's commands and snapshots

  bool operator==(const FeatureLevel&) const = default;

  // Whoever knows this level understands a group of `other`.
  bool Covers(const FeatureLevel& other) const {
    return raft >= other.raft && state_machine >= other.state_machine;
  }
};

// kFailedPrecondition naming both when a program that knows `known` meets a group of `group`.
absl::Status CheckKnown(const FeatureLevel& known, const FeatureLevel& group);

// 1: the group has an identity (configuration.h), and every voter has stored something once.
inline constexpr uint32_t kNewestRaftLevel = 1;

// What both know.
inline FeatureLevel CommonLevel(const FeatureLevel& a, const FeatureLevel& b) {
  return {.raft = std::min(a.raft, b.raft),
          .state_machine = std::min(a.state_machine, b.state_machine)};
}

inline FeatureLevel HigherLevel(const FeatureLevel& a, const FeatureLevel& b) {
  return {.raft = std::max(a.raft, b.raft),
          .state_machine = std::max(a.state_machine, b.state_machine)};
}

}  // namespace blixard::raft

#endif  // BLIXARD_RAFT_CORE_FEATURE_LEVEL_H_
