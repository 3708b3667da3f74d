// Runs the checker with several seeds.
#ifndef BLIXARD_TESTS_RAFT_TESTING_EXPECT_CHECKER_H_
#define BLIXARD_TESTS_RAFT_TESTING_EXPECT_CHECKER_H_

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <string>
#include <vector>

#include "raft/testing/state_machine_checker.h"
#include "tests/seed.h"

namespace blixard::raft {

inline constexpr uint64_t kSeeds = 20;

inline std::vector<absl::Status> CheckWithEachSeed(CheckerOptions options,
                                                   uint64_t seeds = kSeeds) {
  std::vector<absl::Status> results;
  options.replay_delay = absl::ZeroDuration();
  options.runs = 1;  // each seed must suffice alone
  for (uint64_t i = 0; i < seeds; ++i) {
    options.seed = TestSeed() * kSeeds + i;
    results.push_back(CheckStateMachine(options));
  }
  return results;
}

inline void ExpectPasses(const CheckerOptions& options) {
  EXPECT_THAT(CheckWithEachSeed(options, 4), testing::Each(absl::OkStatus()));
}

inline void ExpectFinds(const CheckerOptions& options, const std::string& pattern) {
  for (const absl::Status& status : CheckWithEachSeed(options)) {
    EXPECT_EQ(status.code(), absl::StatusCode::kInternal);
    EXPECT_THAT(std::string(status.message()), testing::ContainsRegex(pattern));
  }
}

}  // namespace blixard::raft

#endif  // BLIXARD_TESTS_RAFT_TESTING_EXPECT_CHECKER_H_
