// The text of a key inside its cache entry: short ones stand in the entry itself, so that comparing
// one costs no cache line of its own.
#ifndef BLIXARD_MEMORY_OPTIMIZATION_CACHE_ARC_CACHE_TEXT_H_
#define BLIXARD_MEMORY_OPTIMIZATION_CACHE_ARC_CACHE_TEXT_H_

#include <array>
#include <cstddef>
#include <cstring>
#include <memory>

#include "absl/strings/string_view.h"
#include "memory_optimization/text/text_equal.h"

namespace blixard::memory::internal {

// Immutable; movable as long as nobody looks at it.
class EntryText {
 public:
  static constexpr size_t kInlineBytes = 24;

  explicit EntryText(absl::string_view text) : size_(text.size()) {
    if (size_ > kInlineBytes) long_ = std::make_unique<char[]>(size_);
    if (size_ > 0)
      std::memcpy(size_ > kInlineBytes ? long_.get() : short_.data(), text.data(), size_);
  }

  absl::string_view view() const { return {data(), size_}; }
  bool Equals(absl::string_view text) const {
    return text.size() == size_ && EqualBytes(data(), text.data(), size_);
  }

 private:
  const char* data() const { return size_ > kInlineBytes ? long_.get() : short_.data(); }

  size_t size_;
  std::unique_ptr<char[]> long_;
  std::array<char, kInlineBytes> short_;
};

}  // namespace blixard::memory::internal

#endif  // BLIXARD_MEMORY_OPTIMIZATION_CACHE_ARC_CACHE_TEXT_H_
