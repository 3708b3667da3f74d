// Shell completion. The scripts only pass the command line to `blixardctl __complete`, which
// derives the candidates from the definitions of the commands.
#ifndef BLIXARD_RPC_CLI_COMPLETION_H_
#define BLIXARD_RPC_CLI_COMPLETION_H_

#include <CLI/CLI.hpp>
#include <string>
#include <vector>

namespace blixard::rpc {

void AddCompletionCommand(CLI::App& app);

// Prints the candidates for the last of `words`, which may be empty. No output means a file name.
// `app` must not have been parsed.
void PrintCompletions(CLI::App& app, std::vector<std::string> words);

// By its name or an alias; null if there is none.
const CLI::App* FindSubcommand(const CLI::App& parent, const std::string& word);

// The flag of `command` or of its parents that `word` names, with or without "=VALUE".
const CLI::Option* FindNamedFlag(const CLI::App* command, const std::string& word);

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_CLI_COMPLETION_H_
