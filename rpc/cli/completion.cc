#include "rpc/cli/completion.h"

#include <algorithm>
#include <iostream>
#include <map>
#include <memory>
#include <sstream>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/str_split.h"
#include "rpc/cli/help_format.h"
#include "scheduler/model/policy_names.h"

namespace blixard::rpc {
namespace {

using WordList = std::vector<std::string>;

constexpr char kBashScript[] = R"(_blixardctl() {
  local line=${COMP_LINE:0:COMP_POINT} words
  read -ra words <<<"$line"
  [[ $line != *' ' ]] || words+=('')
  mapfile -t COMPREPLY < <(blixardctl __complete "${words[@]:1}" 2>/dev/null)
  COMPREPLY=("${COMPREPLY[@]#--*=}")
}
complete -o default -F _blixardctl blixardctl
)";

constexpr char kZshScript[] = R"zsh(#compdef blixardctl
_blixardctl() {
  local -a found
  found=(${(f)"$(blixardctl __complete "${(@)words[2,CURRENT]}" 2>/dev/null)"})
  if (( ${#found} )); then compadd -- $found; else _files; fi
}
if [[ $funcstack[1] == _blixardctl ]]; then _blixardctl; else compdef _blixardctl blixardctl; fi
)zsh";

constexpr char kFishScript[] = R"fish(function __blixardctl_complete
    set -l current (commandline -ct)
    set -l found (blixardctl __complete (commandline -opc)[2..] "$current" 2>/dev/null)
    if set -q found[1]
        printf '%s\n' $found
    else
        __fish_complete_path "$current"
    end
end
complete -c blixardctl -f -a '(__blixardctl_complete)'
)fish";

// What has been typed before the word to complete.
struct Position {
  const CLI::App* command = nullptr;
  const CLI::Option* awaited = nullptr;  // the flag whose value is next
  WordList connection{};                 // the global flags that say which cluster is meant
  bool has_argument = false;
};

void TakeValue(const CLI::App& app, const std::string& value, Position& position) {
  const std::string flag = std::exchange(position.awaited, nullptr)->get_name();
  if (app.get_option_no_throw(flag) != nullptr && flag != "--output" && flag != "--timeout")
    position.connection.insert(position.connection.end(), {flag, value});
}

Position Locate(const CLI::App& app, const WordList& words) {
  Position position = {.command = &app};
  for (const std::string& word : words) {
    if (position.awaited != nullptr) {
      TakeValue(app, word, position);
    } else if (word.starts_with('-')) {
      const size_t equals = word.find('=');
      const CLI::Option* const flag = FindNamedFlag(position.command, word);
      if (flag == nullptr || flag->get_items_expected_max() == 0) continue;
      position.awaited = flag;
      if (equals != std::string::npos) TakeValue(app, word.substr(equals + 1), position);
    } else if (const CLI::App* const command = FindSubcommand(*position.command, word)) {
      if (command->get_name() != "help") position.command = command;
    } else {
      position.has_argument = true;
    }
  }
  return position;
}

// Runs `KIND list`. A cluster that does not respond within a second has no names.
WordList ListNames(CLI::App& app, const Position& position, const std::string& kind) {
  WordList arguments = position.connection;
  arguments.insert(arguments.end(), {"--timeout=1", "--output=name", kind, "list"});
  std::ranges::reverse(arguments);  // as CLI11 takes them
  const std::ostringstream names;
  const absl::Cleanup restore = [output = std::cout.rdbuf(names.rdbuf())] {
    std::cout.rdbuf(output);
  };
  try {
    app.parse(arguments);
  } catch (const CLI::ParseError&) {
    return {};
  }
  WordList found = absl::StrSplit(names.str(), '\n', absl::SkipEmpty());
  if (kind != "vm") return found;
  // The VMs of the default tenant are typed without it.
  const CLI::Option& tenant =
      *app.get_subcommand(kind)->get_subcommand("list")->get_option("--tenant");
  if (tenant.count() == 0) return found;
  for (std::string& name : found) name.erase(0, name.find('/') + 1);
  return found;
}

// CLI11 describes a set of values as "TEXT:{a,b}".
WordList ListChoices(const CLI::Option& option) {
  const std::string type = option.get_type_name();
  const size_t brace = type.find('{');
  if (brace == std::string::npos) return {};
  return absl::StrSplit(type.substr(brace), absl::ByAnyChar("{,}"), absl::SkipEmpty());
}

WordList ListValues(CLI::App& app, const Position& position, const std::string& typed) {
  const std::map<std::string, std::string> kinds = {
      {"--context", "context"},    {"--group", "group"}, {"--node", "node"},
      {"--on-nodes-like", "node"}, {"--pool", "pool"},   {"--storage-pool", "pool"},
      {"--tenant", "tenant"},      {"--to", "node"},     {"--vm", "vm"}};
  const std::string flag = position.awaited->get_name();
  if (kinds.contains(flag)) return ListNames(app, position, kinds.at(flag));
  if (flag == "--policy") return absl::StrSplit(scheduler::PolicyNames(), ", ");
  if (!position.awaited->get_type_name().starts_with("SIZE")) return ListChoices(*position.awaited);
  if (typed.empty()) return {"1G", "2G", "4G", "8G", "16G", "32G", "64G", "128G", "1T"};
  if (typed.find_first_not_of("0123456789.") != std::string::npos) return {};
  return {typed + "M", typed + "G", typed + "T"};
}

WordList ListArguments(CLI::App& app, const Position& position) {
  const CLI::App& command = *position.command;
  WordList words;
  for (const CLI::App* const subcommand : SubcommandsOf(command))
    words.push_back(subcommand->get_name());
  if (!words.empty()) return words;
  if (const CLI::Option* const shell = command.get_option_no_throw("shell"))
    return ListChoices(*shell);
  const CLI::Option* const name = command.get_option_no_throw("name");
  const bool creates = command.check_name("create") || command.check_name("adopt");
  if (name == nullptr || creates || (position.has_argument && name->get_items_expected_max() == 1))
    return {};
  const std::string& kind = command.get_parent()->get_name();
  return ListNames(app, position, kind == "maintenance" || kind == "cluster" ? "node" : kind);
}

WordList ListFlags(const CLI::App* command) {
  WordList flags;
  for (; command != nullptr; command = command->get_parent()) {
    for (const CLI::Option* const option : command->get_options()) {
      if (option->nonpositional() && !std::ranges::contains(flags, option->get_name()))
        flags.push_back(option->get_name());
    }
  }
  return flags;
}

}  // namespace

