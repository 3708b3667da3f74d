// Runs the operator's program, or the embedder's function, that fences or maintains a node.
#ifndef BLIXARD_RPC_OPERATIONS_NODE_COMMAND_H_
#define BLIXARD_RPC_OPERATIONS_NODE_COMMAND_H_

#include <cstdint>
#include <functional>
#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"

namespace blixard::rpc {

struct NodeCommand {
  std::string program{};  // an absolute path
  absl::Duration timeout = absl::Seconds(60);
  // Instead of the program. Its last argument also turns true after the timeout.
  std::function<absl::Status(const std::string& node, uint64_t incarnation,
                             const std::function<bool()>& is_cancelled)>
      callback{};
  // Of a tie-breaker's maintenance command, which is left to the next leader: a tie-breaker hands
  // over at any moment, and the outcome would then be unknown.
  bool is_deferred = false;

  bool is_enabled() const { return !program.empty() || callback; }

  // kInvalidArgument unless the program is a binary, or a script whose interpreter exists.
  absl::Status Validate(absl::string_view flag = "--fence-command") const;

  // Runs `program NODE INCARNATION` by the rules of RunProgram.
  absl::Status Run(const std::string& node, uint64_t incarnation,
                   absl::FunctionRef<bool()> is_cancelled) const;
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_OPERATIONS_NODE_COMMAND_H_
