// The .xlsx reader. Checksums stop most mutants of a zip archive, so other inputs are taken as the
// XML of a sheet and of its shared strings, separated by "|", and zipped first.
#include <glog/logging.h>

#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "absl/strings/str_split.h"
#include "absl/strings/string_view.h"
#include "rpc/inventory/readers/limits.h"
#include "rpc/inventory/readers/workbook_reader.h"
#include "rpc/status/valid_text.h"
#include "tests/fuzz/fuzz_target.h"
#include "tests/rpc/inventory/workbook_builder.h"

namespace blixard::fuzz {

namespace inventory = rpc::inventory;

void FuzzOne(absl::string_view bytes) {
  const std::pair<std::string, std::string> xml = absl::StrSplit(bytes, absl::MaxSplits('|', 1));
  const std::string workbook =
      absl::StartsWith(bytes, "PK")
          ? std::string(bytes)
          : inventory::Workbook({.sheet = xml.first, .strings = xml.second});
  const inventory::TableOptions options = {
      .classify =
          [](absl::string_view name) {
            return name == "Host" ? inventory::ColumnKind::kText : inventory::ColumnKind::kUnknown;
          },
      .sheets = {"vHost"}};
  const auto check = [](const inventory::Record& record) {
    CHECK_LE(record.value.children.size(), inventory::kMaxColumns);
    for (const inventory::Value& cell : record.value.children)
      CHECK_EQ(rpc::ValidText(cell.text), cell.text);
    return absl::OkStatus();
  };
  const absl::Status status = inventory::ReadWorkbook("", workbook, options, check).status();
  CHECK(status.ok() || absl::IsInvalidArgument(status)) << status;
}

std::vector<std::string> Seeds() {
  const inventory::WorkbookParts parts = inventory::SampleHosts();
  return {parts.sheet + "|" + parts.strings,
          "<a><row><c><v>Host</v></c></row><row><c><v><![CDATA[é]]></v></c></row></a>|<sst/>"};
}

}  // namespace blixard::fuzz
