// A header as nghttp2 takes it.
#ifndef BLIXARD_RPC_NET_HTTP2_HEADER_H_
#define BLIXARD_RPC_NET_HTTP2_HEADER_H_

#include <nghttp2/nghttp2.h>

#include <cstdint>

#include "absl/strings/string_view.h"

namespace blixard::rpc {

// Both texts are copied when it is submitted, and not before.
inline nghttp2_nv Http2Header(absl::string_view name, absl::string_view value) {
  const auto bytes = [](absl::string_view text) {
    return reinterpret_cast<uint8_t*>(const_cast<char*>(text.data()));
  };
  return {bytes(name), bytes(value), name.size(), value.size(), NGHTTP2_NV_FLAG_NONE};
}

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_NET_HTTP2_HEADER_H_
