// Fetches a copy of the whole state from a replica.
#ifndef BLIXARD_RPC_CLIENT_BACKUP_CLIENT_H_
#define BLIXARD_RPC_CLIENT_BACKUP_CLIENT_H_

#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "rpc/net/tls.h"
#include "rpc/proto/placement.pb.h"

namespace blixard::rpc {

struct SaveOptions {
  std::string endpoint;  // host:port
  v1::Consistency consistency = v1::CONSISTENCY_LINEARIZABLE;
  TlsFiles tls = {};
  absl::Duration silence = absl::Seconds(30);  // without a piece for so long it is given up
};

// Calls `write` with every piece, in their order. OK: that was all, and what the replica sent.
absl::Status SaveState(const SaveOptions& options,
                       absl::FunctionRef<absl::Status(absl::string_view)> write);

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_CLIENT_BACKUP_CLIENT_H_
