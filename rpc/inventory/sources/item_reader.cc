#include "rpc/inventory/sources/item_reader.h"

#include <algorithm>
#include <string>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "rpc/inventory/sources/label_list.h"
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

class ColumnReader {
 public:
  ColumnReader(const Record& record, const Preset& preset, Item& item)
      : record_(record), preset_(preset), columns_(preset.columns), item_(item) {}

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
        !traces::ParseBytes(value.text, 1, record_.mark) && traces::ParseBytes(value.text, 1);
    FailValue(value, is_ambiguous ? "a number with an unambiguous decimal separator" : want, item_);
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
    if (value.text.empty() || !absl::ascii_isdigit(value.text.back())) {
      return traces::ParseBytes(value.text, column.unit, record_.mark);
    }
    const std::optional<double> header_unit =
        column.has_explicit_unit ? std::nullopt : SplitUnit(value.key).unit;
    const double unit = header_unit.value_or(column.unit);
    const std::optional<double> bytes =
        traces::ParseBytes(value.text, unit, MarkFor(column, value, unit));
    if (!column.is_assumed || header_unit) return bytes;
    item_.has_assumed_unit |= &column == &columns_.memory;
    if (&column == &columns_.memory && bytes > traces::MaxUsualMemory(item_.vcpu_milli / 1000.0)) {
      item_.Warn(absl::StrCat(
          "read column ", Quoted(value.key),
          " as GiB, which is over 128 GiB per vCPU; if it is MiB, pass --column 'memory=",
          value.key, ":MiB'"));
    }
    if (&column == &columns_.memory && bytes > kMaxPlausibleMemory) {
      item_.refutes_unit = item_.error.empty();
      item_.Fail(absl::StrCat(
          value.key, ": ", Quoted(value.text),
          " is implausible as GiB; state the unit, e.g. --column 'memory=", value.key, ":MiB'"));
    }
    if (column.is_explicit)
      item_.Warn(absl::StrCat("column ", Quoted(value.key), " has no unit; assumed GiB"));
    return bytes;
  }

  // Memory comes in whole MiB, so both "16.384" and "16,384" are 16384 of them. Disk sizes can have
  // fractions, so the file's decimal mark decides if it is known.
  DecimalMark MarkFor(const Column& column, const Value& value, double unit) {
    const size_t at = value.text.find_first_of(".,");
    if (unit > kMib || !record_.is_row || at == std::string::npos ||
        traces::FindDecimalMark(value.text) != DecimalMark::kUnclear)
      return record_.mark;
    const auto found = static_cast<DecimalMark>(value.text[at]);
    const DecimalMark other =
        found == DecimalMark::kPoint ? DecimalMark::kComma : DecimalMark::kPoint;
    if (record_.mark == other) return other;
    const bool is_fraction = &column == &columns_.disk && record_.mark == found;
    item_.Warn(absl::StrCat("read ", Quoted(value.text.substr(at, 1)), " in column ",
                            Quoted(value.key),
                            is_fraction ? " as a decimal mark" : " as a thousands separator"));
    return is_fraction ? found : other;
  }

  void ReadGpus() {
    const Value& value = Get(columns_.gpus);
    Item trial;
    const uint32_t gpus = ReadCount(value, columns_.gpus.is_explicit ? item_ : trial);
    if (!trial.error.empty())
      return item_.Warn(
          absl::StrCat("ignored column ", Quoted(value.key), ", which is not a whole number"));
    if (gpus > 0) item_.gpus = {{Get(columns_.gpu_model).text, gpus}};
  }

  void ReadState() {
    if (const Value& state = Get(columns_.state); !state.text.empty()) {
      ApplyState(state);
    } else if (&state != &missing_ || (!item_.node.empty() && !columns_.state.is_assumed)) {
      item_.Warn("no state; assumed to be running");
    }
    if (preset_.kind == ItemKind::kNode) {
      const Value& maintenance = Get(columns_.maintenance);
      if (ReadFlag(columns_.maintenance))
        Cordon(absl::StrCat(Quoted(maintenance.key), " is true"), item_);
    } else if (ReadFlag(columns_.is_template)) {
      item_.state = ItemState::kTemplate;
    }
  }

  bool ReadFlag(const Column& column) {
    const Value& value = Get(column);
    if (!column.is_assumed || ParseBool(value.text).has_value()) return ReadBool(value, item_);
    item_.Warn(absl::StrCat("ignored column ", Quoted(value.key), ", which is not true or false"));
    return false;
  }

  void ApplyState(const Value& value) {
    const std::optional<ItemState> state = ParseState(value.text, preset_.kind);
    if (state == ItemState::kRunning) return;
    const std::string description =
        absl::StrCat(state ? "" : "unknown ", "state ", Quoted(value.text));
    if (!state && columns_.state.is_assumed)
      return item_.Warn(description + "; assumed to be running");
    if (preset_.kind == ItemKind::kNode) return Cordon(description, item_);
    if (!state)
      return item_.Fail(
          absl::StrCat(value.key, ": ", description, "; use e.g. running or stopped"));
    if (item_.state == ItemState::kRunning) item_.state = *state;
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
