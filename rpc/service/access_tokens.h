// Tokens that stand for a role, for who has no certificate: a file with a line for each, its
// SHA-256 in hexadecimal digits, the role and a name for logs. Text after # is a comment.
//
//   0ba904eae8773b70c75333db4de2f3ac45a8ad4ddba1b242f0b3cfc199391dd8  operator     anna
//   e7b86fbb6a5e2c2b6d4ad9cc3a1d38d3a0a3e7a4c66f0b3a3b1e2d0a1f0c9b8a  tenant:blue  ci
#ifndef BLIXARD_RPC_SERVICE_ACCESS_TOKENS_H_
#define BLIXARD_RPC_SERVICE_ACCESS_TOKENS_H_

#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "memory_optimization/flat_map.h"
#include "rpc/net/watched_file.h"
#include "rpc/service/role.h"

namespace blixard::rpc {

// Thread-safe. The file is read again within five seconds of a change: a line that goes takes its
// token's role away.
class AccessTokens {
 public:
  // kInvalidArgument naming the line that is wrong.
  static absl::StatusOr<std::unique_ptr<AccessTokens>> Open(const std::string& path);

  // Null: nobody has that token. Valid as long as the result is held.
  std::shared_ptr<const Caller> Find(absl::string_view token) const;

 private:
  using Callers = memory::FlatMap<std::string, Caller>;  // by SHA-256

  explicit AccessTokens(std::unique_ptr<WatchedFile<Callers>> file) : file_(std::move(file)) {}
  static absl::StatusOr<Callers> Parse(absl::string_view text);

  const std::unique_ptr<WatchedFile<Callers>> file_;
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_SERVICE_ACCESS_TOKENS_H_
