// The faults that a schedule injects. Each ends by itself. To add one, list it in ListFaults.
#ifndef BLIXARD_TESTS_SCHEDULER_GUARANTEES_FAULTS_H_
#define BLIXARD_TESTS_SCHEDULER_GUARANTEES_FAULTS_H_

#include <vector>

#include "tests/scheduler/guarantees/random.h"
#include "tests/scheduler/guarantees/site.h"

namespace blixard::scheduler::lifecycle::guarantees {

using Fault = void (*)(Site& site, Random& random);

// A fault that appears several times is more frequent.
std::vector<Fault> ListFaults();

}  // namespace blixard::scheduler::lifecycle::guarantees

#endif  // BLIXARD_TESTS_SCHEDULER_GUARANTEES_FAULTS_H_
