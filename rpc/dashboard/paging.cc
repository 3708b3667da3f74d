#include "rpc/dashboard/paging.h"

#include <algorithm>
#include <cstring>
#include <tuple>

#include "absl/status/status.h"
#include "absl/strings/escaping.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_split.h"

namespace blixard::dashboard {
namespace {

std::string FormatCursor(absl::string_view side, const RowKey& key) {
  return absl::StrFormat("%s:%.17g:%d:%s", side, key.number, key.id, absl::CEscape(key.text));
}

}  // namespace

absl::StatusOr<Cursor> Cursor::Parse(absl::string_view text) {
  if (text.empty()) return Cursor();
  const std::vector<absl::string_view> parts = absl::StrSplit(text, absl::MaxSplits(':', 3));
  RowKey key;
  if (parts.size() != 4 || (parts[0] != "after" && parts[0] != "until") ||
      !absl::SimpleAtod(parts[1], &key.number) || !absl::SimpleAtoi(parts[2], &key.id) ||
      !absl::CUnescape(parts[3], &key.text))
    return absl::InvalidArgumentError(absl::StrCat("there is no page \"", text, "\""));
  return Cursor{.key = std::move(key), .is_backward = parts[0] == "until"};
}

bool PageFinder::Precedes(const RowKey& a, const RowKey& b) const {
  const auto& [low, high] = options_.is_descending ? std::tie(b, a) : std::tie(a, b);
  if (low.number != high.number) return low.number < high.number;
  const int order = options_.is_natural ? strverscmp(low.text.c_str(), high.text.c_str())
                                        : low.text.compare(high.text);
  return order != 0 ? order < 0 : low.id < high.id;
}

auto PageFinder::ByDistance() const {
  return [this](const RowKey& a, const RowKey& b) {
    return cursor_.is_backward ? Precedes(b, a) : Precedes(a, b);
  };
}

void PageFinder::Offer(RowKey key) {
  const bool is_before = cursor_.key && !Precedes(*cursor_.key, key);
  ++total_;
  before_cursor_ += is_before;
  if (is_before != cursor_.is_backward) return;
  if (nearest_.size() > options_.rows) {
    if (!ByDistance()(key, nearest_.front())) return;
    std::ranges::pop_heap(nearest_, ByDistance());
    nearest_.pop_back();
  }
  nearest_.push_back(std::move(key));
  std::ranges::push_heap(nearest_, ByDistance());
}

std::vector<RowKey> PageFinder::Finish(Response& response) {
  std::ranges::sort_heap(nearest_, ByDistance());
  const size_t rows = std::min(nearest_.size(), options_.rows);
  const uint64_t before = before_cursor_ - (cursor_.is_backward ? rows : 0);
  response.set_total_rows(total_);
  response.set_rows_before(before);
  response.set_rows_on_page(rows);
  if (before > 0)
    response.set_previous_page(
        FormatCursor("until", cursor_.is_backward ? nearest_.back() : *cursor_.key));
  if (before + rows < total_)
    response.set_next_page(
        FormatCursor("after", cursor_.is_backward ? *cursor_.key : nearest_[rows - 1]));
  nearest_.resize(rows);
  if (cursor_.is_backward) std::ranges::reverse(nearest_);
  return std::move(nearest_);
}

}  // namespace blixard::dashboard
