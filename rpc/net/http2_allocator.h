// Pooled memory for nghttp2, which allocates for every stream, header and queued frame.
#ifndef BLIXARD_RPC_NET_HTTP2_ALLOCATOR_H_
#define BLIXARD_RPC_NET_HTTP2_ALLOCATOR_H_

#include <nghttp2/nghttp2.h>

namespace blixard::rpc {

// The allocator for all sessions of the process. Thread-safe and never destroyed.
//
// Blocks of up to 4 KiB come from the BufferPool "http2", which keeps at most 1 MiB idle in each of
// its seven size classes. Larger blocks, such as a connection's frame buffer, come from the heap.
// Memory in use is bounded by the sessions' HTTP/2 limits. A limit here would let clients starve
// the peer links.
nghttp2_mem* Http2Allocator();

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_NET_HTTP2_ALLOCATOR_H_
