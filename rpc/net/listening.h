// Where a replica listens, when all that is known is where others reach it.
#ifndef BLIXARD_RPC_NET_LISTENING_H_
#define BLIXARD_RPC_NET_LISTENING_H_

#include <map>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "raft/core/types.h"
#include "rpc/net/name_lookup.h"
#include "rpc/net/tcp_socket.h"

namespace blixard::rpc {

// `address`, as a rule. Many systems map a machine's own name to loopback (Debian: 127.0.1.1),
// where no peer comes: if a name leads there only, and one of `replicas` is on another host, it is
// every address of this machine, with the same port. Looks the name up, which may block for as long
// as the resolver does; tells the log what it found.
std::string WhereToListen(const std::string& address,
                          const std::map<raft::ReplicaId, std::string>& replicas,
                          const NameLookup::Find& find = FindByResolver);

// Whether nobody but programs of this machine reaches what listens there.
bool IsOnLoopbackOnly(const std::string& address);

// For a peer transport that has neither TLS nor `trusted_network`. `address` is the result of
// WhereToListen. kInvalidArgument unless it is loopback only.
absl::Status CheckPlaintextListener(const std::string& address);

// A socket on each address that `address` stands for, but for those that this machine does not
// have or has in use; at least one. 0.0.0.0 is [::] as well. Errors as of TcpSocket::Listen.
absl::StatusOr<std::vector<TcpSocket>> ListenOnAll(const std::string& address,
                                                   TcpSocket::Port port);

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_NET_LISTENING_H_
