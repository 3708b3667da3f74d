#include "tests/simulation/database_checks.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <initializer_list>
#include <string>

#include "raft/core/types.h"
#include "tests/simulation/safety_checks.h"
#include "tests/simulation/virtual_database.h"

namespace blixard::raft {
namespace {

// Each list has the indexes that one replica's database executes.
std::string ViolationOfExecutions(std::initializer_list<std::initializer_list<uint64_t>> replicas) {
  SafetyChecks safety(0);
  DatabaseChecks checks(safety);
  for (const std::initializer_list<uint64_t>& indexes : replicas) {
    VirtualDatabase database;
    for (const uint64_t index : indexes) {
      const EntryId id = {.term = Term{1}, .index = LogIndex{index}};
      checks.OnExecute(ReplicaId{1}, database.content(), {.id = id, .state = {}, .fresh = {}});
      database.Commit({.last = id});
    }
  }
  return safety.violation();
}

TEST(DatabaseChecksTest, EveryDatabaseMustExecuteTheSameEntriesOnce) {
  EXPECT_EQ(ViolationOfExecutions({{2, 3}, {2, 3, 5}, {2}}), "");
  EXPECT_THAT(ViolationOfExecutions({{2, 3, 3}}), testing::HasSubstr("twice"));
  EXPECT_THAT(ViolationOfExecutions({{2, 3, 5}, {2, 5}}), testing::HasSubstr("skips"));
  EXPECT_THAT(ViolationOfExecutions({{2, 5}, {2, 3}}), testing::HasSubstr("skips"));
}

}  // namespace
}  // namespace blixard::raft
