// The hash of texts under a secret of one's own: keys chosen to collide under XXH3 as published, or
// under another table's secret, do not collide here (hash flooding).
#ifndef BLIXARD_MEMORY_OPTIMIZATION_TEXT_TEXT_HASH_H_
#define BLIXARD_MEMORY_OPTIMIZATION_TEXT_TEXT_HASH_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <optional>

#include "absl/strings/string_view.h"
#include "memory_optimization/linking/abseil_guard.h"

namespace blixard::memory {

// Immutable, so thread-safe. Not meant to withstand somebody who knows the secret: keep it in the
// process.
class TextHash {
 public:
  // Without a seed the secret comes from the kernel's random source; a seed makes it reproducible.
  explicit TextHash(std::optional<uint64_t> seed = std::nullopt);

  // XXH3 under the secret, but for the usual lengths.
  uint64_t operator()(absl::string_view text) const;

  // Names of 17 to 32 bytes are hashed inline, with fewer instructions than XXH3: NH (Black,
  // Halevi, Krawczyk, Krovetz, Rogaway: UMAC, CRYPTO 1999) over the first and the last 16 bytes.
  // Over the secrets, two texts of one length have the same NH with a probability of 2^-64,
  // whatever the texts. But NH is linear in each word, so under some secrets sequential keys would
  // cluster in the few bits that a table uses. A final multiplication mixes all bits into those.
  static constexpr bool IsUsualLength(size_t bytes) { return bytes - 17 < 16; }
  uint64_t OfUsualLength(absl::string_view text) const {
    const char* const last = text.data() + text.size() - 16;
    const Wide sum = Product(text.data(), 0) + Product(last, 2);
    return Fold(Wide{Fold(sum) + text.size()} * kGoldenRatio);
  }

 private:
  __extension__ typedef unsigned __int128 Wide;

  static constexpr uint64_t kGoldenRatio = 0x9e3779b97f4a7c15u;

  static uint64_t Fold(Wide value) {
    return static_cast<uint64_t>(value >> 64) ^ static_cast<uint64_t>(value);
  }

  Wide Product(const char* bytes, size_t secret_word) const {
    uint64_t words[2];
    std::memcpy(words, bytes, sizeof(words));
    return Wide{words[0] + secret_[secret_word]} * (words[1] + secret_[secret_word + 1]);
  }

  std::array<uint64_t, 24> secret_;  // XXH3's own default secret is as long
};

}  // namespace blixard::memory

#endif  // BLIXARD_MEMORY_OPTIMIZATION_TEXT_TEXT_HASH_H_
