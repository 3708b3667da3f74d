// Which address of a peer to connect to.
#ifndef BLIXARD_RPC_TRANSPORT_CONNECT_TARGETS_H_
#define BLIXARD_RPC_TRANSPORT_CONNECT_TARGETS_H_

#include <cstddef>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "rpc/net/name_lookup.h"
#include "rpc/net/socket_address.h"

namespace blixard::rpc {

// All addresses of a name in turn, for a peer may listen on one of them only; the one that was
// reached is tried first again. When all have failed the name is looked up anew, and until that is
// answered the known ones are tried on. With a fallback, the two names take turns in the same way.
// Never blocks. Not thread-safe.
class ConnectTargets {
 public:
  // Both are host:port, and `fallback` may be empty. A host in digits is never looked up. `lookup`
  // outlives this.
  ConnectTargets(const std::string& address, NameLookup& lookup, const std::string& fallback = "");

  // The one to try now; null while none is known: ask again later.
  const SocketAddress* Current();

  // The current one could not be reached, or none has become known.
  void TurnToNext();
  // A connection has ended, so the fallback loses its turn.
  void Rewind() { turn_ = 0; }

  // The name whose turn it is, and the result of its latest lookup.
  const std::string& address() const { return names_[turn_].address; }
  bool is_fallback() const { return turn_ > 0; }
  const absl::Status& lookup_status() const { return names_[turn_].lookup_status; }

 private:
  struct Name {
    explicit Name(const std::string& host_port);

    std::string address;
    std::vector<SocketAddress> known;
    bool is_in_digits;
    absl::Status lookup_status;
    size_t current = 0;
    std::shared_ptr<NameLookup::Question> question;  // null: none is open
  };

  void TakeAnswer(Name& name);

  NameLookup& lookup_;
  std::vector<Name> names_;
  size_t turn_ = 0;
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_TRANSPORT_CONNECT_TARGETS_H_
