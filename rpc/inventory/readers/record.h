// The common form of a JSON item, a CSV row and a worksheet row.
#ifndef BLIXARD_RPC_INVENTORY_READERS_RECORD_H_
#define BLIXARD_RPC_INVENTORY_READERS_RECORD_H_

#include <initializer_list>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "rpc/parsing/csv_number.h"

namespace blixard::rpc::inventory {

// A tree of strings. Numbers keep their text, so no digit is lost. A row is an object with one
// member per column. Not thread-safe, because lookups set `was_read`.
struct Value {
  std::string key{};   // empty for array elements
  std::string text{};  // UTF-8; empty for null, objects and arrays
  std::vector<Value> children{};
  mutable bool was_read = false;  // lets the import name the columns that it ignored

  // Finds a member by its key, or by a dotted path such as "status.capacity.cpu". Keys may contain
  // dots. An exact match takes precedence over one by SameKey. Returns nullptr if there is none.
  const Value* Find(absl::string_view path) const;
  // Like Find, but returns an empty value for a missing member.
  const Value& operator[](absl::string_view path) const;
  // The first of `paths` that is not empty, or an empty value.
  const Value& FirstOf(std::initializer_list<absl::string_view> paths) const;

  bool empty() const { return text.empty() && children.empty(); }
};

struct Record {
  std::string where{};  // "FILE:LINE", "FILE[SHEET]:ROW" or "FILE: item N"
  Value value{};
  std::string defect{};  // if set, why the values cannot be trusted
  bool is_row = false;
  traces::DecimalMark mark = traces::DecimalMark::kPoint;
  bool is_mark_assumed = false;  // inferred from a CSV file, which does not state it
};

// The record is valid during the call. An error stops the reader, which returns it.
using RecordVisitor = absl::FunctionRef<absl::Status(const Record&)>;

// Compares keys, ignoring case, spaces, brackets, "-" and "_".
bool SameKey(absl::string_view a, absl::string_view b);

// Quotes, escapes and shortens input for a message.
std::string Quoted(absl::string_view text);

}  // namespace blixard::rpc::inventory

#endif  // BLIXARD_RPC_INVENTORY_READERS_RECORD_H_
