// Requests of a busy, clumsy client: few names, so that they collide; repeats; bytes that are no
// request.
#ifndef BLIXARD_TESTS_SCHEDULER_REPLICATED_RANDOM_REQUESTS_H_
#define BLIXARD_TESTS_SCHEDULER_REPLICATED_RANDOM_REQUESTS_H_

#include <cstdint>
#include <random>
#include <string>
#include <vector>

#include "raft/runtime/repeat_terms.h"
#include "scheduler/replicated/format/patches.h"
#include "scheduler/replicated/format/request.h"

namespace blixard::scheduler {

// Deterministic by its seed.
class RandomRequests {
 public:
  enum class Clients {
    kSilent,  // as they were before clients gave terms; each id stands for one request
    kMixed,   // some give terms, and ids are used again for other requests
    kModern,  // the same, and half of the requests have a body: the group must be raised
    kLevel3,  // the same, with patches, groups of tenants and scoped IDs
  };

  explicit RandomRequests(uint64_t seed, Clients clients = Clients::kSilent)
      : random_(seed), clients_(clients) {}

  std::string Next();

 private:
  Request NewRequest(std::string& name);
  void AddBody(Request& request, std::string& name);
  void AddPatch(Request& request, std::string& name);
  NodePatch NewNodePatch();
  VmPatch NewVmPatch();
  bool OneIn(uint64_t times) { return random_() % times == 0; }
  uint32_t Below(size_t limit) { return static_cast<uint32_t>(random_() % limit); }
  void AddTraits(Request& request);
  void AddBatch(Request& request);
  Resources VmSize();

  raft::RepeatTerms NewTerms();

  std::mt19937_64 random_;
  const Clients clients_;
  uint64_t sequence_ = 0;
  std::string tenant_;  // of the latest request, which points to them
  std::string body_;
  std::vector<std::string> sent_;
};

}  // namespace blixard::scheduler

#endif  // BLIXARD_TESTS_SCHEDULER_REPLICATED_RANDOM_REQUESTS_H_
