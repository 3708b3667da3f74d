// Every HTTP/2 limit of the server. None is left to the defaults of nghttp2.
#ifndef BLIXARD_RPC_SERVER_HTTP2_LIMITS_H_
#define BLIXARD_RPC_SERVER_HTTP2_LIMITS_H_

#include <nghttp2/nghttp2.h>

#include <cstdint>

namespace blixard::rpc {

// The flow-control window of a stream of Raft messages, which all groups of a process share. It
// reopens in halves, so at least 4 MiB pass per round trip. The largest message and a full window
// fit into the guarantee of kPeerMemoryLimits.
inline constexpr int32_t kPeerStreamWindowBytes = 8 << 20;

// Creates a server session with these limits and queues its SETTINGS. The caller deletes it.
nghttp2_session* NewServerSession(const nghttp2_session_callbacks* callbacks, void* user_data);

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_SERVER_HTTP2_LIMITS_H_
