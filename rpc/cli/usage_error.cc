#include "rpc/cli/usage_error.h"

#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/strings/string_view.h"
#include "absl/strings/strip.h"
#include "rpc/cli/help_format.h"
#include "rpc/status/valid_text.h"

namespace blixard::rpc {
namespace {

std::string PathOf(const ChosenCommand& chosen) {
  return absl::StrCat(chosen.parents, chosen.parents.empty() ? "" : " ",
                      chosen.command->get_name());
}

// A word that `chosen` does not know, which CLI11 hides behind whatever is missing; empty: none.
std::string DescribeUnknownWord(const CLI::App& app, const ChosenCommand& chosen) {
  const std::vector<std::string> unknown = app.remaining(/*recurse=*/true);
  const std::vector<const CLI::App*> commands = SubcommandsOf(*chosen.command);
  // The flags after an unknown command are unknown only because of it.
  const bool lacks_command =
      !unknown.empty() && !commands.empty() && !absl::StartsWith(unknown.front(), "-");
  for (const std::string& word : unknown) {
    if (!lacks_command && absl::StartsWith(word, "-"))
      return absl::StrCat("unknown flag ", word, " for ", PathOf(chosen));
  }
  if (unknown.empty() || commands.empty()) return "";
  return absl::StrCat("unknown command \"", unknown.front(), "\" for ", PathOf(chosen),
                      "; valid commands: ",
                      absl::StrJoin(commands, ", ", [](std::string* text, const CLI::App* command) {
                        absl::StrAppend(text, command->get_name());
                      }));
}

// CLI11 says "Could not convert: --memory-gib = 4G"; empty for every other message.
std::string DescribeNoNumber(absl::string_view message, const CLI::App& app) {
  if (!absl::ConsumePrefix(&message, "Could not convert: ")) return "";
  const std::pair<std::string, std::string> parts =
      absl::StrSplit(message, absl::MaxSplits(" = ", 1));
  const CLI::Option* const option = app.get_option_no_throw(parts.first);
  if (option == nullptr) return absl::StrCat(parts.first, ": want a number, got ", parts.second);
  const bool has_fractions = option->get_type_name() == "FLOAT";
  return absl::StrCat(parts.first, ": want a ", has_fractions ? "" : "whole ", "number, got ",
                      parts.second, " (", option->get_description(), ")");
}

}  // namespace

ChosenCommand FindChosen(const CLI::App& app) {
  ChosenCommand chosen = {.command = &app, .parents = ""};
  while (!chosen.command->get_subcommands().empty()) {
    chosen = {.command = chosen.command->get_subcommands().front(), .parents = PathOf(chosen)};
  }
  return chosen;
}

std::string DescribeUsageError(const CLI::App* app, const CLI::Error& error) {
  const ChosenCommand chosen = FindChosen(*app);
  std::string text = DescribeUnknownWord(*app, chosen);
  if (text.empty()) text = DescribeNoNumber(error.what(), *chosen.command);
  if (text.empty()) text = error.what();
  return absl::StrCat(EscapeText(text), "\nSee ", PathOf(chosen), " --help\n");
}

}  // namespace blixard::rpc
