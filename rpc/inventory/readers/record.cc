#include "rpc/inventory/readers/record.h"

#include <cstddef>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "rpc/status/valid_text.h"

namespace blixard::rpc::inventory {
namespace {

void SkipPunctuation(absl::string_view& key) {
  for (; !key.empty(); key.remove_prefix(1)) {
    if (absl::ascii_isalnum(key[0])) return;
    if (absl::StartsWith(key, "\xC2\xA0")) {  // no-break space
      key.remove_prefix(1);
    } else if (absl::StartsWith(key, "（") || absl::StartsWith(key, "）")) {
      key.remove_prefix(2);
    } else if (!absl::StrContains(" \t\n_-()[]", key[0])) {
      return;
    }
  }
}

const Value* FindMember(const Value& object, absl::string_view key) {
  const Value* found = nullptr;
  for (const Value& member : object.children) {
    if (member.key == key) return &member;
    if (found == nullptr && SameKey(member.key, key)) found = &member;
  }
  return found;
}

const Value& EmptyValue() {
  static const Value* const empty = new Value;
  return *empty;
}

}  // namespace

const Value* Value::Find(absl::string_view path) const {
  const Value* parent = this;
  while (true) {
    if (const Value* const member = FindMember(*parent, path)) {
      member->was_read = true;
      return member;
    }
    const size_t dot = path.find('.');
    if (dot == absl::string_view::npos) return nullptr;
    parent = FindMember(*parent, path.substr(0, dot));
    if (parent == nullptr) return nullptr;
    parent->was_read = true;
    path.remove_prefix(dot + 1);
  }
}

const Value& Value::operator[](absl::string_view path) const {
  const Value* const found = Find(path);
  return found != nullptr ? *found : EmptyValue();
}

const Value& Value::FirstOf(std::initializer_list<absl::string_view> paths) const {
  for (const absl::string_view path : paths) {
    if (const Value& value = (*this)[path]; !value.empty()) return value;
  }
  return EmptyValue();
}

bool SameKey(absl::string_view a, absl::string_view b) {
  for (;; a.remove_prefix(1), b.remove_prefix(1)) {
    SkipPunctuation(a);
    SkipPunctuation(b);
    if (a.empty() || b.empty()) return a.empty() && b.empty();
    if (absl::ascii_tolower(a[0]) != absl::ascii_tolower(b[0])) return false;
  }
}

std::string Quoted(absl::string_view text) {
  constexpr size_t kMaxShown = 100;
  return absl::StrCat("\"", EscapeText(text.substr(0, kMaxShown)),
                      text.size() > kMaxShown ? "..." : "", "\"");
}

}  // namespace blixard::rpc::inventory
