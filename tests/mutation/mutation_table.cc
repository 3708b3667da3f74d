#include "tests/mutation/mutation_table.h"

#include <glog/logging.h>

#include "absl/strings/str_split.h"

namespace blixard::raft {
namespace {

constexpr MutationRow kTable[] = {
#include "tests/mutation/mutation_rows.inc"
};

}  // namespace

absl::Span<const MutationRow> MutationTable() { return kTable; }

int NumberOfBug(absl::string_view name) {
  for (const MutationRow& row : kTable) {
    if (row.name == name) return row.number;
  }
  LOG(FATAL) << "no bug is named " << name;
}

std::string ScenarioOf(const MutationRow& row) {
  const size_t end = row.name.find_first_not_of("0123456789", 2);
  return std::string(row.name.substr(1, end - 1));
}

absl::string_view PartName(MutatedPart part) {
  switch (part) {
    case MutatedPart::kCore:
      return "core";
    case MutatedPart::kStorage:
      return "storage";
    case MutatedPart::kRuntime:
      return "runtime";
    case MutatedPart::kTransport:
      return "transport";
    case MutatedPart::kReplicated:
      return "operations";
  }
  return "";
}

std::vector<std::string> TestsOf(const MutationRow& row) {
  return absl::StrSplit(row.tests, ' ', absl::SkipEmpty());
}

}  // namespace blixard::raft
