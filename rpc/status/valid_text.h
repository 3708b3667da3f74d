// What a file may be called, and a message may not say.
#ifndef BLIXARD_RPC_STATUS_VALID_TEXT_H_
#define BLIXARD_RPC_STATUS_VALID_TEXT_H_

#include <string>

#include "absl/strings/string_view.h"

namespace blixard::rpc {

// `bytes` as they are where they are UTF-8 (RFC 3629), each other one as \xNN. Names of files are
// any bytes; a string of protobuf that is not UTF-8 is refused by whoever reads it, as is JSON.
std::string ValidText(absl::string_view bytes);

// Makes `bytes` safe to print within one line of a terminal. Escapes C0 controls and DEL (\n, \r,
// \t or \xNN), invalid UTF-8 (\xNN), and C1 controls, line separators and bidirectional formatting
// characters (\uNNNN). Backslashes stay, so escaping twice changes nothing.
std::string EscapeText(absl::string_view bytes);

// Shortens an error message to 1 KiB, so that a status fits into the 8 KiB of metadata that gRPC
// clients accept. Cuts the middle, which is where long input is quoted, at UTF-8 boundaries.
std::string TruncateMessage(absl::string_view message);

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_STATUS_VALID_TEXT_H_
