#include "rpc/inventory/sources/item_reader.h"

#include <algorithm>
#include <string>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "rpc/inventory/sources/quantity.h"
#include "rpc/inventory/sources/states.h"
#include "rpc/parsing/amount.h"
#include "rpc/parsing/csv_number.h"

namespace blixard::rpc::inventory {
namespace {

using traces::DecimalMark;
using traces::kGib;
using traces::kMib;

// More memory than this in an assumed unit means that the assumption is wrong.
constexpr double kMaxPlausibleMemory = 32'000 * kGib;

bool IsAbsent(absl::string_view text) {
  return SameKey(text, "") || SameKey(text, "n/a") || SameKey(text, "null") ||
         SameKey(text, "none");
}

// A number without a unit of its own.
bool IsBare(const Value& size) {
  return !size.text.empty() && absl::ascii_isdigit(size.text.back());
}

class ColumnReader {
 public:
  ColumnReader(const Record& record, const Preset& preset, Item& item)
      : record_(record),
        preset_(preset),
        columns_(preset.columns),
        item_(item),
        mark_(record.mark) {}

  void Read() {
    item_.name = Get(columns_.name).text;
    item_.id = Get(columns_.id).text;
    item_.scope = Get(columns_.scope).text;
    item_.node = Get(columns_.node).text;
    if (item_.name.empty()) item_.name = item_.id;
    if (item_.name.empty()) FailMissing("name", columns_.name);
    ReadSizes();
    ReadState();
    ReadLabels();
    ReadGpus();
  }

 private:
  const Value& Get(const Column& column) const {
    const Value* const value = column.FindIn(record_.value);
    return value != nullptr ? *value : missing_;
  }

  void FailMissing(absl::string_view field, const Column& column) {
    if (const Value* const value = column.FindIn(record_.value)) {
      return item_.Fail(absl::StrCat(value->key, ": the value is missing"));
    }
    item_.Fail(absl::StrCat("no ", record_.is_row ? "column " : "field ",
                            Quoted(column.names.empty() ? field : column.names[0]), "; ",
                            preset_.advice, ", or pass --column ", field, "=COLUMN"));
  }

  void FailNumber(const Value& value, absl::string_view want) {
    const bool is_ambiguous =
        !traces::ParseBytes(value.text, 1, mark_) && traces::ParseBytes(value.text, 1);
    if (is_ambiguous)
      want = "a number with an unambiguous decimal separator (remove thousands separators)";
    FailValue(value, want, item_);
  }

  void ReadSizes() {
    if (const Value& vcpu = Get(columns_.vcpu); !vcpu.empty()) {
      item_.vcpu_milli =
          ToUnits(traces::ParseVcpus(vcpu.text, record_.mark), kMilli, preset_.kind).value_or(0);
      if (item_.vcpu_milli == 0) FailNumber(vcpu, "a vCPU count (e.g. 8 or 500m)");
    }
    if (item_.vcpu_milli == 0) FailMissing("vcpu", columns_.vcpu);
    if (const Value& memory = Get(columns_.memory); !memory.empty()) {
      item_.memory_mib =
          ToUnits(ReadBytes(columns_.memory, memory), kMib, preset_.kind).value_or(0);
      if (item_.memory_mib == 0) FailNumber(memory, "a memory size (e.g. 16 or 16GiB)");
    }
    if (item_.memory_mib == 0) FailMissing("memory", columns_.memory);
    if (const Value& disk = Get(columns_.disk); !IsAbsent(disk.text) || !disk.children.empty()) {
      item_.disk_gib = ToUnits(ReadBytes(columns_.disk, disk), kGib, preset_.kind);
      if (!item_.disk_gib) FailNumber(disk, "a disk size (e.g. 100 or 100GiB)");
    }
  }

  std::optional<double> ReadBytes(const Column& column, const Value& value) {
    if (preset_.has_kubernetes_quantities && !column.has_explicit_unit)
      return ParseKubernetesQuantity(value.text);
    if (!IsBare(value)) return traces::ParseBytes(value.text, column.unit, record_.mark);
    const double unit =
        column.has_explicit_unit ? column.unit : SplitUnit(value.key).unit.value_or(column.unit);
    if (&column == &columns_.memory) counts_below_gib_ = unit < kGib;
    if (unit <= kMib && record_.is_row) SettleMark(column, value.text);
    const std::optional<double> bytes = traces::ParseBytes(value.text, unit, mark_);
    if (bytes > 0 && LacksUnit(column)) CheckGib(column, value, *bytes);
    return bytes;
  }

  // Memory comes in whole MiB, so both "16.384" and "16,384" are 16384 of them. A disk can have
  // fractions, but "102.400" is an unlikely one, so it needs more than an assumed mark.
  void SettleMark(const Column& column, absl::string_view text) {
    const size_t at = text.find_first_of(".,");
    if (at == absl::string_view::npos || traces::FindDecimalMark(text) != DecimalMark::kUnclear)
      return;
    if (&column == &columns_.memory) {
      mark_ = text[at] == '.' ? DecimalMark::kComma : DecimalMark::kPoint;
    } else if (record_.is_mark_assumed && text[at] == static_cast<char>(mark_)) {
      mark_ = DecimalMark::kUnclear;
    }
  }