void AddCompletionCommand(CLI::App& app) {
  const auto shell = std::make_shared<std::string>();
  CLI::App& command = *app.add_subcommand("completion", "Print a shell's completion script");
  command.add_option("shell", *shell, "The shell")
      ->required()
      ->check(CLI::IsMember({"bash", "zsh", "fish"}));
  command.footer(
      "Examples:\n"
      "  source <(blixardctl completion bash)\n"
      "  blixardctl completion fish > ~/.config/fish/completions/blixardctl.fish");
  command.callback([shell] {
    std::cout << (*shell == "bash" ? kBashScript : *shell == "zsh" ? kZshScript : kFishScript);
  });
}

void PrintCompletions(CLI::App& app, WordList words) {
  if (words.empty()) return;
  std::string typed = std::move(words.back());
  words.pop_back();
  std::string flag;  // with its "="
  if (const size_t equals = typed.find('=');
      typed.starts_with("--") && equals != std::string::npos) {
    words.push_back(typed.substr(0, equals));
    flag = typed.substr(0, equals + 1);
    typed.erase(0, equals + 1);
  }
  const Position position = Locate(app, words);
  if (!flag.empty() && position.awaited == nullptr) return;
  const WordList candidates = position.awaited != nullptr ? ListValues(app, position, typed)
                              : typed.starts_with('-')    ? ListFlags(position.command)
                                                          : ListArguments(app, position);
  for (const std::string& candidate : candidates) {
    if (candidate.starts_with(typed)) std::cout << flag << candidate << "\n";
  }
}

const CLI::App* FindSubcommand(const CLI::App& parent, const std::string& word) {
  const auto found =
      parent.get_subcommands([&](const CLI::App* command) { return command->check_name(word); });
  return found.empty() ? nullptr : found.front();
}

const CLI::Option* FindNamedFlag(const CLI::App* command, const std::string& word) {
  for (; command != nullptr && word.starts_with('-'); command = command->get_parent()) {
    if (const auto* flag = command->get_option_no_throw(word.substr(0, word.find('='))))
      return flag;
  }
  return nullptr;
}

}  // namespace blixard::rpc
