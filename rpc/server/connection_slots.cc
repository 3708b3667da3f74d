#include "rpc/server/connection_slots.h"

#include <sys/resource.h>
#include <sys/socket.h>

#include <algorithm>

namespace blixard::rpc {
namespace {

size_t DescriptorLimit() {
  rlimit limit = {};
  return getrlimit(RLIMIT_NOFILE, &limit) == 0 ? limit.rlim_cur : RLIM_INFINITY;
}

}  // namespace

// With as many evicted as unidentified connections, this is at most 11/128 of the limit.
ReservedSlots ReservedSlots::ForDescriptorLimit() {
  const size_t limit = DescriptorLimit();
  return {.unidentified = std::clamp<size_t>(limit / 32, 1, 512),
          .operators = std::clamp<size_t>(limit / 128, 1, 32),
          .peers = std::clamp<size_t>(limit / 64, 1, 256)};
}

ConnectionSlots::ConnectionSlots(size_t clients, const ReservedSlots& reserved, LoadMeter& load)
    : load_(load) {
  PoolOf(ConnectionClass::kClient).limit = clients;
  PoolOf(ConnectionClass::kUnidentified).limit = reserved.unidentified;
  PoolOf(ConnectionClass::kOperator).limit = reserved.operators;
  PoolOf(ConnectionClass::kPeer).limit = reserved.peers;
}

std::unique_ptr<ConnectionSlots::Slot> ConnectionSlots::Acquire(TcpSocket socket) {
  {
    const std::lock_guard lock(mutex_);
    const bool is_client = HasClientSlot(socket);
    if (is_client || evicted_ < PoolOf(ConnectionClass::kUnidentified).limit) {
      std::unique_ptr<Slot> slot(new Slot(*this, std::move(socket)));
      Insert(*slot, is_client ? ConnectionClass::kClient : ConnectionClass::kUnidentified);
      return slot;
    }
  }
  load_.CountRejectedConnection();
  return nullptr;
}

// A new descriptor is the lowest free one, so its number says how many were in use.
bool ConnectionSlots::HasClientSlot(const TcpSocket& socket) {
  const Pool& clients = PoolOf(ConnectionClass::kClient);
  if (clients.slots.size() >= clients.limit) return false;
  const size_t limit = DescriptorLimit();
  return static_cast<size_t>(socket.fd()) < limit - limit / 8;
}

void ConnectionSlots::Insert(Slot& slot, ConnectionClass type) {
  Pool& pool = PoolOf(type);
  slot.class_ = type;
  slot.position_ = pool.slots.insert(pool.slots.end(), &slot);
  if (pool.slots.size() <= pool.limit) return;
  Slot& oldest = *pool.slots.front();
  pool.slots.pop_front();
  oldest.is_evicted_ = true;
  ++evicted_;
  shutdown(oldest.socket_.fd(), SHUT_RDWR);  // still open: ~Slot takes the mutex before it closes
}

bool ConnectionSlots::Slot::Claim(ConnectionClass caller) {
  if (!is_reserved()) return true;
  const std::lock_guard lock(owner_.mutex_);
  const bool is_client = owner_.HasClientSlot(socket_);
  is_rejected_ = is_rejected_ || is_evicted_ || (!is_client && caller == ConnectionClass::kClient);
  if (is_rejected_) return false;
  owner_.PoolOf(class_).slots.erase(position_);
  owner_.Insert(*this, is_client ? ConnectionClass::kClient : caller);
  return true;
}

ConnectionSlots::Slot::~Slot() {
  {
    const std::lock_guard lock(owner_.mutex_);
    if (is_evicted_) {
      --owner_.evicted_;
      is_rejected_ = true;
    } else {
      owner_.PoolOf(class_).slots.erase(position_);
    }
  }
  if (is_rejected_ || is_unidentified()) owner_.load_.CountRejectedConnection();
}

}  // namespace blixard::rpc
