// Keeps a client's early cancellation from closing its connection.
#ifndef BLIXARD_RPC_SERVER_IDLE_RESET_FILTER_H_
#define BLIXARD_RPC_SERVER_IDLE_RESET_FILTER_H_

#include <nghttp2/nghttp2.h>

#include <cstddef>
#include <cstdint>
#include <string>

#include "absl/functional/function_ref.h"
#include "absl/strings/string_view.h"

namespace blixard::rpc {

// If a call is cancelled before its headers are written, gRPC's C++ and Python clients still reset
// its stream (https://github.com/grpc/grpc/issues/19655). grpc::Server ignores that. nghttp2 always
// treats it as a connection error (RFC 9113, section 6.4), which fails every other call. This gives
// such a frame an unknown type, which nghttp2 skips. Does not allocate. Not thread-safe.
class IdleResetFilter {
 public:
  // `bytes` are the next that the client has sent. Passes them to `take` in one or more pieces, but
  // holds back an incomplete frame header. Returns false as soon as `take` does.
  bool Pass(absl::string_view bytes, absl::FunctionRef<bool(absl::string_view)> take);

 private:
  size_t SkipUnchanged(absl::string_view bytes);
  bool IsIdleReset(absl::string_view header) const;
  void BeginFrame(absl::string_view header);

  size_t bytes_to_next_frame_ = NGHTTP2_CLIENT_MAGIC_LEN;
  uint32_t last_opened_stream_ = 0;
  std::string header_;  // held back; too short to allocate
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_SERVER_IDLE_RESET_FILTER_H_
