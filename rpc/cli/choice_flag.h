// Flags whose value is one of a few names.
#ifndef BLIXARD_RPC_CLI_CHOICE_FLAG_H_
#define BLIXARD_RPC_CLI_CHOICE_FLAG_H_

#include <CLI/CLI.hpp>
#include <ranges>
#include <string>
#include <utility>
#include <vector>

namespace blixard::rpc {

template <class Value>
using Choices = std::vector<std::pair<std::string, Value>>;

// Calls `set` with the value of the chosen name.
template <class Value, class Set>
CLI::Option* AddChoice(CLI::App& command, const std::string& flag, const Choices<Value>& choices,
                       Set set, const std::string& help) {
  const auto names = std::ranges::to<std::vector>(std::views::keys(choices));
  const auto choose = [choices, set](const std::string& chosen) {
    for (const auto& [name, value] : choices) {
      if (name == chosen) set(value);
    }
  };
  return command.add_option_function<std::string>(flag, choose, help)->check(CLI::IsMember(names));
}

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_CLI_CHOICE_FLAG_H_
