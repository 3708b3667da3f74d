// A random call of each public method of Scheduler that is not const, apart from Load and
// assignment. every_method_test fails until a new method is listed.
#ifndef BLIXARD_TESTS_SCHEDULER_CHANGES_RANDOM_CALLS_H_
#define BLIXARD_TESTS_SCHEDULER_CHANGES_RANDOM_CALLS_H_

#include <cstdint>
#include <vector>

#include "absl/strings/string_view.h"
#include "scheduler/core/scheduler.h"
#include "tests/scheduler/changes/random_arguments.h"

namespace blixard::scheduler {

struct RandomCall {
  absl::string_view method;  // listed once for each overload
  // Only `method` may change what Save writes, so that no other call hides a missing record.
  void (*run)(Scheduler& scheduler, RandomArguments& random);
  uint32_t weight = 2;  // for PickCall; 0 for slow calls, and those that no rollback undoes
};

// The methods that can change what Save writes, and those that cannot.
const std::vector<RandomCall>& MutatingCalls();
const std::vector<RandomCall>& OtherCalls();

// Picks from both lists, by weight.
const RandomCall& PickCall(RandomArguments& random);

}  // namespace blixard::scheduler

#endif  // BLIXARD_TESTS_SCHEDULER_CHANGES_RANDOM_CALLS_H_
