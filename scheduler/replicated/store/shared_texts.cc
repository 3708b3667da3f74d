#include "scheduler/replicated/store/shared_texts.h"

#include <glog/logging.h>
#include <xxhash.h>

#include <algorithm>

#include "absl/functional/function_ref.h"
#include "absl/strings/strip.h"
#include "memory_optimization/byte_reader.h"
#include "memory_optimization/byte_writer.h"

namespace blixard::scheduler {
namespace {

using internal::TextPiece;
using internal::TextRow;

using Rows = raft::SharedPages<TextRow>;
using Pieces = raft::SharedPages<TextPiece>;

static_assert(sizeof(TextRow::front) % sizeof(TextNumber) == 0 &&
              sizeof(TextPiece::bytes) % sizeof(TextNumber) == 0);

// Calls `visit` with each run of the row's own bytes until it returns false.
bool ForEachRun(const Pieces& pieces, const TextRow& row, const auto& visit) {
  const size_t in_front = std::min<size_t>(row.size, row.front.size());
  if (!visit(absl::string_view(row.front.data(), in_front))) return false;
  uint32_t next = row.rest;
  for (size_t left = row.size - in_front; left > 0;) {
    const TextPiece& piece = pieces[next];
    const size_t size = std::min(left, piece.bytes.size());
    if (!visit(absl::string_view(piece.bytes.data(), size))) return false;
    left -= size;
    next = piece.next;
  }
  return true;
}

// Requires row.is_list.
bool ForEachNumber(const Pieces& pieces, const TextRow& row, const auto& visit) {
  return ForEachRun(pieces, row, [&](absl::string_view run) {
    for (memory::ByteReader numbers(run); numbers.remaining() > 0;) {
      if (!visit(numbers.Get<TextNumber>())) return false;
    }
    return true;
  });
}

// Calls `visit` with each run of the text until it returns false.
bool ForEachPart(const Rows& rows, const Pieces& pieces, TextNumber number,
                 absl::FunctionRef<bool(absl::string_view)> visit) {
  if (number == 0) return true;
  if (!rows[number].is_list) return ForEachRun(pieces, rows[number], visit);
  return ForEachNumber(pieces, rows[number],
                       [&](TextNumber part) { return ForEachPart(rows, pieces, part, visit); });
}

void ReadFrom(const Rows& rows, const Pieces& pieces, TextNumber number, std::string& text) {
  text.clear();
  ForEachPart(rows, pieces, number, [&](absl::string_view part) {
    text.append(part.data(), part.size());
    return true;
  });
}

}  // namespace

void SharedTextsImage::Read(TextNumber number, std::string& text) const {
  ReadFrom(rows_, pieces_, number, text);
}

void SharedTexts::Read(TextNumber number, std::string& text) const {
  ReadFrom(rows_.rows, pieces_.rows, number, text);
}

bool SharedTexts::Equals(TextNumber number, absl::string_view text) const {
  const auto consume = [&](absl::string_view part) { return absl::ConsumePrefix(&text, part); };
  return ForEachPart(rows_.rows, pieces_.rows, number, consume) && text.empty();
}

TextNumber SharedTexts::Find(absl::string_view text) const {
  if (text.empty()) return 0;
  const XXH128_hash_t hash = XXH3_128bits(text.data(), text.size());
  return by_content_.Find(static_cast<uint32_t>(hash.low64),
                          [&](uint32_t number) { return Equals(number, text); });
}

std::optional<TextNumber> SharedTexts::HoldAgain(absl::string_view text) {
  const TextNumber known = Find(text);
  if (known == kNone) return std::nullopt;
  if (known != 0) ++rows_.rows.Mutable(known).holders;
  return known;
}

TextNumber SharedTexts::Hold(absl::string_view text) {
  const std::optional<TextNumber> known = HoldAgain(text);
  return known ? *known : Add(text, text);
}

TextNumber SharedTexts::HoldInParts(absl::string_view text, absl::Span<const size_t> cuts) {
  if (const std::optional<TextNumber> known = HoldAgain(text)) return *known;
  std::string list;
  size_t begin = 0;
  for (const size_t cut : cuts) {
    if (cut <= begin || cut >= text.size()) continue;
    memory::AppendLittleEndian(Hold(text.substr(begin, cut - begin)), list);
    begin = cut;
  }
  if (begin == 0) return Add(text, text);
  memory::AppendLittleEndian(Hold(text.substr(begin)), list);
  const TextNumber number = Add(text, list);
  rows_.rows.Mutable(number).is_list = 1;
  return number;
}

TextNumber SharedTexts::Add(absl::string_view text, absl::string_view stored) {
  const TextNumber number = rows_.Take();
  const XXH128_hash_t hash = XXH3_128bits(text.data(), text.size());
  TextRow row = {.hash_high = hash.high64,
                 .hash_low = hash.low64,
                 .holders = 1,
                 .size = static_cast<uint32_t>(stored.size()),
                 .front = {}};
  absl::string_view left = stored.substr(stored.copy(row.front.data(), row.front.size()));
  uint32_t* link = &row.rest;
  while (!left.empty()) {
    *link = pieces_.Take();
    TextPiece& piece = pieces_.rows.Mutable(*link);
    piece = {.next = 0, .bytes = {}};
    left.remove_prefix(left.copy(piece.bytes.data(), piece.bytes.size()));
    link = &piece.next;
  }
  rows_.rows.Mutable(number) = row;
  by_content_.Insert({.hash = static_cast<uint32_t>(hash.low64), .position = number});
  return number;
}

void SharedTexts::Release(TextNumber number) {
  if (number == 0) return;
  TextRow& row = rows_.rows.Mutable(number);
  CHECK_GT(row.holders, 0u) << "text " << number;
  if (--row.holders > 0) return;
  if (row.is_list) {
    ForEachNumber(pieces_.rows, row, [this](TextNumber part) {
      Release(part);
      return true;
    });
  }
  by_content_.Erase({.hash = static_cast<uint32_t>(row.hash_low), .position = number});
  uint32_t next = row.rest;
  for (size_t left = row.size - std::min<size_t>(row.size, row.front.size()); left > 0;) {
    const uint32_t piece = next;
    next = pieces_.rows[piece].next;
    left -= std::min(left, sizeof(TextPiece::bytes));
    pieces_.Give(piece);
  }
  rows_.Give(number);
}

SharedTextsImage SharedTexts::Freeze() const {
  SharedTextsImage image;
  image.rows_ = rows_.rows;
  image.pieces_ = pieces_.rows;
  return image;
}

}  // namespace blixard::scheduler
