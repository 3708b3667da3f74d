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

// `name` must outlive `command`.
// `name` is a string, or a vector for one or more names.
template <class Names>
void AddName(CLI::App& command, Names& name) {
  const std::string wanted =
      absl::StrCat("1 to ", scheduler::kMaxNameBytes, " characters of A-Z a-z 0-9 . _ -");
  command.add_option("name", name, "Name, " + wanted)
      ->required()
      ->check([wanted](const std::string& text) {
        if (scheduler::IsValidName(text)) return std::string();
        return absl::StrCat("want ", wanted, ", got \"", absl::CHexEscape(text), "\"");
      });
}

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_CLI_NAME_FLAG_H_
