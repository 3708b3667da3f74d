#include "rpc/inventory/inventory.h"

#include <array>
#include <cmath>
#include <cstdint>
#include <map>
#include <optional>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "rpc/inventory/record_file.h"
#include "scheduler/core/names.h"
#include "scheduler/core/resources.h"

namespace blixard::rpc {
namespace {

using traces::kGib;
using traces::kKib;
using traces::kMib;

enum Field : size_t { kName, kVcpu, kMemory, kDisk, kNode, kState, kFields };

std::vector<RecordField> FieldsOf(const InventoryFormat& format) {
  std::vector<RecordField> fields(kFields);
  fields[kName] = {.name = format.name, .is_text = true};
  fields[kVcpu] = {.name = format.vcpu};
  fields[kMemory] = {.name = format.memory};
  fields[kDisk] = {.name = format.disk, .optional = true};
  fields[kNode] = {.name = format.node, .optional = format.node.empty(), .is_text = true};
  fields[kState] = {.name = format.state, .optional = true, .is_text = true};
  return fields;
}

// In a whole number of ours, rounded up: what is there must fit.
std::optional<uint32_t> Whole(std::optional<double> amount, double unit) {
  if (!amount.has_value()) return std::nullopt;
  const double whole = std::ceil(*amount / unit);
  if (whole > scheduler::kMaxAmount) return std::nullopt;
  return static_cast<uint32_t>(whole);
}

class Reader {
 public:
  explicit Reader(const InventoryFormat& format) : format_(format), fields_(FieldsOf(format)) {}

  const std::vector<RecordField>& fields() const { return fields_; }

  absl::Status Take(const Record& record) {
    const std::optional<std::string>& state = record.values[kState];
    if (state.has_value() && !format_.running.empty() && *state != format_.running) {
      ++inventory_.left_out;
      return absl::OkStatus();
    }
    InventoryRow row = {.where = record.where};
    absl::Status taken = TakeName(record, row);
    if (taken.ok()) taken = TakeSize(record, row);
    if (!taken.ok()) return taken;
    row.node = DeriveName(record.values[kNode].value_or(""));
    inventory_.rows.push_back(std::move(row));
    return absl::OkStatus();
  }

  Inventory Finish() { return std::move(inventory_); }

 private:
  absl::Status TakeName(const Record& record, InventoryRow& row) {
    row.name = DeriveName(*record.values[kName]);
    if (row.name.empty()) {
      return record.Error(fields_[kName], kName, "a name with ASCII letters or digits");
    }
    const auto [other, is_new] = places_.emplace(row.name, record.where);
    if (is_new) return absl::OkStatus();
    return record.Error(fields_[kName], kName,
                        absl::StrCat("a unique name (it normalizes to ", row.name,
                                     ", like the name at ", other->second, ")"));
  }

  absl::Status TakeSize(const Record& record, InventoryRow& row) const {
    const auto vcpu = Whole(traces::ParseVcpus(*record.values[kVcpu], record.mark), 0.001);
    if (vcpu.value_or(0) == 0)
      return record.Error(fields_[kVcpu], kVcpu, "a vCPU count (e.g. 8 or 500m)");
    const auto memory =
        Whole(traces::ParseBytes(*record.values[kMemory], format_.memory_unit, record.mark), kMib);
    if (memory.value_or(0) == 0) {
      return record.Error(fields_[kMemory], kMemory, "a memory size (e.g. 16 or 16GiB)");
    }
    row.size.set_vcpu_milli(*vcpu);
    row.size.set_memory_mib(*memory);
    const std::optional<std::string>& disk_text = record.values[kDisk];
    if (!disk_text.has_value() || disk_text->empty()) return absl::OkStatus();
    const auto disk = Whole(traces::ParseBytes(*disk_text, format_.disk_unit, record.mark), kGib);
    if (!disk.has_value())
      return record.Error(fields_[kDisk], kDisk, "a disk size (e.g. 100 or 100GiB)");
    row.size.set_disk_gib(*disk);
    row.has_disk = true;
    return absl::OkStatus();
  }

