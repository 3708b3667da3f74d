// Limits the connections of a server, and reserves some for peers and operators.
//
// On a shared port, a new connection has no identity yet. While clients hold all their slots, it
// gets a reserved slot as kUnidentified, and its first call decides whether it may stay. A full
// reserved class evicts its oldest connection, so idle connections cannot keep a new one out.
#ifndef BLIXARD_RPC_SERVER_CONNECTION_SLOTS_H_
#define BLIXARD_RPC_SERVER_CONNECTION_SLOTS_H_

#include <array>
#include <cstddef>
#include <list>
#include <memory>
#include <mutex>
#include <utility>

#include "rpc/net/tcp_socket.h"
#include "rpc/server/call_hooks.h"
#include "rpc/server/load_meter.h"

namespace blixard::rpc {

// Slots in addition to those of clients.
struct ReservedSlots {
  size_t unidentified = 0;  // 0 disables the reserve
  size_t operators = 0;
  size_t peers = 0;

  // The usual reserve, scaled down to fit the eighth of the file descriptors that clients leave.
  static ReservedSlots ForDescriptorLimit();
};

// Thread-safe. Outlives its slots.
class ConnectionSlots {
 public:
  // An accepted socket. Used by one thread at a time. Eviction shuts the socket down, which its
  // owner sees as a disconnect.
  class Slot {
   public:
    ~Slot();
    Slot(const Slot&) = delete;
    Slot& operator=(const Slot&) = delete;

    const TcpSocket& socket() const { return socket_; }
    bool is_reserved() const { return class_ != ConnectionClass::kClient; }
    bool is_unidentified() const { return class_ == ConnectionClass::kUnidentified; }

    // Moves the connection to a client slot if one is free, and otherwise to the reserve of
    // `caller`. Returns false if it has to close.
    bool Claim(ConnectionClass caller);

   private:
    friend class ConnectionSlots;
    Slot(ConnectionSlots& owner, TcpSocket socket) : owner_(owner), socket_(std::move(socket)) {}

    ConnectionSlots& owner_;
    const TcpSocket socket_;
    ConnectionClass class_ = ConnectionClass::kClient;
    bool is_rejected_ = false;
    // Guarded by the owner's mutex.
    bool is_evicted_ = false;
    std::list<Slot*>::iterator position_;  // in the list of class_, unless evicted
  };

  // `load` outlives this object.
  ConnectionSlots(size_t clients, const ReservedSlots& reserved, LoadMeter& load);

  // Returns null and closes the socket if there is no slot. Clients get none once the process has
  // used seven eighths of its file descriptors.
  std::unique_ptr<Slot> Acquire(TcpSocket socket);

 private:
  struct Pool {
    size_t limit = 0;
    std::list<Slot*> slots = {};  // oldest first
  };

  Pool& PoolOf(ConnectionClass type) { return pools_[static_cast<size_t>(type)]; }
  bool HasClientSlot(const TcpSocket& socket);
  void Insert(Slot& slot, ConnectionClass type);

  LoadMeter& load_;
  std::mutex mutex_;
  // Guarded by mutex_.
  std::array<Pool, 4> pools_;  // by ConnectionClass
  size_t evicted_ = 0;         // not closed yet
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_SERVER_CONNECTION_SLOTS_H_
