// Bugs that simulated worlds notice within a few seeds, each by another of their means: what stands
// on disks, votes, commits, states, answers, requests that never end, clusters that do not recover.
// tools/mutate asks for all of them.
#include <glog/logging.h>
#include <gtest/gtest.h>
#include <sys/wait.h>

#include <cstdint>
#include <cstdlib>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "tests/mutation/active_bug.h"
#include "tests/mutation/mutation_table.h"

namespace blixard::raft {
namespace {

constexpr uint64_t kSeeds = 30;  // several times what the slowest of them takes

bool Fails(int bug, uint64_t seed) {
  const std::string command = absl::StrCat(
      "BLIXARD_MUTATION=", bug, " tests/mutation/simulate --history=/dev/null --seeds 1 --start ",
      seed, " >/dev/null 2>&1");
  const int status = std::system(command.c_str());
  CHECK(WIFEXITED(status) && WEXITSTATUS(status) <= 1) << command;
  return WEXITSTATUS(status) == 1;
}

TEST(SimulatorNoticeTest, BugsAreNoticedWithinAFewSeeds) {
  for (const char* name :
       {"kS2CountsOneTooFew", "kS3KeepsOldMembership", "kS7ForgetsVote", "kS12TruncatesSuffix",
        "kS15CountsUnstable", "kS16ForgetsPages", "kS18TakesStaleFrames", "kS19ForgetsSync",
        "kS19ForgetsDirectorySync", "kS19PromisesBeforeSync", "kS20ReplayKeepsConflictingLog",
        "kS22LearnersVote", "kS24AnswersBeforeApply", "kS24AppliesRepeated",
        "kS24SnapshotForgetsSessions", "kL8RefusesAfterElection", "kL10WindowLeaks",
        "kL14ForgetsProposals", "kF1FoundsWithoutMark"}) {
    uint64_t seed = 1;
    while (seed <= kSeeds && !Fails(NumberOfBug(name), seed)) ++seed;
    EXPECT_LE(seed, kSeeds) << name << " was not noticed";
  }
}

TEST(SimulatorNoticeTest, WithoutABugNothingIsNoticed) {
  for (uint64_t seed = 1; seed <= kSeeds; ++seed) EXPECT_FALSE(Fails(mutation::kNoBug, seed));
}

}  // namespace
}  // namespace blixard::raft
