// Tables whose columns fit their content.
#ifndef BLIXARD_RPC_CLI_TEXT_TABLE_H_
#define BLIXARD_RPC_CLI_TEXT_TABLE_H_

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "rpc/cli/ask.h"

namespace blixard::rpc {

class TextTable {
 public:
  // A heading that starts with ">" aligns its column to the right.
  explicit TextTable(std::vector<std::string> headings);

  // One cell per heading. They are escaped.
  void Add(std::vector<std::string> cells);

  void Print() const;
  // The column "name" or else the first, without its heading.
  void PrintNames() const;

 private:
  std::vector<bool> is_right_aligned_;
  std::vector<std::vector<std::string>> rows_;  // the headings first
};

// Prints a listing in the chosen format. `tabulate(response)` returns its table.
template <class Response, class Tabulate>
absl::Status PrintListing(const CommandContext& context, const absl::StatusOr<Response>& response,
                          const Tabulate& tabulate) {
  return PrintResponse(context, response, [&](const Response& all) {
    const TextTable table = tabulate(all);
    context.output == "name" ? table.PrintNames() : table.Print();
  });
}

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_CLI_TEXT_TABLE_H_
