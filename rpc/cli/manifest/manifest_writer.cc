#include "rpc/cli/manifest/manifest_writer.h"

#include <fmt/format.h>
#include <glog/logging.h>
#include <yaml.h>

#include <algorithm>
#include <array>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "rpc/net/mac_address.h"
#include "rpc/status/valid_text.h"

namespace blixard::rpc::manifest {
namespace {

using Field = google::protobuf::FieldDescriptor;
using Object = google::protobuf::Message;

std::vector<const Field*> FieldsOf(const Object& object) {
  std::vector<const Field*> fields;
  object.GetReflection()->ListFields(object, &fields);
  return fields;
}

int CountValues(const Object& object, const Field* field) {
  return field->is_repeated() ? object.GetReflection()->FieldSize(object, field) : 1;
}

const Object& ChildOf(const Object& object, const Field* field, int index) {
  const auto& of = *object.GetReflection();
  return field->is_repeated() ? of.GetRepeatedMessage(object, field, index)
                              : of.GetMessage(object, field);
}

// Only strings and unsigned integers are repeated in the schema.
std::string TextOf(const Object& object, const Field* field, int index = 0) {
  const auto& of = *object.GetReflection();
  if (IsMacPrefix(*field)) return FormatMacPrefix(of.GetUInt32(object, field));
  switch (field->cpp_type()) {
    case Field::CPPTYPE_INT32:
      return absl::StrCat(of.GetInt32(object, field));
    case Field::CPPTYPE_UINT32:
      return absl::StrCat(field->is_repeated() ? of.GetRepeatedUInt32(object, field, index)
                                               : of.GetUInt32(object, field));
    case Field::CPPTYPE_UINT64:
      return absl::StrCat(of.GetUInt64(object, field));
    case Field::CPPTYPE_DOUBLE:
      return fmt::format("{}", of.GetDouble(object, field));
    case Field::CPPTYPE_BOOL:
      return of.GetBool(object, field) ? "true" : "false";
    case Field::CPPTYPE_ENUM:
      return absl::AsciiStrToLower(of.GetEnum(object, field)->name());
    default:
      return field->is_repeated() ? of.GetRepeatedString(object, field, index)
                                  : of.GetString(object, field);
  }
}

Attributes EntriesOf(const Object& object, const Field* map) {
  Attributes entries;
  for (int i = 0; i < CountValues(object, map); ++i) {
    const Object& entry = ChildOf(object, map, i);
    entries[TextOf(entry, map->message_type()->map_key())] =
        TextOf(entry, map->message_type()->map_value());
  }
  return entries;
}

bool IsText(const Field* field) {
  return field->cpp_type() == Field::CPPTYPE_STRING || field->enum_type() != nullptr ||
         IsMacPrefix(*field);
}

// Whether a reader that guesses types would take the text for something else. libyaml adds the
// quotes that the syntax needs.
bool NeedsQuotes(const std::string& text) {
  constexpr std::array kWords = {"y", "n", "yes", "no", "on", "off", "true", "false", "null"};
  if (std::ranges::contains(kWords, absl::AsciiStrToLower(text))) return true;
  return text.empty() || !(absl::ascii_isalpha(text[0]) || absl::EndsWith(text, "iB"));
}

class YamlWriter {
 public:
  // Without `keeps_unicode`, everything outside ASCII is escaped.
  explicit YamlWriter(bool keeps_unicode) {
    yaml_emitter_initialize(&emitter_);
    yaml_emitter_set_unicode(&emitter_, keeps_unicode ? 1 : 0);
    yaml_emitter_set_width(&emitter_, -1);
    const auto append = [](void* text, unsigned char* bytes, size_t size) {
      static_cast<std::string*>(text)->append(reinterpret_cast<const char*>(bytes), size);
      return 1;
    };
    yaml_emitter_set_output(&emitter_, append, &text_);
  }
  ~YamlWriter() { yaml_emitter_delete(&emitter_); }
  YamlWriter(const YamlWriter&) = delete;
  YamlWriter& operator=(const YamlWriter&) = delete;

  std::string Write(const Object& object) {
    Emit(yaml_stream_start_event_initialize, YAML_UTF8_ENCODING);
    Emit(yaml_document_start_event_initialize, nullptr, nullptr, nullptr, /*implicit=*/1);
    WriteObject(object, 0);
    Emit(yaml_document_end_event_initialize, /*implicit=*/1);
    Emit(yaml_stream_end_event_initialize);
    return text_;
  }

