#include "tests/scheduler/lifecycle/seed_range.h"

#include <unistd.h>

#include <cstdint>
#include <cstdlib>
#include <iostream>

#include "absl/strings/numbers.h"
#include "glog/logging.h"
#include "tests/seed.h"

namespace blixard::scheduler::lifecycle {

SeedRange SeedRange::FromEnvironment() {
  const auto read = [](const char* name, uint64_t& value) {
    const char* text = std::getenv(name);
    CHECK(text == nullptr || absl::SimpleAtoi(text, &value)) << name << " must be a number";
  };
  SeedRange range = {.count = SeedCount(kDefaultCount)};
  read("BLIXARD_FIRST_SEED", range.first);
  read("BLIXARD_SEEDS", range.count);
  CHECK_GT(range.count, 0U) << "BLIXARD_SEEDS must be positive";
  return range;
}

SeedScope::SeedScope(uint64_t seed) {
  std::cerr << "seed " << seed << "\n";
  ::alarm(300);
}

SeedScope::~SeedScope() { ::alarm(0); }

}  // namespace blixard::scheduler::lifecycle
