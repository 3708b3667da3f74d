// Estimates how much memory a protobuf message needs, without parsing it.
#ifndef BLIXARD_RPC_SERVER_PARSED_SIZE_H_
#define BLIXARD_RPC_SERVER_PARSED_SIZE_H_

#include <google/protobuf/descriptor.h>

#include <cstddef>

#include "absl/strings/string_view.h"

namespace blixard::rpc {

// Two bytes on the wire can become an object of 200 bytes, so a limit on the wire size alone does
// not limit memory. Scans `wire` as a message of `type`, in linear time and without allocating.
// Stops once the estimate exceeds `limit_bytes`, and at malformed input, which the parser rejects.
size_t EstimateParsedBytes(const google::protobuf::Descriptor& type, absl::string_view wire,
                           size_t limit_bytes);

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_SERVER_PARSED_SIZE_H_
