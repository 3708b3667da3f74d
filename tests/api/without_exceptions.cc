// The templates of the memory library can be used, not only included, with -fno-exceptions.
#include <gtest/gtest.h>

#include <string>

#include "memory_optimization/arc_cache.h"
#include "memory_optimization/flat_map.h"
#include "memory_optimization/object_pool.h"

namespace blixard::memory {
namespace {

struct Request {
  void Reset() { body.clear(); }  // not noexcept
  std::string body;
};

TEST(PublicHeadersTest, TemplatesWorkWithoutExceptions) {
  ObjectPool<Request> pool("requests");
  pool.Acquire()->body = "used";
  EXPECT_EQ(pool.Acquire()->body, "");
  ArcCache<std::string, int> cache({.max_entries = 1});
  EXPECT_EQ(**cache.GetOrCreate("one", [] { return 1; }), 1);
  FlatMap<std::string, int> map = {{"one", 1}};
  EXPECT_EQ(map.at("one"), 1);
}

}  // namespace
}  // namespace blixard::memory
