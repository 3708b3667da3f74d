// For testing that a closed socket leaves its poller although a child process still has it.
#ifndef BLIXARD_TESTS_RPC_NET_INHERITED_SOCKETS_H_
#define BLIXARD_TESTS_RPC_NET_INHERITED_SOCKETS_H_

#include <vector>

#include "rpc/net/tcp_socket.h"

namespace blixard::rpc {

// Duplicates every socket of this process, as fork and posix_spawn do.
std::vector<TcpSocket> DuplicateSockets();

// The registrations in all epoll instances of this process.
int CountPolledDescriptors();
// Returns false if there are still more or fewer after a minute.
bool AwaitPolledDescriptors(int count);

}  // namespace blixard::rpc

#endif  // BLIXARD_TESTS_RPC_NET_INHERITED_SOCKETS_H_