  const InventoryFormat& format_;
  const std::vector<RecordField> fields_;
  std::map<std::string, std::string> places_;  // of names
  Inventory inventory_;
};

std::optional<double> UnitOf(absl::string_view text) {
  constexpr std::array<std::pair<absl::string_view, double>, 5> kUnits = {
      {{"B", 1}, {"KiB", kKib}, {"MiB", kMib}, {"GiB", kGib}, {"TiB", 1024 * kGib}}};
  for (const auto& [name, unit] : kUnits) {
    if (text == name) return unit;
  }
  return std::nullopt;
}

}  // namespace

InventoryFormat NodeFormat(absl::string_view kind) {
  if (kind == "rvtools") {  // its sheet vHost
    return {
        .name = "Host", .vcpu = "# Cores", .memory = "# Memory", .memory_unit = kMib, .disk = ""};
  }
  if (kind == "kubectl") {
    return {.name = "metadata.name",
            .vcpu = "status.capacity.cpu",
            .memory = "status.capacity.memory",
            .memory_unit = 1,
            .disk = "status.capacity.ephemeral-storage",
            .disk_unit = 1};
  }
  return {};
}

InventoryFormat VmFormat(absl::string_view kind) {
  if (kind == "rvtools") {  // its sheet vInfo
    return {.name = "VM",
            .vcpu = "CPUs",
            .memory = "Memory",
            .memory_unit = kMib,
            .disk = "Total disk capacity MiB",
            .disk_unit = kMib,
            .node = "Host",
            .state = "Powerstate",
            .running = "poweredOn"};
  }
  if (kind == "kubectl") {
    return {.name = "metadata.name",
            .vcpu = "spec.domain.cpu.cores",
            .memory = "spec.domain.memory.guest",
            .memory_unit = 1,
            .disk = "",
            .node = "status.nodeName",
            .state = "status.phase",
            .running = "Running"};
  }
  return {.node = "node"};
}

absl::Status SetColumn(const std::string& text, InventoryFormat& format) {
  const std::pair<std::string, std::string> parts = absl::StrSplit(text, absl::MaxSplits('=', 1));
  std::string column = parts.second;
  std::optional<double> unit;
  if (const size_t colon = column.rfind(':'); colon != std::string::npos) {
    unit = UnitOf(absl::string_view(column).substr(colon + 1));
    if (unit.has_value()) column.resize(colon);
  }
  const bool takes_unit = parts.first == "memory" || parts.first == "disk";
  std::string* const field = parts.first == "name"     ? &format.name
                             : parts.first == "vcpu"   ? &format.vcpu
                             : parts.first == "memory" ? &format.memory
                             : parts.first == "disk"   ? &format.disk
                             : parts.first == "node"   ? &format.node
                                                       : nullptr;
  if (field == nullptr || column.empty() || (unit.has_value() && !takes_unit)) {
    return absl::InvalidArgumentError(
        absl::StrCat("--column: want FIELD=COLUMN, where FIELD is name, vcpu, memory, disk or node "
                     "and sizes may add a unit (e.g. :MiB), got \"",
                     text, "\""));
  }
  *field = column;
  if (unit.has_value()) (parts.first == "memory" ? format.memory_unit : format.disk_unit) = *unit;
  return absl::OkStatus();
}

std::string DeriveName(absl::string_view name) {
  std::string derived;
  for (const char c : name) {
    const bool stays = absl::ascii_isalnum(static_cast<unsigned char>(c)) || c == '.' || c == '_';
    if (stays) {
      derived += c;
    } else if (!derived.empty() && derived.back() != '-') {
      derived += '-';
    }
  }
  derived.resize(std::min(derived.size(), scheduler::kMaxNameBytes));
  while (!derived.empty() && derived.back() == '-') derived.pop_back();
  return derived;
}

absl::StatusOr<Inventory> ReadInventory(const std::string& path, const InventoryFormat& format) {
  Reader reader(format);
  const absl::Status read = ForEachRecord(
      path, reader.fields(), [&](const Record& record) { return reader.Take(record); });
  if (!read.ok()) return read;
  return reader.Finish();
}

}  // namespace blixard::rpc
