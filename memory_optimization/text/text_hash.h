// The hash of texts under a secret of one's own: keys chosen to collide under XXH3 as published, or
// under another table's secret, do not collide here (hash flooding).
#ifndef BLIXARD_MEMORY_OPTIMIZATION_TEXT_TEXT_HASH_H_
#define BLIXARD_MEMORY_OPTIMIZATION_TEXT_TEXT_HASH_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>

#include "absl/strings/string_view.h"
#include "memory_optimization/linking/abseil_guard.h"
#include "memory_optimization/text/text_equal.h"

namespace blixard::memory {

// Immutable, so thread-safe. Not meant to withstand somebody who knows the secret: keep it in the
// process.
class TextHash {
 public:
  // Without a seed the secret comes from the kernel's random source; a seed makes it reproducible.
  explicit TextHash(std::optional<uint64_t> seed = std::nullopt);

  // Up to 64 bytes are hashed inline, with fewer instructions than XXH3: NH (Black, Halevi,
  // Krawczyk, Krovetz, Rogaway: UMAC, CRYPTO 1999) over words from both ends, which may overlap.
  // Over the secrets, two texts of one length have the same NH with a probability of 2^-64,
  // whatever the texts. But NH is linear in each word, so under some secrets sequential keys would
  // cluster in the few bits that a table uses. A final multiplication mixes all bits into those.
  [[gnu::always_inline]] uint64_t operator()(absl::string_view text) const {
    const size_t size = text.size();
    const char* const first = text.data();
    const char* const end = first + size;
    Wide sum = 0;
    if (size > 16) {
      if (size > 64) return WithXxh3(text);
      sum = Product<uint64_t>(first, first + 8, 0) + Product<uint64_t>(end - 16, end - 8, 2);
      if (size > 32) {
        sum +=
            Product<uint64_t>(first + 16, first + 24, 4) + Product<uint64_t>(end - 32, end - 24, 6);
      }
    } else if (size >= 8) {
      sum = Product<uint64_t>(first, end - 8, 0);
    } else if (size >= 4) {
      sum = Product<uint32_t>(first, end - 4, 0);
    } else {
      return WithXxh3(text);
    }
    return Fold(Wide{Fold(sum) + size} * kGoldenRatio);
  }

 private:
  __extension__ typedef unsigned __int128 Wide;

  static constexpr uint64_t kGoldenRatio = 0x9e3779b97f4a7c15u;

  static uint64_t Fold(Wide value) {
    return static_cast<uint64_t>(value >> 64) ^ static_cast<uint64_t>(value);
  }

  template <class Word>
  Wide Product(const char* left, const char* right, size_t secret_word) const {
    return Wide{internal::LoadWord<Word>(left) + secret_[secret_word]} *
           (internal::LoadWord<Word>(right) + secret_[secret_word + 1]);
  }
  uint64_t WithXxh3(absl::string_view text) const;

  std::array<uint64_t, 24> secret_;  // XXH3's own default secret is as long
};

}  // namespace blixard::memory

#endif  // BLIXARD_MEMORY_OPTIMIZATION_TEXT_TEXT_HASH_H_
