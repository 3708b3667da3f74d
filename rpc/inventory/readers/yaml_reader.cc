#include "rpc/inventory/readers/yaml_reader.h"

#include <yaml.h>

#include <algorithm>
#include <nlohmann/json.hpp>
#include <utility>

#include "absl/container/flat_hash_map.h"
#include "absl/container/flat_hash_set.h"
#include "absl/strings/str_cat.h"
#include "rpc/inventory/readers/limits.h"
#include "rpc/inventory/readers/record.h"

namespace blixard::rpc::inventory {
namespace {

std::string ToText(const yaml_char_t* text) {
  return text == nullptr ? "" : reinterpret_cast<const char*>(text);
}

// Keeps the first error, after which every event is YAML_NO_EVENT.
class YamlParser {
 public:
  YamlParser(const std::string& path, absl::string_view text) : path_(path), text_(text) {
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

  absl::StatusOr<std::vector<YamlNode::Child>> Run() {
    std::vector<YamlNode::Child> documents;
    while (NextBefore(YAML_STREAM_END_EVENT)) {
      if (event_.type != YAML_DOCUMENT_START_EVENT || !NextBefore(YAML_DOCUMENT_END_EVENT))
        continue;
      documents.push_back({.line = line(), .value = ReadValue(1).node});
      anchors_.clear();
    }
    if (!status_.ok()) return status_;
    return documents;
  }

 private:
  // With its size after all aliases have been expanded.
  struct Measured {
    std::shared_ptr<const YamlNode> node{};
    size_t values = 0;
    size_t bytes = 0;
    size_t height = 1;
  };

  size_t line() const { return event_.start_mark.line + 1; }

  void Fail(size_t line, absl::string_view message) {
    status_.Update(absl::InvalidArgumentError(absl::StrCat(path_, ":", line, ": ", message)));
  }

  bool NextBefore(yaml_event_type_t end) {
    yaml_event_delete(&event_);
    if (status_.ok() && yaml_parser_parse(&parser_, &event_) == 0) {
      const absl::string_view before = text_.substr(0, parser_.problem_offset);
      const size_t at = parser_.error == YAML_READER_ERROR ? std::ranges::count(before, '\n')
                                                           : parser_.problem_mark.line;
      Fail(at + 1, absl::StrCat("invalid YAML: ", absl::NullSafeStringView(parser_.problem),
                                parser_.context == nullptr ? "" : " ",
                                absl::NullSafeStringView(parser_.context)));
    }
    return status_.ok() && event_.type != end;
  }

  void Count(size_t values, size_t bytes, size_t depth) {
    values_ += values;
    bytes_ += bytes;
    if (depth > kMaxDepth)
      Fail(line(), absl::StrCat("nested more than ", kMaxDepth, " levels deep"));
    if (values_ > kMaxYamlValues || bytes_ > kMaxFileBytes)
      Fail(line(), absl::StrCat("more than ", kMaxYamlValues, " values or ", kMaxFileBytes >> 20,
                                " MiB, counting each use of an alias"));
  }

  Measured ReadAlias(size_t depth) {
    const auto found = anchors_.find(ToText(event_.data.alias.anchor));
    if (found == anchors_.end()) {
      Fail(line(), "unknown alias " + Quoted(ToText(event_.data.alias.anchor)));
      return {.node = std::make_shared<YamlNode>()};
    }
    Count(found->second.values, found->second.bytes, depth + found->second.height - 1);
    return found->second;
  }

  // Starts at the current event.
  Measured ReadValue(size_t depth) {
    if (event_.type == YAML_ALIAS_EVENT) return ReadAlias(depth);
    // All three kinds of event start with these two members.
    const std::string anchor = ToText(event_.data.scalar.anchor);
    const std::string tag = ToText(event_.data.scalar.tag);
    if (!tag.empty() && tag != YAML_STR_TAG)
      Fail(line(), "tags are not supported; put " + Quoted(tag) + " in quotes if it is text");
    const auto node = std::make_shared<YamlNode>();
    Measured measured = {.node = node, .values = values_, .bytes = bytes_};
    if (event_.type == YAML_SCALAR_EVENT) {
      node->text.assign(reinterpret_cast<const char*>(event_.data.scalar.value),
                        event_.data.scalar.length);
      node->is_plain = event_.data.scalar.plain_implicit != 0;
    }
    Count(1, node->text.size(), depth);
    if (event_.type == YAML_SEQUENCE_START_EVENT)
      measured.height += ReadSequence(depth, *node);
    else if (event_.type == YAML_MAPPING_START_EVENT)
      measured.height += ReadMapping(depth, *node);
    measured.values = values_ - measured.values;
    measured.bytes = bytes_ - measured.bytes;
    if (!anchor.empty()) anchors_[anchor] = measured;
    return measured;
  }

  // Both return the greatest height of a child.
  size_t ReadSequence(size_t depth, YamlNode& node) {
    node.kind = YamlNode::Kind::kSequence;
    size_t height = 0;
    while (NextBefore(YAML_SEQUENCE_END_EVENT)) {
      const size_t at = line();
      const Measured item = ReadValue(depth + 1);
      height = std::max(height, item.height);
      node.children.push_back({.line = at, .value = item.node});
    }
    return height;
  }

  size_t ReadMapping(size_t depth, YamlNode& node) {
    node.kind = YamlNode::Kind::kMapping;
    size_t height = 0;
    absl::flat_hash_set<std::string> keys;
    YamlNode::Child merged;
    while (NextBefore(YAML_MAPPING_END_EVENT)) {
      const size_t at = line();
      const Measured key = ReadValue(depth + 1);
      if (key.node->kind != YamlNode::Kind::kScalar) Fail(at, "a key must be text");
      if (!keys.insert(key.node->text).second)
        Fail(at, "the key " + Quoted(key.node->text) + " is repeated");
      if (!NextBefore(YAML_MAPPING_END_EVENT)) break;
      const Measured value = ReadValue(depth + 1);
      height = std::max(height, value.height);
      const bool is_merge = key.node->is_plain && key.node->text == "<<";
      YamlNode::Child& child = is_merge ? merged : node.children.emplace_back();
      child = YamlNode::Child{.key = key.node->text, .line = at, .value = value.node};
    }
    if (merged.value == nullptr) return height;
    const bool is_list = merged.value->kind == YamlNode::Kind::kSequence;
    for (const YamlNode::Child& source : is_list ? merged.value->children : std::vector{merged}) {
      if (source.value->kind != YamlNode::Kind::kMapping) Fail(source.line, "<< takes mappings");
      for (const YamlNode::Child& child : source.value->children) {
        if (keys.insert(child.key).second) node.children.push_back(child);
      }
    }
    return height;
  }

  const std::string& path_;
  const absl::string_view text_;
  yaml_parser_t parser_{};
  yaml_event_t event_{};
  absl::flat_hash_map<std::string, Measured> anchors_;
  size_t values_ = 0;
  size_t bytes_ = 0;
  absl::Status status_;
};

void AppendJson(const YamlNode& node, std::string& json) {
  if (node.kind == YamlNode::Kind::kScalar) {
    json += node.is_null() ? "null" : nlohmann::json(node.text).dump();
    return;
  }
  const bool is_mapping = node.kind == YamlNode::Kind::kMapping;
  json += is_mapping ? '{' : '[';
  for (const YamlNode::Child& child : node.children) {
    if (&child != node.children.data()) json += ',';
    if (is_mapping) json += nlohmann::json(child.key).dump() + ":";
    AppendJson(*child.value, json);
  }
  json += is_mapping ? '}' : ']';
}

}  // namespace

absl::StatusOr<std::vector<YamlNode::Child>> ParseYaml(const std::string& path,
                                                       absl::string_view text) {
  return YamlParser(path, text.empty() ? "\n" : text).Run();  // libyaml refuses a null pointer
}

absl::StatusOr<std::string> YamlToJson(const std::string& path, absl::string_view text) {
  const auto documents = ParseYaml(path, text);
  if (!documents.ok()) return documents.status();
  std::string json;
  for (const YamlNode::Child& document : *documents) {
    if (document.value->is_null()) continue;
    AppendJson(*document.value, json);
    json += '\n';
  }
  return json;
}

}  // namespace blixard::rpc::inventory
