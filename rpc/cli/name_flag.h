// The name of a node or VM as an argument. Checked before anything is asked: what is not UTF-8
// would not even reach the service.
#ifndef BLIXARD_RPC_CLI_NAME_FLAG_H_
#define BLIXARD_RPC_CLI_NAME_FLAG_H_

#include <CLI/CLI.hpp>
#include <string>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "scheduler/core/names.h"

namespace blixard::rpc {

inline std::string DescribeValidNames() {
  return absl::StrCat("1 to ", scheduler::kMaxNameBytes, " characters of A-Z a-z 0-9 . _ -");
}

// A validator for CLI11.
inline std::string CheckName(const std::string& text) {
  if (scheduler::IsValidName(text)) return "";
  return absl::StrCat("want ", DescribeValidNames(), ", got \"", absl::CHexEscape(text), "\"");
}

// The same for NAME or TENANT/NAME.
inline std::string CheckQualifiedName(const std::string& text) {
  const size_t slash = text.find('/');
  const std::string problem = slash == std::string::npos ? "" : CheckName(text.substr(0, slash));
  return problem.empty() ? CheckName(text.substr(slash + 1)) : problem;
}

// `name` must outlive `command`.
inline void AddName(CLI::App& command, std::string& name) {
  command.add_option("name", name, "Name, " + DescribeValidNames())->required()->check(CheckName);
}

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_CLI_NAME_FLAG_H_
