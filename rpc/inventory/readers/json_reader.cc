#include "rpc/inventory/readers/json_reader.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <nlohmann/json.hpp>
#include <set>
#include <sstream>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "rpc/inventory/readers/limits.h"
#include "rpc/status/valid_text.h"

namespace blixard::rpc::inventory {
namespace {

using Json = nlohmann::json;

bool IsListKey(absl::string_view key) {
  constexpr std::array kKeys = {"items", "data",  "hypervisors", "servers", "flavors",
                                "nodes", "hosts", "vms",         "results"};
  return std::any_of(kKeys.begin(), kKeys.end(), [&](const char* k) { return SameKey(key, k); });
}

// Parsers disagree on which of two equal keys wins, so neither can be trusted.
std::string FindRepeatedKey(const Value& object) {
  std::set<absl::string_view> keys;
  for (const Value& member : object.children) {
    if (!keys.insert(member.key).second) return member.key;
  }
  return "";
}

// Builds values on a stack. A finished element of the item list goes to the visitor instead of its
// parent, so memory use is bounded by the largest item.
class ItemParser final : public Json::json_sax_t {
 public:
  ItemParser(const std::string& path, RecordVisitor visit) : path_(path), visit_(visit) {}

  const absl::Status& status() const { return status_; }

  bool null() override { return Scalar(""); }
  bool boolean(bool value) override { return Scalar(value ? "true" : "false"); }
  bool number_integer(int64_t value) override { return Scalar(absl::StrCat(value)); }
  bool number_unsigned(uint64_t value) override { return Scalar(absl::StrCat(value)); }
  bool number_float(double, const std::string& text) override { return Scalar(text); }
  bool string(std::string& text) override { return Scalar(absl::StripAsciiWhitespace(text)); }
  bool binary(Json::binary_t&) override { return Fail("unexpected binary value"); }

  bool key(std::string& key) override {
    key_ = key;
    return true;
  }

  bool start_object(size_t) override { return Open(); }
  bool end_object() override {
    const std::string repeated = FindRepeatedKey(stack_.back());
    if (!repeated.empty()) defect_ = absl::StrCat("duplicate key ", Quoted(repeated));
    return Close();
  }

  bool start_array(size_t) override {
    if (stack_.empty() || (stack_.size() == 1 && IsListKey(key_))) {
      list_depth_ = stack_.size() + 1;
      has_list_ = true;
    }
    return Open();
  }
  bool end_array() override {
    if (stack_.size() == list_depth_) list_depth_ = 0;
    return Close();
  }

  bool parse_error(size_t, const std::string&, const Json::exception& error) override {
    absl::string_view message = error.what();
    message.remove_prefix(message.find(' ') + 1);  // "[json.exception.parse_error.101] "
    return Fail(absl::StrCat("invalid JSON",
                             items_ == 0 ? "" : absl::StrCat(" after item ", items_), ": ",
                             EscapeText(TruncateMessage(message))));
  }

 private:
  bool Scalar(absl::string_view text) {
    if (stack_.empty()) return Fail("invalid JSON: unexpected value after the document");
    if (!Open()) return false;
    stack_.back().text = std::string(text);
    return Close();
  }

  bool Open() {
    if (stack_.size() == kMaxDepth) {
      return Fail(absl::StrCat("the JSON is nested more than ", kMaxDepth, " levels deep"));
    }
    if (++values_ > kMaxValuesPerRecord) {
      return Fail(
          absl::StrCat("item ", items_ + 1, " has more than ", kMaxValuesPerRecord, " values"));
    }
    if (++all_values_ > kMaxCells) return Fail(absl::StrCat("more than ", kMaxCells, " values"));
    stack_.push_back({.key = std::exchange(key_, {})});
    return true;
  }

  bool Close() {
    Value value = std::move(stack_.back());
    stack_.pop_back();
    if (stack_.empty()) return CloseDocument(std::move(value));
    if (stack_.size() == list_depth_) return Emit(std::move(value));
    if (stack_.size() > 1 || !has_list_) stack_.back().children.push_back(std::move(value));
    return true;
  }

  bool CloseDocument(Value root) {
    if (std::exchange(has_list_, false)) return true;
    // REST APIs wrap a single object, e.g. {"server": {...}}.
    const bool is_wrapped = root.children.size() == 1 && !root.children[0].children.empty() &&
                            !root.children[0].children[0].key.empty();
    return Emit(std::move(is_wrapped ? root.children[0] : root));
  }

