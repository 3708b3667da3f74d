// Text output. Labels, paths and server messages are untrusted, so everything printed through these
// functions has its control characters escaped (see EscapeText).
#ifndef BLIXARD_RPC_CLI_TEXT_OUTPUT_H_
#define BLIXARD_RPC_CLI_TEXT_OUTPUT_H_

#include <google/protobuf/message.h>

#include <functional>
#include <string>
#include <vector>

#include "absl/strings/string_view.h"
#include "rpc/status/valid_text.h"
#include "rpc/wording/fields.h"

namespace blixard::rpc {

// Prints one line to stdout.
void PrintLine(absl::string_view line);

// Prints "name: value" with aligned values, one per line. Prints nothing if there is no value.
void PrintField(absl::string_view name, const std::string& value);
void PrintField(absl::string_view name, const std::vector<std::string>& values);
void PrintFields(const Fields& fields);

// Prints one line to stderr, in every output format.
void PrintWarning(absl::string_view warning);

// Calls `visit` for every string in `message`, at any depth, and keeps its changes.
void VisitStrings(google::protobuf::Message& message,
                  const std::function<void(std::string&)>& visit);

// Returns `message` with all its strings escaped, for formatters that produce several lines.
template <class Message>
Message Escaped(Message message) {
  VisitStrings(message, [](std::string& text) { text = EscapeText(text); });
  return message;
}

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_CLI_TEXT_OUTPUT_H_
