// The keyed string hashes must spread sequential keys like a random function does, under every
// secret. A hash that is linear in its input does so under most secrets and clusters under a few.
#include "memory_optimization/text/text_hash.h"

#include <gtest/gtest.h>

#include <cstddef>
#include <cstdint>
#include <cstring>
#include <string>
#include <vector>

namespace blixard::memory {
namespace {

constexpr uint64_t kSeeds = 32;
constexpr size_t kKeys = 2048;
constexpr size_t kCells = size_t{1} << 14;
// The count is close to Poisson with a mean of 128, so twice the mean is 11 standard deviations.
constexpr size_t kMaxCollisions = 2 * (kKeys * kKeys / 2 / kCells);

// Keys of `bytes` zero bytes, except for a 16-bit counter at `offset`.
struct KeyFamily {
  size_t bytes;
  size_t offset;
};

// Counts the pairs of keys that agree in the bits a table uses: the low bits, which select the
// bucket, and the high bits, which form the tag.
size_t CountCollisions(const TextHash& hash, KeyFamily family) {
  std::vector<uint16_t> cells(kCells);
  std::string key(family.bytes, '\0');
  size_t collisions = 0;
  for (size_t i = 0; i < kKeys; ++i) {
    const auto counter = static_cast<uint16_t>(i);
    std::memcpy(&key[family.offset], &counter, sizeof(counter));
    const uint64_t value = hash(key);
    collisions += cells[((value << 7) | (value >> 57)) % kCells]++;
  }
  return collisions;
}

TEST(TextHashTest, SpreadsSequentialKeys) {
  for (uint64_t seed = 0; seed < kSeeds; ++seed) {
    const TextHash hash(seed);
    for (const size_t bytes : {2u, 4u, 6u, 8u, 12u, 16u, 18u, 32u, 40u, 64u, 66u}) {
      for (size_t offset = 0; offset < bytes; offset += 2) {
        ASSERT_LT(CountCollisions(hash, {.bytes = bytes, .offset = offset}), kMaxCollisions)
            << "seed " << seed << ", " << bytes << " bytes, counter at offset " << offset;
      }
    }
  }
}

TEST(TextHashTest, EveryByteAndTheLengthCount) {
  const TextHash hash(1);
  for (size_t length = 1; length <= 80; ++length) {
    const std::string text(length, '\0');
    EXPECT_NE(hash(text), hash(text.substr(1))) << length;
    for (size_t i = 0; i < length; ++i) {
      std::string other = text;
      other[i] = 1;
      EXPECT_NE(hash(text), hash(other)) << length << ", byte " << i;
    }
  }
}

}  // namespace
}  // namespace blixard::memory
