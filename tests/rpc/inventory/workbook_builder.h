// Builds small .xlsx workbooks for tests and fuzzers.
#ifndef BLIXARD_TESTS_RPC_INVENTORY_WORKBOOK_BUILDER_H_
#define BLIXARD_TESTS_RPC_INVENTORY_WORKBOOK_BUILDER_H_

#include <map>
#include <string>

namespace blixard::rpc::inventory {

// A zip archive of deflated entries.
std::string Zip(const std::map<std::string, std::string>& entries);

struct WorkbookParts {
  std::string sheet{};  // the XML of the sheet "vHost", which follows an empty "vInfo"
  std::string strings = "<sst/>";
};
std::string Workbook(const WorkbookParts& parts);

// Two hosts, written with every kind of cell.
WorkbookParts SampleHosts();

}  // namespace blixard::rpc::inventory

#endif  // BLIXARD_TESTS_RPC_INVENTORY_WORKBOOK_BUILDER_H_
