// The README's pool: a test that steady traffic allocates nothing.
#include <gtest/gtest.h>

#include <string>

#include "memory_optimization/expect_allocations.h"
#include "memory_optimization/object_pool.h"

struct Request {
  std::string body;
  void Reset() { body.clear(); }  // runs on release, and keeps the capacity
};

TEST(PoolTest, SteadyRequestsAllocateNothing) {
  blixard::memory::ObjectPool<Request> pool("requests");
  const auto serve = [&pool] { pool.Acquire()->body.assign(1000, 'x'); };
  serve();  // builds the first object
  EXPECT_ALLOCATIONS(0, for (int i = 0; i < 1000; ++i) serve());
}