  bool Emit(Value item) {
    values_ = 0;
    if (item.children.empty()) defect_ = "the item is empty or not an object";
    status_ = visit_({.where = absl::StrCat(path_, ": item ", ++items_),
                      .value = std::move(item),
                      .defect = std::exchange(defect_, {})});
    return status_.ok();
  }

  bool Fail(absl::string_view message) {
    status_ = absl::InvalidArgumentError(absl::StrCat(path_, ": ", message));
    return false;
  }

  const std::string& path_;
  const RecordVisitor visit_;
  std::vector<Value> stack_;
  std::string key_;        // of the next value
  std::string defect_;     // of the current item
  size_t list_depth_ = 0;  // stack size directly inside the item list; 0 outside it
  bool has_list_ = false;  // in the current document
  size_t values_ = 0;      // in the current item
  size_t all_values_ = 0;
  size_t items_ = 0;
  absl::Status status_;
};

// Is also the stream that the library reads, since its events carry no position.
class JsonTreeParser final : public Json::json_sax_t, private std::streambuf {
 public:
  explicit JsonTreeParser(absl::string_view text) : counted_(const_cast<char*>(text.data())) {
    setg(counted_, counted_, counted_ + text.size());  // only read
  }

  DocumentTree Run() && {
    std::istream stream(this);
    while (!builder_.is_stopped() && !(stream >> std::ws).eof())
      Json::sax_parse(stream, static_cast<Json::json_sax_t*>(this), Json::input_format_t::json,
                      /*strict=*/false);
    return std::move(builder_).Finish();
  }

  bool null() override { return Add("null", Kind::kNull); }
  bool boolean(bool value) override { return Add(value ? "true" : "false"); }
  // Only numbers with a sign come here, and "-0" can be a name.
  bool number_integer(int64_t value) override {
    return Add(value == 0 ? "-0" : absl::StrCat(value));
  }
  bool number_unsigned(uint64_t value) override { return Add(absl::StrCat(value)); }
  bool number_float(double, const std::string& text) override { return Add(text); }
  bool string(std::string& text) override { return Add(text); }
  bool binary(Json::binary_t&) override { return Stop("unexpected binary value"); }
  bool key(std::string& key) override { return Add(key); }
  bool start_object(size_t) override { return Open(Kind::kMapping); }
  bool end_object() override { return Close(); }
  bool start_array(size_t) override { return Open(Kind::kSequence); }
  bool end_array() override { return Close(); }

  bool parse_error(size_t, const std::string&, const Json::exception& error) override {
    const absl::string_view message = error.what();
    // Drops the error's ID, and its position, which is relative to the document.
    return Stop(message.substr(message.find(absl::StrContains(message, ": ") ? ": " : "] ") + 2));
  }

 private:
  using Kind = DocumentTree::Kind;

  // The last character that was read may be the newline after a number.
  void UpdateLine() {
    for (; counted_ + 1 < gptr(); ++counted_) line_ += *counted_ == '\n' ? 1 : 0;
    builder_.set_line(line_);
  }

  bool Add(absl::string_view text, Kind kind = Kind::kScalar) {
    UpdateLine();
    builder_.AddScalar(kind, text);
    return !builder_.is_stopped();
  }

  bool Open(Kind kind) {
    UpdateLine();
    builder_.Open(kind);
    return !builder_.is_stopped();
  }

  bool Close() {
    builder_.Close();
    return true;
  }

  bool Stop(absl::string_view problem) {
    UpdateLine();
    builder_.Stop("invalid JSON: " + TruncateMessage(problem));
    return false;
  }

  TreeBuilder builder_;
  char* counted_;  // the end of the text that line_ covers
  size_t line_ = 1;
};

}  // namespace

DocumentTree ParseJson(absl::string_view text) { return JsonTreeParser(text).Run(); }

absl::Status ReadJson(const std::string& path, std::string text, RecordVisitor visit) {
  ItemParser parser(path, visit);
  std::istringstream stream(std::move(text));
  while (parser.status().ok() && !(stream >> std::ws).eof()) {
    Json::sax_parse(stream, &parser, Json::input_format_t::json, /*strict=*/false);
  }
  return parser.status();
}

}  // namespace blixard::rpc::inventory
