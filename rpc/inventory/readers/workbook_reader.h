// Reads one worksheet of an .xlsx workbook (ECMA-376 SpreadsheetML). Cells give their stored
// values: number formats are ignored and formulas are not evaluated.
#ifndef BLIXARD_RPC_INVENTORY_READERS_WORKBOOK_READER_H_
#define BLIXARD_RPC_INVENTORY_READERS_WORKBOOK_READER_H_

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "rpc/inventory/readers/record.h"
#include "rpc/inventory/readers/table.h"

namespace blixard::rpc::inventory {

// Returns the names of the other sheets. Errors: those of XmlArchive and Table; kInvalidArgument if
// no sheet matches `options`.
absl::StatusOr<std::vector<std::string>> ReadWorkbook(const std::string& path,
                                                      absl::string_view bytes,
                                                      const TableOptions& options,
                                                      RecordVisitor visit);

}  // namespace blixard::rpc::inventory

#endif  // BLIXARD_RPC_INVENTORY_READERS_WORKBOOK_READER_H_
