// Reads the records of a CSV, JSON, YAML or .xlsx file. The content decides the format, not the
// name.
#ifndef BLIXARD_RPC_INVENTORY_READERS_RECORD_FILE_H_
#define BLIXARD_RPC_INVENTORY_READERS_RECORD_FILE_H_

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "rpc/inventory/readers/record.h"
#include "rpc/inventory/readers/table.h"

namespace blixard::rpc::inventory {

struct File {
  std::string path{};  // for messages; UTF-8
  std::string bytes{};
};

// "-" is standard input. Errors: from errno; kInvalidArgument above kMaxFileBytes.
absl::StatusOr<File> LoadFile(const std::string& path);

// Returns the names of a workbook's other sheets. Errors: the visitor's; kInvalidArgument if the
// file is malformed or exceeds a limit. Records may have been visited by then.
absl::StatusOr<std::vector<std::string>> ReadRecords(File file, const TableOptions& options,
                                                     RecordVisitor visit);

}  // namespace blixard::rpc::inventory

#endif  // BLIXARD_RPC_INVENTORY_READERS_RECORD_FILE_H_
