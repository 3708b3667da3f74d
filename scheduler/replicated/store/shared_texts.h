// Texts that rows of shared pages name by a number of four bytes: equal ones once, for as long as
// somebody holds them. They stand in shared pages themselves, so that a snapshot has them too.
#ifndef BLIXARD_SCHEDULER_REPLICATED_STORE_SHARED_TEXTS_H_
#define BLIXARD_SCHEDULER_REPLICATED_STORE_SHARED_TEXTS_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include "absl/strings/string_view.h"
#include "absl/types/span.h"
#include "raft/runtime/sessions/reused_rows.h"
#include "raft/runtime/sessions/shared_pages.h"
#include "scheduler/state/position_index.h"

namespace blixard::scheduler {

// 0 is the empty text. Numbers are this object's own: they never enter log, digest or snapshot.
using TextNumber = uint32_t;

namespace internal {

struct TextPiece {
  uint32_t next = 0;
  std::array<char, 60> bytes;
};
struct TextRow {
  // Of its content, the same on every replica.
  uint64_t hash_high = 0;
  uint64_t hash_low = 0;
  uint32_t holders = 0;
  uint32_t size : 31 = 0;    // of what `front` and the pieces hold
  uint32_t is_list : 1 = 0;  // they hold the TextNumbers of the text's parts
  uint32_t rest = 0;         // where `front` is too short: the first TextPiece
  std::array<char, 36> front;
};
static_assert(sizeof(TextRow) == 64);

}  // namespace internal

// Tells texts apart for digests: equal on every replica. 0 for the empty text.
struct TextHash {
  uint64_t high = 0;
  uint64_t low = 0;
};

// The texts as of one moment, independent of what they were taken from, on any thread.
class SharedTextsImage {
 public:
  // Replaces what `text` held.
  void Read(TextNumber number, std::string& text) const;

 private:
  friend class SharedTexts;

  raft::SharedPages<internal::TextRow> rows_;
  raft::SharedPages<internal::TextPiece> pieces_;
};

// Not thread-safe. Allocates only beyond the peak.
class SharedTexts {
 public:
  static constexpr TextNumber kNone = PositionIndex::kNotFound;

  SharedTexts() { rows_.Take(); }  // 0 is the empty text's

  // The number of an equal text; each call is undone by one of Release.
  TextNumber Hold(absl::string_view text);
  // Like Hold, but cuts the text at these ascending offsets, and shares each part with other texts.
  TextNumber HoldInParts(absl::string_view text, absl::Span<const size_t> cuts);
  void Release(TextNumber number);

  TextNumber Find(absl::string_view text) const;  // kNone: nobody holds it
  void Read(TextNumber number, std::string& text) const;
  TextHash hash(TextNumber number) const {
    if (number == 0) return {};
    return {.high = rows_.rows[number].hash_high, .low = rows_.rows[number].hash_low};
  }

  SharedTextsImage Freeze() const;
  size_t size() const { return by_content_.size(); }

 private:
  bool Equals(TextNumber number, absl::string_view text) const;
  std::optional<TextNumber> HoldAgain(absl::string_view text);
  TextNumber Add(absl::string_view text, absl::string_view stored);

  raft::ReusedRows<internal::TextRow> rows_;
  raft::ReusedRows<internal::TextPiece> pieces_;
  PositionIndex by_content_;
};

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_REPLICATED_STORE_SHARED_TEXTS_H_
