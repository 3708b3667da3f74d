#include "rpc/cli/manifest/manifest_reader.h"

#include <algorithm>
#include <cmath>
#include <filesystem>
#include <iterator>
#include <memory>
#include <optional>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "rpc/cli/manifest/manifest_files.h"
#include "rpc/cli/manifest/manifest_writer.h"
#include "rpc/inventory/readers/limits.h"
#include "rpc/inventory/readers/record.h"
#include "rpc/net/mac_address.h"
#include "rpc/status/valid_text.h"

namespace blixard::rpc::manifest {
namespace {

using google::protobuf::FieldDescriptor;
using google::protobuf::Message;
using google::protobuf::Reflection;
using inventory::Quoted;
using ValueKind = inventory::DocumentTree::Kind;

std::string WithUnderscores(absl::string_view word) {
  return absl::StrReplaceAll(word, {{"-", "_"}});
}

std::string ListKeys(const google::protobuf::Descriptor& type) {
  std::string keys;
  for (int i = 0; i < type.field_count(); ++i)
    absl::StrAppend(&keys, i == 0 ? "" : ", ", type.field(i)->name());
  return keys;
}

std::string DescribeMapping(const google::protobuf::Descriptor& type) {
  return "a mapping with the keys " + ListKeys(type);
}

std::string DescribeValue(const inventory::DocumentTree::Value& value) {
  if (value.kind == ValueKind::kScalar) return Quoted(value.text);
  if (value.kind == ValueKind::kNull) return "null";
  return value.kind == ValueKind::kSequence ? "a list" : "a mapping";
}

std::string DescribeType(const FieldDescriptor& field) {
  if (IsMacPrefix(field)) return "two bytes, e.g. 0a:1b, or none";
  if (field.cpp_type() == FieldDescriptor::CPPTYPE_STRING) return "text";
  if (field.cpp_type() == FieldDescriptor::CPPTYPE_BOOL) return "true or false";
  if (field.cpp_type() == FieldDescriptor::CPPTYPE_DOUBLE) return "a number";
  if (field.enum_type() == nullptr) return "a whole number in range";
  std::string names = "one of";
  for (int i = 0; i < field.enum_type()->value_count(); ++i)
    absl::StrAppend(&names, i == 0 ? " " : ", ",
                    absl::AsciiStrToLower(field.enum_type()->value(i)->name()));
  return names;
}

template <class Number>
std::optional<Number> ParseInteger(absl::string_view text) {
  Number number = 0;
  const bool is_valid = absl::StartsWith(text, "0x") ? absl::SimpleHexAtoi(text, &number)
                                                     : absl::SimpleAtoi(text, &number);
  return is_valid ? std::optional(number) : std::nullopt;
}

// Returns false if `text` is not of the field's type.
bool Store(const std::string& text, const FieldDescriptor& field, Message& object) {
  const auto store = [&](auto set, auto add, const auto& value) {
    if (value)
      (object.GetReflection()->*(field.is_repeated() ? add : set))(&object, &field, *value);
    return value.has_value();
  };
  if (IsMacPrefix(field) &&
      store(&Reflection::SetUInt32, &Reflection::AddUInt32, ParseMacPrefix(text)))
    return true;
  switch (field.cpp_type()) {
    case FieldDescriptor::CPPTYPE_INT32:
      return store(&Reflection::SetInt32, &Reflection::AddInt32, ParseInteger<int32_t>(text));
    case FieldDescriptor::CPPTYPE_UINT32:
      return store(&Reflection::SetUInt32, &Reflection::AddUInt32, ParseInteger<uint32_t>(text));
    case FieldDescriptor::CPPTYPE_UINT64:
      return store(&Reflection::SetUInt64, &Reflection::AddUInt64, ParseInteger<uint64_t>(text));
    case FieldDescriptor::CPPTYPE_DOUBLE: {
      double number = 0;
      return absl::SimpleAtod(text, &number) && std::isfinite(number) &&
             store(&Reflection::SetDouble, &Reflection::AddDouble, std::optional(number));
    }
    case FieldDescriptor::CPPTYPE_BOOL: {
      bool is_on = text == "on";
      return (is_on || text == "off" || absl::SimpleAtob(text, &is_on)) &&
             store(&Reflection::SetBool, &Reflection::AddBool, std::optional(is_on));
    }
    case FieldDescriptor::CPPTYPE_ENUM: {
      const auto* const value =
          field.enum_type()->FindValueByName(absl::AsciiStrToUpper(WithUnderscores(text)));
      return value != nullptr &&
             store(&Reflection::SetEnum, &Reflection::AddEnum, std::optional(value));
    }
    default:
      field.is_repeated() ? object.GetReflection()->AddString(&object, &field, text)
                          : object.GetReflection()->SetString(&object, &field, text);
      return true;
  }
}

}  // namespace

std::string ManifestError::ToString() const {
  if (line == 0) return message;
  return absl::StrCat(file, ":", line, ": ", field, field.empty() ? "" : ": ", message);
}

void ManifestReader::ReadPaths(const std::vector<std::string>& paths) {
  origin_ = IdentifyPaths(paths);
  for (const std::string& path : paths) {
    const absl::StatusOr<ManifestFiles> files = ListManifestFiles(path);
    if (!files.ok()) {
      paths_.push_back(EscapeText(path));
      Report(PositionOf({}), "", files.status().message());
      continue;
    }
    for (const std::string& file : files->paths) ReadFile(file);
    for (const std::string& directory : files->skipped_directories) {
      constexpr char kSkipped[] = "subdirectories are read only with a -f of their own";
      const auto is_same = [&](const std::string& other) {
        std::error_code ignored;
        return std::filesystem::equivalent(directory, other, ignored);
      };
      if (std::ranges::any_of(paths, is_same)) continue;
      warnings_.Add(kSkipped, EscapeText(directory));
      completeness_.Update(absl::InvalidArgumentError(absl::StrCat(directory, ": ", kSkipped)));
    }
  }
}

void ManifestReader::ReadFile(const std::string& path) {
  paths_.push_back(EscapeText(path));
  sources_.try_emplace(&manifest_, Source{.position = PositionOf({.line = 1})});
  const absl::StatusOr<inventory::DocumentTree> tree = ParseManifestFile(path);
  if (!tree.ok()) return Report(PositionOf({}), "", tree.status().message());
  for (const auto& [line, message] : tree->errors())
    Report(PositionOf({.line = line}), "", message);
  bool is_empty = true;
  tree->documents().ForEachChild([&](const Value& document) {
    // As jq prints for a missing key. An empty document is only a spare separator.
    if (document.kind == ValueKind::kNull)
      completeness_.Update(ErrorInFile(document.line, "the document is null; write {} for none"));
    if (document.is_absent()) return;
    is_empty = false;
    ReadDocument(document);
  });
  if (is_empty) emptiness_.Update(ErrorInFile(1, "the file is empty"));
  completeness_.Update(emptiness_);
}

void ManifestReader::ReadDocument(const Value& document) {
  if (document.kind != ValueKind::kMapping)
    return Reject(document, "", DescribeMapping(*Manifest::descriptor()));
  document.ForEachChild([&](const Value& child) {
    if (absl::StartsWith(child.key, "x-")) return;  // holds anchors
    const Field* const field = FindField(child, manifest_);
    if (field == nullptr) return;
    if (field->message_type() != nullptr) return ReadSection(child, *field);
    const std::string name = manifest_.name();
    ReadField(child, std::string(field->name()), *field, manifest_);
    if (name == manifest_.name()) return;
    if (name.empty()) {
      sources_[&manifest_].position = PositionOf(child);
      return;
    }
    Report(PositionOf(child), "name", "an earlier document is named " + Quoted(name));
    manifest_.set_name(name);
  });
}

void ManifestReader::ReadSection(const Value& from, const Field& field) {
  sections_.emplace(field.name());
  if (from.is_absent()) {
    if (field.is_repeated())
      completeness_.Update(
          ErrorInFile(from.line, absl::StrCat(field.name(), ": has no value; write [] for none")));
    return;
  }
  const Reflection& of = *Manifest::GetReflection();
  const auto read = [&](const Value& item) {
    if (item.kind != ValueKind::kMapping)
      return Reject(item, field.name(), DescribeMapping(*field.message_type()));
    Message& object = field.is_repeated() ? *of.AddMessage(&manifest_, &field)
                                          : *of.MutableMessage(&manifest_, &field);
    // A map that was filled by reflection holds each entry twice, and its copy only once.
    const std::unique_ptr<Message> draft(object.New());
    draft->CopyFrom(object);
    const Source added = ReadObject(item, "", *draft);
    object.CopyFrom(*draft);
    Source& source = sources_[&object];  // settings may be spread over several documents
    source.position = added.position;
    source.keys.insert(source.keys.end(), added.keys.begin(), added.keys.end());
  };
  field.is_repeated() && from.kind == ValueKind::kSequence ? from.ForEachChild(read) : read(from);
}

ManifestReader::Source ManifestReader::ReadObject(const Value& from, const std::string& path,
                                                  Message& object) {
  Source source = {.position = PositionOf(from)};
  from.ForEachChild([&](const Value& child) {
    const Field* const field = FindField(child, object);
    if (field == nullptr) return;
    const std::string child_path = absl::StrCat(path, path.empty() ? "" : ".", field->name());
    if (!field->is_repeated() && child.kind != ValueKind::kNull &&
        object.GetReflection()->HasField(object, field))
      return Report(PositionOf(child), child_path, "is set twice");
    const size_t before = failures_;
    ReadField(child, child_path, *field, object);
    source.keys.push_back({.position = PositionOf(child),
                           .field_index = static_cast<uint16_t>(field->index()),
                           .is_valid = failures_ == before,
                           .is_null = child.kind == ValueKind::kNull});
  });
  return source;
}

void ManifestReader::ReadField(const Value& from, const std::string& path, const Field& field,
                               Message& object) {
  if (from.kind == ValueKind::kNull) return;
  if (from.kind == ValueKind::kEmpty && (field.is_repeated() || field.message_type() != nullptr)) {
    return warnings_.Add(path + " has no value, and counts as empty",
                         absl::StrCat(paths_.back(), ":", from.line));
  }
  if (field.is_map()) return ReadMap(from, path, field, object);
  const auto read = [&](const Value& item) { ReadValue(item, path, field, object); };
  field.is_repeated() && from.kind == ValueKind::kSequence ? from.ForEachChild(read) : read(from);
}

void ManifestReader::ReadMap(const Value& from, const std::string& path, const Field& field,
                             Message& object) {
  if (from.kind != ValueKind::kMapping)
    return Reject(from, path, "a mapping, such as {zone: north}");
  from.ForEachChild([&](const Value& item) {
    if (item.kind == ValueKind::kNull) return;
    Message& entry = *object.GetReflection()->AddMessage(&object, &field);
    Store(std::string(item.key), *entry.GetDescriptor()->map_key(), entry);
    ReadValue(item, absl::StrCat(path, ".", item.key), *entry.GetDescriptor()->map_value(), entry);
  });
}

void ManifestReader::ReadValue(const Value& from, const std::string& path, const Field& field,
                               Message& object) {
  const bool is_scalar = from.kind == ValueKind::kScalar;
  if (field.message_type() == nullptr) {
    if (!is_scalar || !Store(std::string(from.text), field, object))
      Reject(from, path, DescribeType(field));
    return;
  }
  // A preference is usually just a selector.
  const bool is_selector = is_scalar && field.message_type() == Vm::Preference::descriptor();
  if (!is_selector && from.kind != ValueKind::kMapping)
    return Reject(from, path, DescribeMapping(*field.message_type()));
  const Reflection& of = *object.GetReflection();
  Message& child =
      field.is_repeated() ? *of.AddMessage(&object, &field) : *of.MutableMessage(&object, &field);
  if (is_selector) return ReadValue(from, path, *field.message_type()->field(0), child);
  ReadObject(from, path, child);
}

const FieldDescriptor* ManifestReader::FindField(const Value& from, const Message& object) {
  const Field* const field = object.GetDescriptor()->FindFieldByName(WithUnderscores(from.key));
  if (field == nullptr)
    Report(PositionOf(from), "",
           absl::StrCat("unknown key ", Quoted(from.key),
                        "; valid keys: ", ListKeys(*object.GetDescriptor())));
  return field;
}

ManifestReader::Position ManifestReader::PositionOf(const Value& value) const {
  return {.file = static_cast<uint32_t>(paths_.size() - 1), .line = value.line};
}

absl::Status ManifestReader::ErrorInFile(uint32_t line, absl::string_view problem) const {
  return absl::InvalidArgumentError(absl::StrCat(paths_.back(), ":", line, ": ", problem));
}

void ManifestReader::Reject(const Value& value, absl::string_view path, absl::string_view wanted) {
  if (value.kind == ValueKind::kInvalid) {
    ++failures_;  // the parser has reported it
  } else if (value.kind == ValueKind::kEmpty) {
    // An unset template variable leaves this, and must not select a default.
    Report(PositionOf(value), path, absl::StrCat("has no value; remove it, or write ", wanted));
  } else {
    Report(PositionOf(value), path, absl::StrCat("want ", wanted, ", got ", DescribeValue(value)));
  }
}

void ManifestReader::Report(Position at, absl::string_view path, absl::string_view message) {
  ++failures_;
  errors_.emplace(at.file, at.line, EscapeText(TruncateMessage(path)),
                  EscapeText(TruncateMessage(message)));
  if (errors_.size() <= inventory::kMaxReportedErrors) return;
  errors_.erase(std::prev(errors_.end()));
  has_more_errors_ = true;
}

ManifestReader::Location ManifestReader::Locate(const Message& object) const {
  const Position& at = sources_.at(&object).position;
  return {.file = paths_[at.file], .line = at.line};
}

bool ManifestReader::HasKey(const Message& object, const std::string& key) const {
  const int index = object.GetDescriptor()->FindFieldByName(key)->index();
  return std::ranges::any_of(sources_.at(&object).keys, [&](const Key& each) {
    return each.field_index == index && !each.is_null;
  });
}

void ManifestReader::AddError(const Message& object, absl::string_view problem) {
  const Source& source = sources_.at(&object);
  const size_t colon = problem.find(": ");
  const Field* const field = object.GetDescriptor()->FindFieldByName(
      std::string(problem.substr(0, problem.find_first_of(":.["))));
  if (field == nullptr || colon == absl::string_view::npos)
    return Report(source.position, "", problem);
  const auto key = std::ranges::find(source.keys, field->index(), &Key::field_index);
  if (key != source.keys.end() && !key->is_valid) return;
  Report(key == source.keys.end() ? source.position : key->position, problem.substr(0, colon),
         problem.substr(colon + 2));
}

std::vector<ManifestError> ManifestReader::errors() const {
  std::vector<ManifestError> all;
  all.reserve(errors_.size());
  for (const auto& [file, line, field, message] : errors_)
    all.push_back({.file = paths_[file], .line = line, .field = field, .message = message});
  return all;
}

absl::Status ManifestReader::status() const {
  std::string lines;
  for (const ManifestError& error : errors())
    absl::StrAppend(&lines, lines.empty() ? "" : "\n", error.ToString());
  return lines.empty() ? absl::OkStatus() : absl::InvalidArgumentError(lines);
}

}  // namespace blixard::rpc::manifest
