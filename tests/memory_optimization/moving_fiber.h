// Checks that run on a fiber which changes its thread at every switch. fiber_test.cc runs them in
// its executable and in a shared object, where compilers reach thread-local variables differently.
#ifndef BLIXARD_TESTS_MEMORY_OPTIMIZATION_MOVING_FIBER_H_
#define BLIXARD_TESTS_MEMORY_OPTIMIZATION_MOVING_FIBER_H_

// Returns how often the named check saw the state of the wrong thread, or -1 for an unknown name.
extern "C" int CountFaultsOnMovingFiber(const char* check);

#endif  // BLIXARD_TESTS_MEMORY_OPTIMIZATION_MOVING_FIBER_H_
