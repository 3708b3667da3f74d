#include "scheduler/replicated/store/shared_texts.h"

#include <glog/logging.h>
#include <xxhash.h>

#include <algorithm>

namespace blixard::scheduler {
namespace {

using internal::TextPiece;
using internal::TextRow;

// Calls `visit` with each part of the text until it returns false.
template <class Visit>
bool ForEachPart(const raft::SharedPages<TextPiece>& pieces, const TextRow& row,
                 const Visit& visit) {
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

void ReadFrom(const raft::SharedPages<TextRow>& rows, const raft::SharedPages<TextPiece>& pieces,
              TextNumber number, std::string& text) {
  text.clear();
  if (number == 0) return;
  ForEachPart(pieces, rows[number], [&](absl::string_view part) {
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
  const TextRow& row = rows_.rows[number];
  return row.size == text.size() && ForEachPart(pieces_.rows, row, [&](absl::string_view part) {
           const bool same = text.substr(0, part.size()) == part;
           text.remove_prefix(part.size());
           return same;
         });
}

TextNumber SharedTexts::Find(absl::string_view text) const {
  if (text.empty()) return 0;
  const XXH128_hash_t hash = XXH3_128bits(text.data(), text.size());
  return by_content_.Find(static_cast<uint32_t>(hash.low64),
                          [&](uint32_t number) { return Equals(number, text); });
}

TextNumber SharedTexts::Hold(absl::string_view text) {
  if (text.empty()) return 0;
  const TextNumber known = Find(text);
  if (known != kNone) {
    ++rows_.rows.Mutable(known).holders;
    return known;
  }
  const TextNumber number = rows_.Take();
  const XXH128_hash_t hash = XXH3_128bits(text.data(), text.size());
  TextRow row = {.hash_high = hash.high64,
                 .hash_low = hash.low64,
                 .holders = 1,
                 .size = static_cast<uint32_t>(text.size()),
                 .front = {}};
  absl::string_view left = text.substr(text.copy(row.front.data(), row.front.size()));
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