 private:
  void Emit(auto initialize, auto... arguments) {
    yaml_event_t event;
    CHECK(initialize(&event, arguments...) != 0 && yaml_emitter_emit(&emitter_, &event) != 0);
  }

  void WriteScalar(const std::string& text, bool is_text = true) {
    std::string valid = ValidText(text);
    const bool has_quotes = is_text && (NeedsQuotes(text) || EscapeText(text) != text);
    Emit(yaml_scalar_event_initialize, nullptr, nullptr,
         reinterpret_cast<yaml_char_t*>(valid.data()), static_cast<int>(valid.size()), 1, 1,
         has_quotes ? YAML_DOUBLE_QUOTED_SCALAR_STYLE : YAML_ANY_SCALAR_STYLE);
  }

  void StartMapping(bool is_inline) {
    Emit(yaml_mapping_start_event_initialize, nullptr, nullptr, 1,
         is_inline ? YAML_FLOW_MAPPING_STYLE : YAML_BLOCK_MAPPING_STYLE);
  }

  void WriteObject(const Object& object, int depth) {
    StartMapping(depth > 1);
    for (const Field* const field : FieldsOf(object)) {
      WriteScalar(std::string(field->name()));
      field->is_map() ? WriteMap(object, field) : WriteValues(object, field, depth);
    }
    Emit(yaml_mapping_end_event_initialize);
  }

  void WriteMap(const Object& object, const Field* field) {
    StartMapping(false);
    for (const auto& [key, value] : EntriesOf(object, field)) {
      WriteScalar(key);
      WriteScalar(value, IsText(field->message_type()->map_value()));
    }
    Emit(yaml_mapping_end_event_initialize);
  }

  void WriteValues(const Object& object, const Field* field, int depth) {
    const bool has_objects = field->message_type() != nullptr;
    if (field->is_repeated())
      Emit(yaml_sequence_start_event_initialize, nullptr, nullptr, 1,
           has_objects ? YAML_BLOCK_SEQUENCE_STYLE : YAML_FLOW_SEQUENCE_STYLE);
    for (int i = 0; i < CountValues(object, field); ++i) {
      has_objects ? WriteObject(ChildOf(object, field, i), depth + 1)
                  : WriteScalar(TextOf(object, field, i), IsText(field));
    }
    if (field->is_repeated()) Emit(yaml_sequence_end_event_initialize);
  }

  yaml_emitter_t emitter_{};
  std::string text_;
};

void AddAttributes(const Object& object, const std::string& prefix, Attributes& attributes) {
  for (const Field* const field : FieldsOf(object)) {
    const std::string path = absl::StrCat(prefix, field->name());
    if (field->is_map()) {
      for (auto& [key, value] : EntriesOf(object, field))
        attributes[absl::StrCat(path, ".", key)] = std::move(value);
      continue;
    }
    for (int i = 0; i < CountValues(object, field); ++i) {
      if (field->message_type() == nullptr) {
        absl::StrAppend(&attributes[path], i == 0 ? "" : ", ", TextOf(object, field, i));
      } else {
        AddAttributes(ChildOf(object, field, i),
                      field->is_repeated() ? absl::StrCat(path, ".", i, ".") : path + ".",
                      attributes);
      }
    }
  }
}

}  // namespace

bool IsMacPrefix(const google::protobuf::FieldDescriptor& field) {
  return field.number() == v1::ClusterSettings::kMacPrefixFieldNumber &&
         field.containing_type() == v1::ClusterSettings::descriptor();
}

std::string ToYaml(const Manifest& manifest) {
  // libyaml would print bidirectional formatting characters as they are.
  std::string text = YamlWriter(/*keeps_unicode=*/true).Write(manifest);
  for (const absl::string_view line : absl::StrSplit(text, '\n')) {
    if (EscapeText(line) != line) return YamlWriter(/*keeps_unicode=*/false).Write(manifest);
  }
  return text;
}

Attributes ListAttributes(const google::protobuf::Message& object) {
  Attributes attributes;
  AddAttributes(object, "", attributes);
  return attributes;
}

}  // namespace blixard::rpc::manifest
