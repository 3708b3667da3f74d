#include "rpc/replay/traces/node_file.h"

#include <array>
#include <utility>

#include "absl/container/flat_hash_set.h"
#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "rpc/parsing/csv_fields.h"
#include "rpc/parsing/csv_rows.h"
#include "rpc/replay/traces/huawei_topology.h"
#include "rpc/replay/traces/openb.h"

namespace blixard::rpc::traces {
namespace {

enum Column : size_t { kName, kVcpu, kMemory, kDisk };

constexpr AmountUnit kOurs = {};
constexpr AmountUnit kOursOrNone = {.least = 0};

absl::StatusOr<NodeSpec> ReadOwnNode(const CsvRow& row, absl::flat_hash_set<std::string>& seen) {
  absl::StatusOr<std::string> name = ReadNewName(row, kName, "", seen);
  if (!name.ok()) return name.status();
  const absl::StatusOr<uint32_t> vcpu_milli = ReadAmount(row, kVcpu, kOurs);
  if (!vcpu_milli.ok()) return vcpu_milli.status();
  const absl::StatusOr<uint32_t> memory_mib = ReadAmount(row, kMemory, kOurs);
  if (!memory_mib.ok()) return memory_mib.status();
  const absl::StatusOr<uint32_t> disk_gib = ReadAmount(row, kDisk, kOursOrNone);
  if (!disk_gib.ok()) return disk_gib.status();
  return NodeSpec{
      .name = *std::move(name),
      .capacity = {.vcpu_milli = *vcpu_milli, .memory_mib = *memory_mib, .disk_gib = *disk_gib}};
}

absl::StatusOr<std::vector<NodeSpec>> ReadOwnNodes(const CsvTable& table) {
  std::vector<NodeSpec> nodes;
  absl::flat_hash_set<std::string> seen;
  const std::vector<CsvColumn> columns = {
      {.name = "name", .is_text = true}, {"vcpu_milli"}, {"memory_mib"}, {"disk_gib"}};
  const absl::Status read = table.ForEachRow(columns, [&](const CsvRow& row) {
    absl::StatusOr<NodeSpec> node = ReadOwnNode(row, seen);
    if (node.ok()) nodes.push_back(*std::move(node));
    return node.status();
  });
  if (!read.ok()) return read;
  return nodes;
}

// A file is of the kind whose telling columns its header has.
struct NodeFileKind {
  absl::string_view telling_columns;
  absl::StatusOr<std::vector<NodeSpec>> (*read)(const CsvTable& table);
};
constexpr std::array<NodeFileKind, 3> kKinds = {{
    {"name,vcpu_milli,memory_mib,disk_gib", &ReadOwnNodes},
    {"sn,cpu_milli,memory_mib", &ReadOpenbNodes},
    {"CPU1,RAM1,CPU2,RAM2", &ReadHuaweiNodes},
}};

std::vector<CsvColumn> ColumnsOf(const NodeFileKind& kind) {
  std::vector<CsvColumn> columns;
  for (const absl::string_view name : absl::StrSplit(kind.telling_columns, ',')) {
    columns.push_back({.name = name});
  }
  return columns;
}

absl::Status UnknownHeader(const CsvTable& table) {
  std::vector<CsvColumn> all;
  std::string known;
  for (const NodeFileKind& kind : kKinds) {
    for (const CsvColumn& column : ColumnsOf(kind)) all.push_back(column);
    absl::StrAppend(&known, known.empty() ? "the columns " : " or ", kind.telling_columns);
  }
  return table.HeaderError(table.FindHeader(all), known);
}

}  // namespace

absl::StatusOr<std::vector<NodeSpec>> ReadNodeFile(const std::string& path) {
  const absl::StatusOr<CsvTable> table = CsvTable::Open(path);
  if (!table.ok()) return table.status();
  for (const NodeFileKind& kind : kKinds) {
    const std::vector<CsvColumn> columns = ColumnsOf(kind);
    if (table->FindHeader(columns).FindMissing(columns) == nullptr) return kind.read(*table);
  }
  return UnknownHeader(*table);
}

}  // namespace blixard::rpc::traces
