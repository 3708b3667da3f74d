// The question before something is gone for good, where a person is there to answer it.
#ifndef BLIXARD_RPC_CLI_CONFIRMATION_H_
#define BLIXARD_RPC_CLI_CONFIRMATION_H_

#include <CLI/CLI.hpp>
#include <string>

#include "absl/status/status.h"

namespace blixard::rpc {

struct Confirmation {
  bool yes = false;

  // `command` must not outlive this object.
  void AddTo(CLI::App& command) { command.add_flag("--yes", yes, "Skip the confirmation prompt"); }

  // Only on a terminal, so that scripts run as ever.
  bool IsWanted() const;

  // Shows `what` will happen. kCancelled for every answer but yes, and for none.
  absl::Status Ask(const std::string& what) const;
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_CLI_CONFIRMATION_H_
