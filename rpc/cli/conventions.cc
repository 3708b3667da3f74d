#include "rpc/cli/conventions.h"

#include <algorithm>
#include <cerrno>
#include <iostream>
#include <memory>
#include <stdexcept>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "rpc/cli/completion.h"
#include "rpc/cli/text_output.h"
#include "rpc/cli/usage_error.h"

namespace blixard::rpc {
namespace {

// Within each row, every verb is accepted for the one that a command has.
void AddAliases(CLI::App& parent) {
  const std::vector<std::vector<std::string>> synonyms = {
      {"create", "add", "register"}, {"delete", "remove", "rm"}, {"list", "ls"}, {"get", "show"}};
  const std::vector<CLI::App*> commands = parent.get_subcommands([](CLI::App*) { return true; });
  for (const std::vector<std::string>& verbs : synonyms) {
    const auto has_verb = [&](const CLI::App* command) {
      return std::ranges::contains(verbs, command->get_name());
    };
    if (std::ranges::count_if(commands, has_verb) != 1) continue;
    CLI::App& command = **std::ranges::find_if(commands, has_verb);
    for (const std::string& verb : verbs) {
      if (verb != command.get_name()) command.alias(verb);
    }
  }
}

// CLI11 2.1 reports an invalid value with an exception, and 2.4 through errno.
std::string CheckBoolean(const std::string& text) {
  errno = 0;
  try {
    CLI::detail::to_flag_value(text);
  } catch (const std::logic_error&) {
    errno = EINVAL;
  }
  return errno == 0 ? "" : absl::StrCat("want true or false, got \"", text, "\"");
}

// For a value such as --protected=maybe, CLI11 would abort the program or take it for false.
void CheckBooleanFlags(CLI::App& command) {
  for (CLI::Option* const option : command.get_options()) {
    if (option->get_expected_max() == 0) option->check(CheckBoolean);
  }
  for (CLI::App* const child : command.get_subcommands([](CLI::App*) { return true; }))
    CheckBooleanFlags(*child);
}

void PrintHelp(const CLI::App& app, const std::vector<std::string>& words) {
  const CLI::App* command = &app;
  std::string parents;
  for (const std::string& word : words) {
    parents += (parents.empty() ? "" : " ") + command->get_name();
    command = FindSubcommand(*command, word);
    if (command == nullptr) throw CLI::ValidationError("unknown command \"" + word + "\"");
  }
  // App::help would show the chosen command, which is this one.
  std::cout << command->get_formatter()->make_help(
      command, (parents.empty() ? "" : parents + " ") + command->get_name(),
      CLI::AppFormatMode::Normal);
}

}  // namespace

void AddConventions(CLI::App& app) {
  // The members of `cluster` are replicas, so "cluster delete" would mislead.
  for (CLI::App* const object : app.get_subcommands([](CLI::App*) { return true; })) {
    if (object->get_name() != "cluster") AddAliases(*object);
  }
  CheckBooleanFlags(app);
  AddCompletionCommand(app);
  const auto words = std::make_shared<std::vector<std::string>>();
  CLI::App& help = *app.add_subcommand("help", "Print the help of a command");
  help.add_option("command", *words, "The command, with its subcommand");
  help.footer("Example:\n  blixardctl help vm create");
  help.callback([&app, words] { PrintHelp(app, *words); });
  app.add_subcommand("version", "Print the version")
      ->footer("Example:\n  blixardctl version")
      ->callback([&app] { std::cout << app.version() << "\n"; });
}

void CheckFlagValues(const CLI::App& app, const std::vector<std::string>& words) {
  const CLI::App* const command = FindChosen(app).command;
  for (size_t i = 0; i + 1 < words.size() && words[i] != "--"; ++i) {
    const CLI::Option* const flag = FindNamedFlag(command, words[i]);
    // CLI11 also gives the next word to a bare "--flag=".
    const bool has_value = words[i].find('=') < words[i].size() - 1;
    if (flag == nullptr || flag->get_items_expected_min() == 0 || has_value) continue;
    const std::string name = flag->get_name();
    const std::string& value = words[++i];
    // Their default is another cluster, another tenant or other objects.
    const bool selects = name == "--context" || name == "--tenant" || flag->check_lname("selector");
    if (selects && (value.empty() || words[i - 1].ends_with('=')))
      throw CLI::ValidationError(name + " has an empty value; check for an unset variable");
    if (value.empty()) PrintWarning(name + " has an empty value; check for an unset variable");
    if (FindNamedFlag(command, value) != nullptr) {
      throw CLI::ValidationError(
          EscapeText(absl::StrCat(name, " needs a value, but is followed by the flag ", value,
                                  "; if that is the value, write ", name, "=", value)));
    }
    if (words[i - 1].ends_with('='))
      PrintWarning(absl::StrCat(name, "= takes \"", value, "\"; check for an unset variable"));
  }
}

void CheckOutputFormat(const CLI::App& app, const CommandContext& context) {
  const std::string& verb = FindChosen(app).command->get_name();
  if (context.output == "name" && verb != "list" && verb != "pending" && verb != "top")
    throw CLI::ValidationError("--output name applies only to list, pending and top");
  if (context.output == "yaml" && verb != "export")
    throw CLI::ValidationError("--output yaml applies only to export");
}

}  // namespace blixard::rpc
