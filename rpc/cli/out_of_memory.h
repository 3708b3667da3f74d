// How blixardctl behaves under a memory limit.
#ifndef BLIXARD_RPC_CLI_OUT_OF_MEMORY_H_
#define BLIXARD_RPC_CLI_OUT_OF_MEMORY_H_

namespace blixard::rpc {

// From now on, a failed allocation on any thread prints an error and exits with kExitUsage, like
// other input that exceeds a limit. gRPC and mimalloc would abort without a message.
void ExitWhenOutOfMemory();

// Gives later threads 1 MiB of stack. Each stack counts in full against ulimit -d and -v, and gRPC
// starts a dozen threads or more.
void ShrinkThreadStacks();

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_CLI_OUT_OF_MEMORY_H_
