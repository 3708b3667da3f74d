// The objects that a command acts on: one name, several, or those that a label selector matches.
#ifndef BLIXARD_RPC_CLI_TARGETS_H_
#define BLIXARD_RPC_CLI_TARGETS_H_

#include <CLI/CLI.hpp>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "rpc/cli/command_context.h"
#include "rpc/cli/confirmation.h"

namespace blixard::rpc {

enum class ObjectKind : uint8_t { kNode, kVm, kGroup, kPool };

// Points into a command's flags, which are set before each run of its step.
struct Targets {
  enum class Use : uint8_t { kOne, kRead, kWrite };  // kOne: exactly one name, which may be new

  ObjectKind kind = ObjectKind::kNode;
  std::string* name = nullptr;
  std::vector<std::string>* names = nullptr;  // instead of `name`: the step runs once, for all
  std::vector<v1::Precondition>* preconditions = nullptr;  // with `names`: one for each
  std::string* tenant = nullptr;         // of VMs and groups, also given as TENANT/NAME
  Confirmation* confirmation = nullptr;  // with --yes, several objects are confirmed at once
  Use use = Use::kWrite;
  std::function<absl::Status()> check{};  // if set, --dry-run runs it in place of the step
};

// For a command, e.g. "vm set", with writes that the cluster cannot try without making them.
void WarnOfPartialDryRun(const std::string& verb);

// Prints that warning, and the objects that the command would change.
absl::Status PrintDryRun(const CommandContext& context, const std::string& verb,
                         const std::vector<std::string>& names);

// Adds the names and -l to `command`, and to a write --if-version, --if-id and --dry-run. Several
// names are first checked to exist. What that or a selector has read is the context's precondition
// during the object's step. A refusal for one object does not stop the others.
void RunForEach(CLI::App& command, CommandContext& context, const Targets& targets,
                std::function<absl::Status()> step);

template <class Flags>
void RunForEach(CLI::App& command, const std::shared_ptr<Flags>& flags, CommandContext& context,
                absl::Status (*step)(const Flags&, const CommandContext&), const Targets& targets) {
  RunForEach(command, context, targets, [flags, &context, step] { return step(*flags, context); });
}

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_CLI_TARGETS_H_
