#include "memory_optimization/text/text_hash.h"

#include <sys/random.h>

#define XXH_INLINE_ALL
#include <xxhash.h>

#include <random>

#include "memory_optimization/split_mix.h"

namespace blixard::memory {
TextHash::TextHash(std::optional<uint64_t> seed) {
  // Up to 256 bytes come whole or not at all once the kernel's source is ready.
  if (!seed && getrandom(secret_.data(), sizeof(secret_), 0) == sizeof(secret_)) return;
  SplitMix random(seed ? *seed : std::random_device()());
  for (uint64_t& word : secret_) word = random.Next();
}

uint64_t TextHash::WithXxh3(absl::string_view text) const {
  return XXH3_64bits_withSecret(text.data(), text.size(), secret_.data(), sizeof(secret_));
}

}  // namespace blixard::memory
