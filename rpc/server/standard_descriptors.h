// Descriptors of the standard services and error details, under their standard names.
#ifndef BLIXARD_RPC_SERVER_STANDARD_DESCRIPTORS_H_
#define BLIXARD_RPC_SERVER_STANDARD_DESCRIPTORS_H_

#include <google/protobuf/descriptor.h>

namespace blixard::rpc {

// Health checking, reflection and the google.rpc error details are compiled under names of our own,
// because an embedding program may link the originals. This pool describes them under the names
// that clients know. Thread-safe.
const google::protobuf::DescriptorPool& StandardDescriptors();

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_SERVER_STANDARD_DESCRIPTORS_H_
