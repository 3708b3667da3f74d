#include "rpc/cli/confirmation.h"

#include <unistd.h>

#include <iostream>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "rpc/status/valid_text.h"

namespace blixard::rpc {

bool Confirmation::IsWanted() const {
  return !yes && ::isatty(STDIN_FILENO) == 1 && ::isatty(STDERR_FILENO) == 1;
}

absl::Status Confirmation::Ask(const std::string& what) const {
  std::cerr << EscapeText(what) << "\nType \"yes\" to continue: " << std::flush;
  std::string answer;
  if (!std::getline(std::cin, answer)) std::cerr << "\n";  // Ctrl-D ends no line
  if (absl::EqualsIgnoreCase(absl::StripAsciiWhitespace(answer), "yes")) return absl::OkStatus();
  return absl::CancelledError("not confirmed, nothing was changed");
}

}  // namespace blixard::rpc
