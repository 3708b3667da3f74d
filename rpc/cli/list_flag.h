// Repeatable flags. Each occurrence takes one value, because the next word may be a name.
#ifndef BLIXARD_RPC_CLI_LIST_FLAG_H_
#define BLIXARD_RPC_CLI_LIST_FLAG_H_

#include <CLI/CLI.hpp>
#include <string>
#include <vector>

namespace blixard::rpc {

template <class Value>
CLI::Option* AddList(CLI::App& command, const std::string& flag, std::vector<Value>& values,
                     const std::string& help) {
  return command.add_option(flag, values, help)->allow_extra_args(false);
}

// For --remove-* flags. Rejects "zone=north" and "a,b", which would silently remove nothing.
inline CLI::Option* AddKeyList(CLI::App& command, const std::string& flag,
                               std::vector<std::string>& keys, const std::string& help) {
  return AddList(command, flag, keys, help + ". Repeatable")->check([](const std::string& key) {
    const bool is_key = !key.empty() && key.find_first_of("=!<>:, ") == std::string::npos;
    return is_key ? "" : "want one key or name, without a value, got \"" + key + "\"";
  });
}

// Appends to a repeated field.
template <class Values, class Field>
void AppendTo(Field* field, const Values& values) {
  field->Add(values.begin(), values.end());
}

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_CLI_LIST_FLAG_H_
