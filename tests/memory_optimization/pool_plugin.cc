// A plug-in as others write them: pool_plugin_test.cc loads it.
#include <string>

#include "memory_optimization/buffer_pool.h"
#include "memory_optimization/flat_map.h"
#include "memory_optimization/object_pool.h"
#include "memory_optimization/scratch.h"

namespace {

struct Request {
  std::string body;
  void Reset() { body.clear(); }
};

}  // namespace

// How many of `rounds` requests were served.
extern "C" int ServeFromPools(int rounds) {
  static blixard::memory::ObjectPool<Request> pool("requests of a plug-in");
  int served = 0;
  for (int i = 0; i < rounds; ++i) {
    auto request = pool.Acquire();
    request->body.assign(100, 'x');
    served += blixard::memory::BufferPool::Default().AcquireCopy(request->body).ok() ? 1 : 0;
  }
  return served;
}

extern "C" int ServeFromScratch(int rounds) {
  int served = 0;
  for (int i = 0; i < rounds; ++i) {
    const blixard::memory::Scratch<std::string> text;
    text->assign(100, 'x');
    served += text->size() == 100 ? 1 : 0;
  }
  return served;
}

// How many of the numbers below 1,000 are in both of the host's tables.
extern "C" int CountInBoth(const blixard::memory::FlatSet<int>& numbers,
                           const blixard::memory::FlatSet<std::string>& texts) {
  int found = 0;
  for (int i = 0; i < 1000; ++i) {
    found += numbers.contains(i) && texts.contains(std::to_string(i)) ? 1 : 0;
  }
  return found;
}
