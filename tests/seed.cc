#include "tests/seed.h"

#include <glog/logging.h>

#include <cstdint>
#include <cstdlib>
#include <string_view>

#include "absl/strings/numbers.h"

namespace blixard {

uint32_t TestSeed() {
  const char* const text = std::getenv("BLIXARD_TEST_SEED");
  if (text == nullptr || *text == '\0') return 1;
  uint32_t seed = 0;
  CHECK(absl::SimpleAtoi(text, &seed)) << "BLIXARD_TEST_SEED: want 0 to 4294967295, got " << text;
  return seed;
}

uint64_t SeedCount(uint64_t full) {
  const char* const text = std::getenv("BLIXARD_SEARCHES");
  return text != nullptr && std::string_view(text) == "short" ? (full + 19) / 20 : full;
}

}  // namespace blixard
