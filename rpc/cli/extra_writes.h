// A `set` command sends a patch, and an extra write for each group of fields that a patch lacks.
// The API has no transaction across them, so the extra writes are tried as dry runs first.
#ifndef BLIXARD_RPC_CLI_EXTRA_WRITES_H_
#define BLIXARD_RPC_CLI_EXTRA_WRITES_H_

#include <cstddef>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "rpc/cli/command_context.h"
#include "rpc/cli/operation/operation_runner.h"

namespace blixard::rpc {

// The flags that are named after the set fields of `fields`, e.g. "--priority, --keep-disks".
std::string NameFlags(const google::protobuf::Message& fields);

// The extra writes to one object. Must not outlive the context.
class ExtraWrites {
 public:
  using Patch = std::function<absl::Status()>;

  explicit ExtraWrites(const CommandContext& context) : context_(context) {}

  // `request` belongs to the Operations service, and `flags` names it in errors.
  template <class Request>
  void Add(std::string flags, Request request) {
    flags_.push_back(std::move(flags));
    writes_.emplace_back([&context = context_, request](bool dry_run) mutable {
      request.set_dry_run(dry_run);
      return OperationCalls{context}.Ask(request).status();
    });
  }

  bool empty() const { return writes_.empty(); }
  size_t size() const { return writes_.size(); }

  // Sends all writes to this object, and none to a later one of the same name.
  void BindTo(const v1::Node& node);
  void BindTo(const v1::Vm& vm);

  // Returns the first refusal among the dry runs.
  absl::Status Check() const;

  // Checks, calls `patch` unless it is null, and sends the writes in order. The first change has
  // the context's precondition and outdates it, so the others name only the object's identity. An
  // error that may leave the object partly changed says so, with the flags that were not applied.
  absl::Status SendAfter(const Patch& patch) const;

 private:
  using Write = std::function<absl::Status(bool dry_run)>;

  absl::Status SendFollowUp(const Write& write) const;

  const CommandContext& context_;
  v1::GetVmRequest vm_;
  std::vector<std::string> flags_;  // of each write
  std::vector<Write> writes_;
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_CLI_EXTRA_WRITES_H_
