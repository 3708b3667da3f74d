// The mapping from an item's fields to columns or JSON paths.
#ifndef BLIXARD_RPC_INVENTORY_SOURCES_COLUMNS_H_
#define BLIXARD_RPC_INVENTORY_SOURCES_COLUMNS_H_

#include <map>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "rpc/inventory/readers/record.h"
#include "rpc/inventory/readers/table.h"
#include "rpc/parsing/amount.h"

namespace blixard::rpc::inventory {

struct Column {
  std::vector<std::string> names{};  // alternatives, best first
  double unit = 0;          // sizes only: bytes per unit, unless the value or the header states one
  bool is_assumed = false;  // the unit is only a default, or the state column is optional
  bool is_explicit = false;        // named by --column, so it must exist
  bool has_explicit_unit = false;  // takes precedence over the header's unit

  bool Matches(absl::string_view header) const;
  // The first alternative that has a value, else the first that exists, else nullptr. The name of a
  // size also matches with a unit appended: "memory" finds "Memory (MB)".
  const Value* FindIn(const Value& record) const;
};

struct Columns {
  Column name{};
  Column id{};
  Column scope{};
  Column node{};
  Column vcpu{};
  Column memory{.unit = traces::kGib};
  Column disk{.unit = traces::kGib};
  Column gpus{};
  Column gpu_model{};
  Column state{};
  Column maintenance{};
  Column is_template{};
  Column label_list{};                     // an object, or text such as "a=1,b=2"
  std::map<std::string, Column> labels{};  // by label key

  // Applies a --column flag, FIELD=COLUMN[:UNIT]. kInvalidArgument if it is malformed.
  absl::Status Override(absl::string_view flag);

  std::vector<const Column*> All() const;
  ColumnKind Classify(absl::string_view header) const;
};

// The valid values of FIELD, for help and errors.
std::string FieldNames();

}  // namespace blixard::rpc::inventory

#endif  // BLIXARD_RPC_INVENTORY_SOURCES_COLUMNS_H_
