#include "rpc/server/idle_reset_filter.h"

#include <gtest/gtest.h>
#include <nghttp2/nghttp2.h>

#include <cstddef>
#include <string>

#include "absl/strings/string_view.h"

namespace blixard::rpc {
namespace {

std::string ShortFrame(char type, char stream, const std::string& payload = "code") {
  return std::string{0, 0, static_cast<char>(payload.size()), type, 0, 0, 0, 0, stream} + payload;
}

// Only the frames of `idle_type` reset a stream that the client may still open.
std::string FramesWithIdleResetsAs(char idle_type) {
  return NGHTTP2_CLIENT_MAGIC + ShortFrame(NGHTTP2_SETTINGS, 0, "") + ShortFrame(idle_type, 1) +
         ShortFrame(idle_type, 7) + ShortFrame(NGHTTP2_HEADERS, 3) +
         ShortFrame(NGHTTP2_HEADERS, 5) + ShortFrame(NGHTTP2_HEADERS, 3) +
         ShortFrame(NGHTTP2_DATA, 3, ShortFrame(NGHTTP2_RST_STREAM, 9)) +
         ShortFrame(NGHTTP2_RST_STREAM, 5) + ShortFrame(NGHTTP2_RST_STREAM, 0) +
         ShortFrame(NGHTTP2_RST_STREAM, 8) + ShortFrame(NGHTTP2_RST_STREAM, 9, "too long") +
         ShortFrame(idle_type, 9) + ShortFrame(NGHTTP2_SETTINGS, 0, "");
}

TEST(IdleResetFilterTest, ChangesOnlyIdleResetsWhereverTheInputIsSplit) {
  const std::string sent = FramesWithIdleResetsAs(NGHTTP2_RST_STREAM);
  for (size_t read_bytes = 1; read_bytes <= sent.size(); ++read_bytes) {
    IdleResetFilter filter;
    std::string passed;
    const auto take = [&](absl::string_view piece) {
      passed.append(piece.data(), piece.size());
      return true;
    };
    for (size_t at = 0; at < sent.size(); at += read_bytes)
      ASSERT_TRUE(filter.Pass(sent.substr(at, read_bytes), take));
    ASSERT_EQ(passed, FramesWithIdleResetsAs(0x7f)) << "reads of " << read_bytes << " bytes";
  }
}

TEST(IdleResetFilterTest, StopsAtTheFirstPieceThatFails) {
  for (const int failing : {1, 2, 3}) {
    int pieces = 0;
    EXPECT_FALSE(IdleResetFilter().Pass(FramesWithIdleResetsAs(NGHTTP2_RST_STREAM),
                                        [&](absl::string_view) { return ++pieces != failing; }));
    EXPECT_EQ(pieces, failing);
  }
}

}  // namespace
}  // namespace blixard::rpc
