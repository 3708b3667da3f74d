#include "rpc/cli/json.h"

#include <glog/logging.h>
#include <google/protobuf/descriptor.h>

#include <cmath>
#include <cstdlib>
#include <memory>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/string_view.h"
#include "rpc/status/valid_text.h"

namespace blixard::rpc {
namespace {

using google::protobuf::FieldDescriptor;
using google::protobuf::Message;
using google::protobuf::Reflection;

// Also safe where a page shows it.
void AppendText(absl::string_view text, std::string& json) {
  json += '"';
  for (const char c : ValidText(text)) {
    const bool is_plain = static_cast<unsigned char>(c) >= 0x20 && c != '"' && c != '\\' &&
                          c != '<' && c != '>' && c != 0x7f;
    if (is_plain) {
      json += c;
    } else if (c == '"' || c == '\\') {
      absl::StrAppend(&json, "\\", absl::string_view(&c, 1));
    } else if (c == '\n') {
      json += "\\n";
    } else {
      absl::StrAppendFormat(&json, "\\u%04x", static_cast<unsigned char>(c));
    }
  }
  json += '"';
}

// The shortest of those that people read that is this very number.
void AppendNumber(double number, int digits, std::string& json) {
  if (std::isnan(number)) return AppendText("NaN", json);
  if (std::isinf(number)) return AppendText(number > 0 ? "Infinity" : "-Infinity", json);
  std::string text = absl::StrFormat("%.*g", digits, number);
  if (digits == 15 && std::strtod(text.c_str(), nullptr) != number) {
    text = absl::StrFormat("%.17g", number);
  }
  json += text;
}

// With `out`, moves the text there after each element of the message's own lists.
void AppendMessage(const Message& message, std::string& json, std::ostream* out = nullptr);

// One value of a field: of a repeated one that at `index`, else the field's own.
void AppendValue(const Message& message, const FieldDescriptor& field, int index,
                 std::string& json) {
  const Reflection& of = *message.GetReflection();
  const bool all = field.is_repeated();
  switch (field.cpp_type()) {
    case FieldDescriptor::CPPTYPE_INT32:
      absl::StrAppend(
          &json, all ? of.GetRepeatedInt32(message, &field, index) : of.GetInt32(message, &field));
      return;
    case FieldDescriptor::CPPTYPE_INT64:
      absl::StrAppend(
          &json, all ? of.GetRepeatedInt64(message, &field, index) : of.GetInt64(message, &field));
      return;
    case FieldDescriptor::CPPTYPE_UINT32:
      absl::StrAppend(&json, all ? of.GetRepeatedUInt32(message, &field, index)
                                 : of.GetUInt32(message, &field));
      return;
    case FieldDescriptor::CPPTYPE_UINT64:
      absl::StrAppend(&json, all ? of.GetRepeatedUInt64(message, &field, index)
                                 : of.GetUInt64(message, &field));
      return;
    case FieldDescriptor::CPPTYPE_DOUBLE:
      return AppendNumber(
          all ? of.GetRepeatedDouble(message, &field, index) : of.GetDouble(message, &field), 15,
          json);
    case FieldDescriptor::CPPTYPE_FLOAT:
      return AppendNumber(
          all ? of.GetRepeatedFloat(message, &field, index) : of.GetFloat(message, &field), 6,
          json);
    case FieldDescriptor::CPPTYPE_BOOL:
      json += (all ? of.GetRepeatedBool(message, &field, index) : of.GetBool(message, &field))
                  ? "true"
                  : "false";
      return;
    case FieldDescriptor::CPPTYPE_ENUM:
      return AppendText(
          (all ? of.GetRepeatedEnum(message, &field, index) : of.GetEnum(message, &field))->name(),
          json);
    case FieldDescriptor::CPPTYPE_STRING:
      return AppendText(
          all ? of.GetRepeatedString(message, &field, index) : of.GetString(message, &field), json);
    case FieldDescriptor::CPPTYPE_MESSAGE:
      return AppendMessage(
          all ? of.GetRepeatedMessage(message, &field, index) : of.GetMessage(message, &field),
          json);
  }
}

void AppendEntry(const Message& entry, std::string& json) {
  std::string key;
  AppendValue(entry, *entry.GetDescriptor()->map_key(), 0, key);
  // Keys are texts, whatever they are in the message.
  absl::StrAppend(&json, key.front() == '"' ? key : absl::StrCat("\"", key, "\""), ":");
  AppendValue(entry, *entry.GetDescriptor()->map_value(), 0, json);
}

void AppendAll(const Message& message, const FieldDescriptor& field, std::string& json,
               std::ostream* out) {
  json += field.is_map() ? '{' : '[';
  const Reflection& of = *message.GetReflection();
  for (int i = 0; i < of.FieldSize(message, &field); ++i) {
    if (i > 0) json += ',';
    if (field.is_map()) {
      AppendEntry(of.GetRepeatedMessage(message, &field, i), json);
    } else {
      AppendValue(message, field, i, json);
    }
    if (out == nullptr) continue;
    *out << EscapeText(json);
    json.clear();
  }
  json += field.is_map() ? '}' : ']';
}

void AppendMessage(const Message& message, std::string& json, std::ostream* out) {
  json += '{';
  bool is_first = true;
  for (int i = 0; i < message.GetDescriptor()->field_count(); ++i) {
    const FieldDescriptor& field = *message.GetDescriptor()->field(i);
    if (field.has_presence() && !message.GetReflection()->HasField(message, &field)) continue;
    if (!is_first) json += ',';
    is_first = false;
    absl::StrAppend(&json, "\"", field.name(), "\":");
    if (field.is_repeated()) {
      AppendAll(message, field, json, out);
    } else {
      AppendValue(message, field, 0, json);
    }
  }
  json += '}';
}

}  // namespace

std::string ToJson(const Message& message) {
  std::string json;
  AppendMessage(message, json);
  // Only non-ASCII controls are left, and their \uNNNN escapes are valid JSON.
  return EscapeText(json);
}

std::string ToJsonWithList(const Message& message, const std::string& list, const Message& other) {
  const FieldDescriptor* const field = other.GetDescriptor()->FindFieldByName(list);
  CHECK(field != nullptr && field->is_repeated()) << list;
  std::string json;
  AppendMessage(message, json);
  CHECK_NE(json, "{}");
  json.back() = ',';
  absl::StrAppend(&json, "\"", list, "\":");
  AppendAll(other, *field, json, nullptr);
  return EscapeText(json + "}");
}

void WriteJsonLine(const Message& message, absl::Span<const std::string> last_list,
                   std::ostream& out) {
  std::string rest;
  AppendMessage(message, rest, &out);
  CHECK(rest.ends_with("[]}"));
  rest.resize(rest.size() - 2);
  out << EscapeText(rest);
  const auto& type = *message.GetDescriptor();
  const std::unique_ptr<Message> holder(message.New());
  Message& element =
      *holder->GetReflection()->AddMessage(holder.get(), type.field(type.field_count() - 1));
  for (size_t i = 0; i < last_list.size(); ++i) {
    CHECK(element.ParseFromString(last_list[i]));
    out << (i > 0 ? "," : "") << ToJson(element);
  }
  out << "]}\n";
}

}  // namespace blixard::rpc
