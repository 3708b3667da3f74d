// Searches random schedules for violations of the guarantees. A single seed prints its timeline.
#include <cstdint>
#include <cstdlib>
#include <iostream>
#include <map>
#include <set>
#include <string>

#include "glog/logging.h"
#include "gtest/gtest.h"
#include "tests/scheduler/guarantees/schedule.h"
#include "tests/scheduler/lifecycle/seed_range.h"

namespace blixard::scheduler::lifecycle::guarantees {
namespace {

struct Occurrences {
  uint64_t first_seed = 0;
  uint64_t seeds = 0;
};

// A search that no longer reaches these situations would pass without checking anything.
void ExpectCoverage(Variant variant, std::map<std::string, uint64_t> coverage, uint64_t seeds) {
  if (variant == Variant::kAffinityGroups) {
    for (const char* name : {"VMs with affinity recovered", "plans of the balancer"})
      EXPECT_GT(coverage[name], seeds / 2) << name;
    return;
  }
  for (const char* name : {"disks released", "fence commands", "guests stopped by automation",
                           "maintenance commands", "VMs recovered"})
    EXPECT_GT(coverage[name], seeds / 2) << name;
  for (const char* name :
       {"drains as predicted", "failovers as predicted", "placements as predicted", "restores",
        "rollouts as predicted", "deletions of protected VMs refused", "stopped VMs drained",
        "VMs on the node without an agent"})
    EXPECT_GT(coverage[name], seeds / 20) << name;
  EXPECT_GT(2 * coverage["rollouts succeeded"], coverage["rollouts started"]);
}

// Runs the schedules 1, 2, ... of the variant for the seeds `stride`, 2 * `stride`, ...
void ExpectOnlyKnownViolations(Variant variant, uint64_t stride) {
  const absl::StatusOr<std::set<std::string>> known = ParseKnownViolations(kKnownViolations);
  ASSERT_TRUE(known.ok()) << known.status();
  const SeedRange seeds = SeedRange::FromEnvironment();
  const bool keeps_going = std::getenv("BLIXARD_KEEP_GOING") != nullptr;
  std::map<std::string, Occurrences> found;
  std::map<std::string, uint64_t> coverage;
  for (uint64_t seed = seeds.first;
       seed < seeds.end() && (keeps_going || !testing::Test::HasFailure()); ++seed) {
    if (seed % stride != 0) continue;
    const SeedScope scope(seed);
    const History history = RunSchedule(seed / stride, variant, /*prints_events=*/seeds.count == 1);
    for (const auto& [name, count] : history.coverage) coverage[name] += count;
    for (const Violation& violation : history.violations) {
      ++found.try_emplace(violation.Key(), Occurrences{.first_seed = seed}).first->second.seeds;
      if (known->contains(violation.Key())) continue;
      if (!keeps_going && !history.prints_events)
        std::cerr << history.timeline.substr(0, violation.timeline_bytes);
      ADD_FAILURE()
          << "seed " << seed << " violates guarantee " << violation.guarantee
          << " (cause: " << violation.cause << "): " << violation.message
          << "\nRepeat it with: tools/simulate_operations --only guarantees --seeds 1 --start "
          << seed;
    }
  }
  for (const auto& [name, count] : coverage) std::cerr << name << ": " << count << "\n";
  for (const auto& [key, each] : found) {
    std::cerr << (known->contains(key) ? "known" : "NEW") << " violation " << key << ": "
              << each.seeds << " seeds, first " << each.first_seed << "\n";
  }
  if (seeds.count < SeedRange::kDefaultCount || testing::Test::HasFailure()) return;
  for (const std::string& key : *known) {
    if (!found.contains(key)) std::cerr << "known, but not found: " << key << "\n";
  }
  ExpectCoverage(variant, coverage, seeds.count / stride);
}

TEST(GuaranteesTest, OnlyKnownViolationsOccur) {
  ExpectOnlyKnownViolations(Variant::kAnyCluster, /*stride=*/1);
}

// With the balancer, a schedule takes about twice as long.
TEST(GuaranteesTest, OnlyKnownViolationsOccurAmongAffinityGroups) {
  ExpectOnlyKnownViolations(Variant::kAffinityGroups, /*stride=*/4);
}

// In these schedules, a rollout blocks only if migrations and load summaries come in a certain
// order.
TEST(GuaranteesTest, DryRunVariesTheOrderOfMigrations) {
  for (const uint64_t seed : {11726, 13530, 654093, 683365}) {
    const History history = RunSchedule(seed);
    for (const Violation& violation : history.violations)
      EXPECT_NE(violation.guarantee, 7) << "seed " << seed << ": " << violation.message;
  }
}

TEST(GuaranteesTest, SeedDeterminesTheHistory) {
  for (const Variant variant : {Variant::kAnyCluster, Variant::kAffinityGroups}) {
    for (uint64_t seed = 1; seed <= 5; ++seed)
      EXPECT_EQ(RunSchedule(seed, variant).timeline, RunSchedule(seed, variant).timeline);
  }
}

TEST(GuaranteesTest, KnownViolationNamesOneCause) {
  EXPECT_EQ(ParseKnownViolations("# comment\n\n5 a-cause: text: more\n").value(),
            std::set<std::string>{"5 a-cause"});
  for (const char* line : {"5: a whole guarantee", "5 unknown: any cause", "5 no-description"})
    EXPECT_FALSE(ParseKnownViolations(line).ok()) << line;
}

}  // namespace
}  // namespace blixard::scheduler::lifecycle::guarantees
