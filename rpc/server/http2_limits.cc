#include "rpc/server/http2_limits.h"

#include <glog/logging.h>

#include "rpc/net/http2_allocator.h"
#include "rpc/server/request_head.h"

namespace blixard::rpc {
namespace {

// Four clients at the default limit of calls in flight can share a proxy's connection. Further
// calls queue at the client.
constexpr uint32_t kMaxStreams = 16'384;
// A full batch of VMs fits. This is also what a client can send ahead of a slow handler.
constexpr uint32_t kStreamWindowBytes = 256 << 10;
// Reopened on receipt, so that a blocked stream never blocks others. MemoryBudget limits memory.
constexpr int32_t kConnectionWindowBytes = 16 << 20;
// The protocol's defaults: our headers repeat and are few, and small frames interleave fairly.
constexpr uint32_t kHeaderTableBytes = 4 << 10;
constexpr uint32_t kMaxFrameBytes = 16 << 10;

void SetOptions(nghttp2_option* options) {
  // Calls reopen their own windows, which gives backpressure.
  nghttp2_option_set_no_auto_window_update(options, 1);
  // gRPC uses no priorities. Closed streams kept for them would cost 4 MiB per connection.
  nghttp2_option_set_no_closed_streams(options, 1);
  // Cancellation is routine in gRPC: a client may cancel all its streams every second. A cancelled
  // call counts toward the client's limit until its handler ends, so resets cannot pile up work.
  nghttp2_option_set_stream_reset_rate_limit(options, uint64_t{4} * kMaxStreams, kMaxStreams);
  // Headers of up to 144 KiB fail only their call. More than that closes the connection.
  nghttp2_option_set_max_continuations(options, 8);
  // Twice the largest status that StatusHeaders produces.
  nghttp2_option_set_max_send_header_block_length(options, 16 << 10);
  nghttp2_option_set_max_deflate_dynamic_table_size(options, kHeaderTableBytes);
  // Only a flood queues this many PING and SETTINGS acknowledgements, or sends this many settings.
  nghttp2_option_set_max_outbound_ack(options, 1000);
  nghttp2_option_set_max_settings(options, 32);
  // gRPC clients send metadata values with leading or trailing spaces as they are.
  nghttp2_option_set_no_rfc9113_leading_and_trailing_ws_validation(options, 1);
}

}  // namespace

nghttp2_session* NewServerSession(const nghttp2_session_callbacks* callbacks, void* user_data) {
  nghttp2_option* options = nullptr;
  CHECK_EQ(nghttp2_option_new(&options), 0);
  SetOptions(options);
  nghttp2_session* session = nullptr;
  CHECK_EQ(nghttp2_session_server_new3(&session, callbacks, user_data, options, Http2Allocator()),
           0);
  nghttp2_option_del(options);
  const auto settings = std::to_array<nghttp2_settings_entry>(
      {{NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS, kMaxStreams},
       {NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, kStreamWindowBytes},
       {NGHTTP2_SETTINGS_MAX_FRAME_SIZE, kMaxFrameBytes},
       {NGHTTP2_SETTINGS_MAX_HEADER_LIST_SIZE, RequestHead::kMaxBytes}});
  nghttp2_submit_settings(session, NGHTTP2_FLAG_NONE, settings.data(), settings.size());
  nghttp2_session_set_local_window_size(session, NGHTTP2_FLAG_NONE, 0, kConnectionWindowBytes);
  return session;
}

}  // namespace blixard::rpc
