// The writing side of byte_reader.h, into room made before: little-endian numbers and texts, one
// after the other, without allocating.
#ifndef BLIXARD_MEMORY_OPTIMIZATION_BYTE_WRITER_H_
#define BLIXARD_MEMORY_OPTIMIZATION_BYTE_WRITER_H_

#include <bit>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <string>

#include "absl/strings/string_view.h"
#include "absl/types/span.h"
#include "memory_optimization/linking/abseil_guard.h"

namespace blixard::memory {

static_assert(std::endian::native == std::endian::little, "numbers are copied as they are");

// Writes sizeof(Number) bytes at `to`, for layouts with fixed places; LoadLittleEndian of
// byte_reader.h is its other side.
template <std::unsigned_integral Number>
void StoreLittleEndian(Number number, char* to) {
  std::memcpy(to, &number, sizeof(Number));
}

template <std::unsigned_integral Number>
void AppendLittleEndian(Number number, std::string& bytes) {
  char little[sizeof(Number)];
  StoreLittleEndian(number, little);
  bytes.append(little, sizeof(Number));
}

// Fills `room` from its front. Ends the program where something does not fit: callers know the size
// beforehand.
class ByteWriter {
 public:
  explicit ByteWriter(absl::Span<char> room)
      : begin_(room.data()), next_(begin_), end_(begin_ + room.size()) {}

  template <std::unsigned_integral Number>
  void Put(Number number) {
    StoreLittleEndian(number, Advance(sizeof(Number)));
  }

  void PutView(absl::string_view content) {
    char* const to = Advance(content.size());
    if (!content.empty()) std::memcpy(to, content.data(), content.size());
  }

  // A length of one byte, then the text, as ByteReader::GetText reads it.
  void PutText(absl::string_view text) {
    if (text.size() > UINT8_MAX) [[unlikely]]
      EndWith("a text of at most 255 bytes", text.size());
    Put(static_cast<uint8_t>(text.size()));
    PutView(text);
  }

  absl::string_view written() const { return {begin_, position()}; }
  size_t position() const { return static_cast<size_t>(next_ - begin_); }
  size_t remaining() const { return static_cast<size_t>(end_ - next_); }

 private:
  [[noreturn]] static void EndWith(const char* want, size_t got);

  char* Advance(size_t bytes) {
    if (bytes > remaining()) [[unlikely]]
      EndWith("no more bytes than there is room for", bytes);
    char* const to = next_;
    next_ += bytes;
    return to;
  }

  char* begin_;
  char* next_;
  char* end_;
};

}  // namespace blixard::memory

#endif  // BLIXARD_MEMORY_OPTIMIZATION_BYTE_WRITER_H_
