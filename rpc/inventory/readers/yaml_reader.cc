#include "rpc/inventory/readers/yaml_reader.h"

#include <yaml.h>

#include <algorithm>
#include <nlohmann/json.hpp>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/strings/str_cat.h"
#include "rpc/inventory/readers/record.h"

namespace blixard::rpc::inventory {
namespace {

std::string ToText(const yaml_char_t* text) {
  return text == nullptr ? "" : reinterpret_cast<const char*>(text);
}

class YamlParser {
 public:
  explicit YamlParser(absl::string_view text) : text_(text) {
    yaml_parser_initialize(&parser_);
    yaml_parser_set_input_string(&parser_, reinterpret_cast<const unsigned char*>(text.data()),
                                 text.size());
  }
  ~YamlParser() {
    yaml_event_delete(&event_);
    yaml_parser_delete(&parser_);
  }
  YamlParser(const YamlParser&) = delete;
  YamlParser& operator=(const YamlParser&) = delete;

  DocumentTree Run() && {
    while (!builder_.is_stopped() && event_.type != YAML_STREAM_END_EVENT) {
      yaml_event_delete(&event_);
      yaml_parser_parse(&parser_, &event_) == 0 ? ReportSyntaxError() : HandleEvent();
    }
    return std::move(builder_).Finish();
  }

 private:
  using Kind = DocumentTree::Kind;

  void ReportSyntaxError() {
    if (parser_.error == YAML_MEMORY_ERROR) return builder_.Stop("out of memory");
    const absl::string_view before = text_.substr(0, parser_.problem_offset);
    builder_.set_line(1 + (parser_.error == YAML_READER_ERROR ? std::ranges::count(before, '\n')
                                                              : parser_.problem_mark.line));
    builder_.Stop(absl::StrCat("invalid YAML: ", absl::NullSafeStringView(parser_.problem),
                               parser_.context == nullptr ? "" : " ",
                               absl::NullSafeStringView(parser_.context)));
  }

  void HandleEvent() {
    builder_.set_line(event_.start_mark.line + 1);
    switch (event_.type) {
      case YAML_SCALAR_EVENT:
        return Define(ToText(event_.data.scalar.anchor), AddScalar());
      case YAML_ALIAS_EVENT:
        return AddAlias(ToText(event_.data.alias.anchor));
      case YAML_SEQUENCE_START_EVENT:
        return Open(Kind::kSequence, event_.data.sequence_start);
      case YAML_MAPPING_START_EVENT:
        return Open(Kind::kMapping, event_.data.mapping_start);
      case YAML_SEQUENCE_END_EVENT:
      case YAML_MAPPING_END_EVENT:
        Define(open_anchors_.back(), builder_.Close());
        return open_anchors_.pop_back();
      default:  // between documents
        return anchors_.clear();
    }
  }

  bool CheckTag(const std::string& tag) {
    if (tag.empty() || tag == YAML_STR_TAG) return true;
    builder_.AddError("tags are not supported; put " + Quoted(tag) + " in quotes if it is text");
    return false;
  }

  TreeBuilder::Subtree AddScalar() {
    const auto& scalar = event_.data.scalar;
    const absl::string_view text(reinterpret_cast<const char*>(scalar.value), scalar.length);
    if (!CheckTag(ToText(scalar.tag))) return builder_.AddScalar(Kind::kInvalid, "");
    if (scalar.plain_implicit == 0) return builder_.AddScalar(Kind::kScalar, text);
    if (text.empty()) return builder_.AddScalar(Kind::kEmpty, text);
    if (text == "<<") return builder_.AddMergeKey();
    const bool is_null = text == "~" || text == "null" || text == "Null" || text == "NULL";
    return builder_.AddScalar(is_null ? Kind::kNull : Kind::kScalar, text);
  }

  void AddAlias(const std::string& anchor) {
    if (const auto found = anchors_.find(anchor); found != anchors_.end())
      return builder_.AddAlias(found->second);
    builder_.AddError("unknown alias " + Quoted(anchor));
    builder_.AddScalar(Kind::kInvalid, "");
  }

  void Open(Kind kind, const auto& start) {
    CheckTag(ToText(start.tag));
    open_anchors_.push_back(ToText(start.anchor));
    builder_.Open(kind);
  }

  void Define(const std::string& anchor, const TreeBuilder::Subtree& value) {
    if (!anchor.empty()) anchors_[anchor] = value;
  }

  const absl::string_view text_;
  yaml_parser_t parser_{};
  yaml_event_t event_{};
  TreeBuilder builder_;
  absl::flat_hash_map<std::string, TreeBuilder::Subtree> anchors_;
  std::vector<std::string> open_anchors_;  // one for each open collection
};

void AppendJson(const DocumentTree::Value& value, std::string& json) {
  const auto quote = [](absl::string_view text) {
    return nlohmann::json(std::string(text)).dump();
  };
  const bool is_mapping = value.kind == DocumentTree::Kind::kMapping;
  if (!is_mapping && value.kind != DocumentTree::Kind::kSequence) {
    json += value.is_absent() ? "null" : quote(value.text);
    return;
  }
  json += is_mapping ? '{' : '[';
  const char* separator = "";
  value.ForEachChild([&](const DocumentTree::Value& child) {
    json += std::exchange(separator, ",");
    if (is_mapping) json += quote(child.key) + ":";
    AppendJson(child, json);
  });
  json += is_mapping ? '}' : ']';
}

}  // namespace

DocumentTree ParseYaml(absl::string_view text) {
  return YamlParser(text.empty() ? "\n" : text).Run();  // libyaml refuses a null pointer
}

absl::StatusOr<std::string> YamlToJson(const std::string& path, absl::string_view text) {
  const DocumentTree tree = ParseYaml(text);
  if (!tree.errors().empty()) {
    const auto& [line, message] = tree.errors().front();
    return absl::InvalidArgumentError(absl::StrCat(path, ":", line, ": ", message));
  }
  std::string json;
  tree.documents().ForEachChild([&](const DocumentTree::Value& document) {
    if (document.is_absent()) return;
    AppendJson(document, json);
    json += '\n';
  });
  return json;
}

}  // namespace blixard::rpc::inventory
