// Messages as programs read them.
#ifndef BLIXARD_RPC_CLI_JSON_H_
#define BLIXARD_RPC_CLI_JSON_H_

#include <google/protobuf/message.h>

#include <ostream>
#include <string>

#include "absl/types/span.h"

namespace blixard::rpc {

// A JSON object on one line, with the names of the .proto file. Numbers and texts that are zero or
// empty are included, optional ones that are not there are not. As protobuf writes it, but for
// 64-bit numbers, which are numbers here: exact up to 2^53 - 1.
std::string ToJson(const google::protobuf::Message& message);

// The object of `message`, which must print at least one key, followed by the repeated field `list`
// of `other`.
std::string ToJsonWithList(const google::protobuf::Message& message, const std::string& list,
                           const google::protobuf::Message& other);

// Writes the text of ToJson and a newline, without holding the text of long lists in memory.
// `last_list` has the serialized elements of the last field, which must be an empty list of
// messages.
void WriteJsonLine(const google::protobuf::Message& message,
                   absl::Span<const std::string> last_list, std::ostream& out);

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_CLI_JSON_H_
