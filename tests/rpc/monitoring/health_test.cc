#include "rpc/monitoring/health.h"

#include <gtest/gtest.h>

#include <array>

#include "absl/status/status.h"

namespace blixard::rpc {
namespace {

std::array<bool, 3> Served(const raft::ReplicaStatus& status, const absl::Status& read = {}) {
  const Health health = HealthOf(status, read, {});
  return {health.runs.ok(), health.reads.ok(), health.writes.ok()};
}

TEST(HealthTest, WhatIsServedFollowsFromTheStatus) {
  raft::ReplicaStatus status;
  status.node.id = raft::ReplicaId{2};
  EXPECT_EQ(Served(status), (std::array{true, false, false})) << "nobody leads";
  status.node.leader = raft::ReplicaId{1};
  EXPECT_EQ(Served(status), (std::array{true, true, false}));
  status.node.leader = raft::ReplicaId{2};
  EXPECT_EQ(Served(status), (std::array{true, true, true}));
  EXPECT_FALSE(HealthOf(status, {}, {.awaits_members = true}).writes.ok());
  EXPECT_EQ(Served(status, absl::UnavailableError("")), (std::array{true, false, false}));
  status.space = {.directory = "/data", .free_bytes = 1, .wanted_bytes = 2};
  EXPECT_EQ(Served(status), (std::array{true, true, false})) << "changes are refused";
  status.failure = absl::InternalError("fsync");
  EXPECT_EQ(Served(status), (std::array{false, false, false}));
}

TEST(HealthTest, StalledLeaderFailsEveryProbe) {
  raft::ReplicaStatus status;
  status.node.id = status.node.leader = raft::ReplicaId{1};
  status.stall = "a log write has not finished for 11s";
  EXPECT_EQ(Served(status), (std::array{false, false, false}));
}

}  // namespace
}  // namespace blixard::rpc
