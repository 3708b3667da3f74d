#include "rpc/cli/text_output.h"

#include <fmt/format.h>
#include <google/protobuf/descriptor.h>

#include <iostream>
#include <utility>

#include "absl/strings/str_cat.h"

namespace blixard::rpc {

void PrintLine(absl::string_view line) { std::cout << EscapeText(line) << "\n"; }

void PrintField(absl::string_view name, const std::string& value) {
  if (!value.empty()) PrintField(name, std::vector<std::string>{value});
}

void PrintField(absl::string_view name, const std::vector<std::string>& values) {
  std::string heading = absl::StrCat(name, ":");
  for (const std::string& value : values) {
    PrintLine(fmt::format("{:<14} {}", std::exchange(heading, ""), value));
  }
}

void PrintFields(const Fields& fields) {
  for (const auto& [name, values] : fields.all) PrintField(name, values);
}

void PrintWarning(absl::string_view warning) {
  std::cerr << "warning: " << EscapeText(warning) << "\n";
}

void VisitStrings(google::protobuf::Message& message,
                  const std::function<void(std::string&)>& visit) {
  using google::protobuf::FieldDescriptor;
  const google::protobuf::Reflection& of = *message.GetReflection();
  const auto visited = [&](std::string text) {
    visit(text);
    return text;
  };
  std::vector<const FieldDescriptor*> fields;
  of.ListFields(message, &fields);
  for (const FieldDescriptor* const field : fields) {
    const bool is_message = field->type() == FieldDescriptor::TYPE_MESSAGE;
    const bool is_string = field->type() == FieldDescriptor::TYPE_STRING;
    if (!field->is_repeated()) {
      if (is_message) VisitStrings(*of.MutableMessage(&message, field), visit);
      if (is_string) of.SetString(&message, field, visited(of.GetString(message, field)));
      continue;
    }
    for (int i = 0; i < of.FieldSize(message, field); ++i) {
      if (is_message) VisitStrings(*of.MutableRepeatedMessage(&message, field, i), visit);
      if (is_string) {
        of.SetRepeatedString(&message, field, i, visited(of.GetRepeatedString(message, field, i)));
      }
    }
  }
}

}  // namespace blixard::rpc