  bool LacksUnit(const Column& column) const {
    return column.is_assumed && IsBare(Get(column)) && !SplitUnit(Get(column).key).unit;
  }

  // A size without any unit is in GiB, unless its record suggests otherwise.
  void CheckGib(const Column& column, const Value& value, double bytes) {
    const double max_memory =
        std::min(kMaxPlausibleMemory, traces::MaxUsualMemory(item_.vcpu_milli / 1000.0));
    if (&column == &columns_.memory && bytes > max_memory) {
      RequireUnits(value, "is implausible as GiB");
    } else if (&column == &columns_.disk && counts_below_gib_) {
      RequireUnits(value, "may be in GiB or in the unit of the memory");
    } else if (column.is_explicit) {
      item_.Warn(absl::StrCat("column ", Quoted(value.key), " has no unit; assumed GiB"));
    }
  }

  void RequireUnits(const Value& value, absl::string_view reason) {
    if (!item_.error.empty()) return;
    std::string flags;
    if (LacksUnit(columns_.memory))
      absl::StrAppend(&flags, " --column 'memory=", columns_.memory.names[0], ":UNIT'");
    if (LacksUnit(columns_.disk))
      absl::StrAppend(&flags, " --column 'disk=", columns_.disk.names[0], ":UNIT'");
    item_.unit_error = absl::StrCat(value.key, ": ", Quoted(value.text), " ", reason,
                                    "; state the unit, e.g. MiB or GiB, with", flags);
  }

  void ReadGpus() {
    const uint32_t gpus = ReadCount(Get(columns_.gpus), item_);
    if (gpus > 0) item_.gpus = {{Get(columns_.gpu_model).text, gpus}};
  }

  void ReadState() {
    bool has_state = false;
    for (const std::string& name : columns_.state.names) {
      const Value& state = record_.value[name];
      if (IsAbsent(state.text)) continue;
      has_state = true;
      ApplyState(state);
    }
    if (!has_state &&
        (&Get(columns_.state) != &missing_ || (!item_.node.empty() && !columns_.state.is_assumed)))
      item_.Warn("no state; assumed to be running");
    if (preset_.kind == ItemKind::kNode) {
      const Value& maintenance = Get(columns_.maintenance);
      if (ReadBool(maintenance, item_))
        Cordon(absl::StrCat(Quoted(maintenance.key), " is true"), item_);
    } else if (ReadBool(Get(columns_.is_template), item_)) {
      item_.state = ItemState::kTemplate;
    }
  }

  void ApplyState(const Value& value) {
    const std::optional<ItemState> state = ParseState(value.text, preset_.kind);
    if (!state && preset_.kind == ItemKind::kNode && !columns_.state.is_assumed) {
      Cordon("unknown state " + Quoted(value.text), item_);
    } else if (!state) {
      item_.Fail(absl::StrCat(value.key, ": unknown state ", Quoted(value.text),
                              "; use e.g. running or stopped, or rename the column"));
    } else if (preset_.kind == ItemKind::kVm) {
      item_.state = std::max(item_.state, *state);
    } else if (*state != ItemState::kRunning) {
      Cordon("state " + Quoted(value.text), item_);
    }
  }

  void ReadLabels() {
    for (const auto& [key, column] : columns_.labels) {
      const std::string& text = Get(column).text;
      if (!text.empty()) item_.labels.emplace(item_.labels.begin(), key, text);
    }
    ReadLabelList(Get(columns_.label_list), item_);
  }

  const Record& record_;
  const Preset& preset_;
  const Columns& columns_;
  Item& item_;
  DecimalMark mark_;               // the record's, unless its memory shows another
  bool counts_below_gib_ = false;  // the unit of the memory column is smaller than GiB
  const Value missing_{};
};

}  // namespace

std::optional<Item> ReadItem(const Record& record, const Preset& preset) {
  Item item = {.where = record.where, .error = record.defect};
  if (!item.error.empty()) return item;
  if (preset.read && !preset.read(record.value, item)) return std::nullopt;
  ColumnReader(record, preset, item).Read();
  return item;
}

void FailValue(const Value& value, absl::string_view want, Item& item) {
  item.Fail(absl::StrCat(value.key, ": want ", want, ", got ",
                         value.children.empty() ? Quoted(value.text) : "an object or array"));
}

bool ReadBool(const Value& value, Item& item) {
  const std::optional<bool> flag = ParseBool(value.text);
  if (!flag.has_value() || !value.children.empty()) FailValue(value, "true or false", item);
  return flag.value_or(false);
}

uint32_t ReadCount(const Value& value, Item& item) {
  if (IsAbsent(value.text) && value.children.empty()) return 0;
  const std::optional<double> number = traces::ParseNumber(value.text, DecimalMark::kUnclear);
  const std::optional<uint32_t> count = ToUnits(number, 1, ItemKind::kVm);
  if (!count || number != *count) FailValue(value, "a whole number", item);
  return count.value_or(0);
}

void Cordon(absl::string_view reason, Item& item) {
  if (item.state == ItemState::kRunning) item.Warn(absl::StrCat("cordoned (", reason, ")"));
  item.state = ItemState::kStopped;
}

}  // namespace blixard::rpc::inventory
