// What blixardctl does when an allocation fails.
#ifndef BLIXARD_RPC_CLI_OUT_OF_MEMORY_H_
#define BLIXARD_RPC_CLI_OUT_OF_MEMORY_H_

namespace blixard::rpc {

// From now on, a failed allocation on any thread prints an error and exits with kExitUsage, like
// other input that exceeds a limit. gRPC and mimalloc would abort without a message.
void ExitWhenOutOfMemory();

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_CLI_OUT_OF_MEMORY_H_
