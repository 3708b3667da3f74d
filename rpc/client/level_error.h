// Carries the reason LEVEL_TOO_LOW in an absl::Status, so that callers need not read its message.
#ifndef BLIXARD_RPC_CLIENT_LEVEL_ERROR_H_
#define BLIXARD_RPC_CLIENT_LEVEL_ERROR_H_

#include "absl/status/status.h"
#include "absl/strings/string_view.h"

namespace blixard::rpc {

inline constexpr char kLevelTooLowReason[] = "LEVEL_TOO_LOW";

absl::Status MarkLevelTooLow(absl::Status error);
bool IsLevelTooLow(const absl::Status& status);

// Rewords `error`, and keeps its code and its payloads, such as that mark.
absl::Status WithMessage(const absl::Status& error, absl::string_view message);

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_CLIENT_LEVEL_ERROR_H_
