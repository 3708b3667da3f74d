// Reads delimited text, detecting the delimiter (comma, semicolon, tab or bar) and the decimal
// mark.
#ifndef BLIXARD_RPC_INVENTORY_READERS_CSV_READER_H_
#define BLIXARD_RPC_INVENTORY_READERS_CSV_READER_H_

#include <string>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "rpc/inventory/readers/record.h"
#include "rpc/inventory/readers/table.h"

namespace blixard::rpc::inventory {

// `text` is UTF-8 with "\n" line ends. Errors: those of Table; kInvalidArgument for an unterminated
// quote or an overlong line.
absl::Status ReadCsv(const std::string& path, absl::string_view text, const TableOptions& options,
                     RecordVisitor visit);

}  // namespace blixard::rpc::inventory

#endif  // BLIXARD_RPC_INVENTORY_READERS_CSV_READER_H_
