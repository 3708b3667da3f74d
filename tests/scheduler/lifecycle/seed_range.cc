#include "tests/scheduler/lifecycle/seed_range.h"

#include <cstdint>
#include <cstdlib>

#include "absl/strings/numbers.h"
#include "glog/logging.h"

namespace blixard::scheduler::lifecycle {

SeedRange SeedRange::FromEnvironment() {
  const auto read = [](const char* name, uint64_t& value) {
    const char* text = std::getenv(name);
    CHECK(text == nullptr || absl::SimpleAtoi(text, &value)) << name << " must be a number";
  };
  SeedRange range;
  read("BLIXARD_FIRST_SEED", range.first);
  read("BLIXARD_SEEDS", range.count);
  CHECK_GT(range.count, 0U) << "BLIXARD_SEEDS must be positive";
  return range;
}

}  // namespace blixard::scheduler::lifecycle
