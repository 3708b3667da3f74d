#include "rpc/server/idle_reset_filter.h"

#include <arpa/inet.h>

#include <algorithm>
#include <cstring>
#include <utility>

namespace blixard::rpc {
namespace {

// RFC 9113, section 4.1.
constexpr size_t kFrameHeaderBytes = 9;
constexpr size_t kFrameTypeOffset = 3;
constexpr size_t kFrameStreamOffset = 5;
constexpr char kUnassignedFrameType = 0x7f;

uint32_t LoadHeaderWord(absl::string_view header, size_t offset) {
  uint32_t word = 0;
  std::memcpy(&word, header.data() + offset, sizeof(word));
  return ntohl(word);
}

uint32_t LengthOfFrame(absl::string_view header) { return LoadHeaderWord(header, 0) >> 8; }

uint32_t StreamOfFrame(absl::string_view header) {
  return LoadHeaderWord(header, kFrameStreamOffset) & INT32_MAX;
}

}  // namespace

bool IdleResetFilter::Pass(absl::string_view bytes,
                           absl::FunctionRef<bool(absl::string_view)> take) {
  while (true) {
    const size_t unchanged = header_.empty() ? SkipUnchanged(bytes) : 0;
    if (unchanged > 0 && !take(bytes.substr(0, unchanged))) return false;
    const absl::string_view piece = bytes.substr(unchanged, kFrameHeaderBytes - header_.size());
    header_.append(piece.data(), piece.size());
    if (header_.size() < kFrameHeaderBytes) return true;
    bytes.remove_prefix(unchanged + piece.size());
    if (IsIdleReset(header_)) header_[kFrameTypeOffset] = kUnassignedFrameType;
    BeginFrame(header_);
    if (!take(std::exchange(header_, {}))) return false;
  }
}

// Returns the number of bytes before the first header that is incomplete or has to change.
size_t IdleResetFilter::SkipUnchanged(absl::string_view bytes) {
  size_t skipped = 0;
  while (true) {
    const size_t payload = std::min(bytes_to_next_frame_, bytes.size() - skipped);
    bytes_to_next_frame_ -= payload;
    skipped += payload;
    const absl::string_view header = bytes.substr(skipped, kFrameHeaderBytes);
    if (header.size() < kFrameHeaderBytes || IsIdleReset(header)) return skipped;
    BeginFrame(header);
    skipped += kFrameHeaderBytes;
  }
}

// A malformed reset, or one of a stream that no client can open, stays an error.
bool IdleResetFilter::IsIdleReset(absl::string_view header) const {
  return header[kFrameTypeOffset] == NGHTTP2_RST_STREAM &&
         LengthOfFrame(header) == sizeof(uint32_t) && StreamOfFrame(header) % 2 == 1 &&
         StreamOfFrame(header) > last_opened_stream_;
}

void IdleResetFilter::BeginFrame(absl::string_view header) {
  bytes_to_next_frame_ = LengthOfFrame(header);
  if (header[kFrameTypeOffset] == NGHTTP2_HEADERS)
    last_opened_stream_ = std::max(last_opened_stream_, StreamOfFrame(header));
}

}  // namespace blixard::rpc
