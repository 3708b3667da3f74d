// What a file may be called, and a message may not say.
#ifndef BLIXARD_RPC_STATUS_VALID_TEXT_H_
#define BLIXARD_RPC_STATUS_VALID_TEXT_H_

#include <string>

#include "absl/strings/string_view.h"

namespace blixard::rpc {

// `bytes` as they are where they are UTF-8 (RFC 3629), each other one as \xNN. Names of files are
// any bytes; a string of protobuf that is not UTF-8 is refused by whoever reads it, as is JSON.
std::string ValidText(absl::string_view bytes);

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_STATUS_VALID_TEXT_H_
