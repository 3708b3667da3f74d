// Guards a thread of the library against the user's code. Not public API.
#ifndef BLIXARD_RPC_CLIENT_RUN_CALLBACK_H_
#define BLIXARD_RPC_CLIENT_RUN_CALLBACK_H_

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"

namespace blixard::rpc {

// Turns an exception into kInternal, which it also logs. Allocates only then.
absl::Status RunCallback(const char* name, absl::FunctionRef<void()> callback);

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_CLIENT_RUN_CALLBACK_H_
