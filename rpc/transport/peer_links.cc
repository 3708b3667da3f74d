#include "rpc/transport/peer_links.h"

#include <glog/logging.h>

#include <iterator>
#include <utility>

namespace blixard::rpc {
namespace {

constexpr auto kRetryInterval = std::chrono::milliseconds(50);
constexpr auto kTickInterval = std::chrono::milliseconds(1000);

}  // namespace

PeerLinks::PeerLinks(PeerLinksOptions options, SocketPoller& poller)
    : options_(std::move(options)),
      poller_(poller),
      lookup_(options_.find_addresses),
      addresses_(options_.self, options_.addresses, options_.link_addresses) {
  FollowAddresses();
}

void PeerLinks::Send(const raft::Message& message) {
  if (!links_.With(message.to, [&](PeerLink& link) { link.Send(message); })) CountLost(message.to);
}

void PeerLinks::SendFrame(raft::ReplicaId to, absl::string_view frame) {
  if (!links_.With(to, [&](PeerLink& link) { link.SendFrame(frame); })) CountLost(to);
}

size_t PeerLinks::WaitingBytes(raft::ReplicaId peer) const {
  size_t bytes = 0;
  links_.With(peer, [&](const PeerLink& link) { bytes = link.waiting_bytes(); });
  return bytes;
}

std::optional<raft::SnapshotBacklog> PeerLinks::snapshot_backlog(raft::ReplicaId peer) const {
  std::optional<raft::SnapshotBacklog> backlog;
  links_.With(peer, [&](const PeerLink& link) { backlog = link.snapshot_backlog(); });
  return backlog;
}

raft::ForwardBacklog PeerLinks::forward_backlog(raft::ReplicaId peer) const {
  raft::ForwardBacklog backlog = raft::ForwardBacklog::kShort;
  links_.With(peer, [&](const PeerLink& link) { backlog = link.forward_backlog(); });
  return backlog;
}

std::map<raft::ReplicaId, std::string> PeerLinks::ConnectionErrors() const {
  std::map<raft::ReplicaId, std::string> errors;
  links_.ForEach([&](raft::ReplicaId peer, const PeerLink& link) {
    if (std::string error = link.error(); !error.empty()) errors[peer] = std::move(error);
  });
  return errors;
}

void PeerLinks::Flush() {
  links_.ForEach([](raft::ReplicaId, PeerLink& link) { link.Flush(); });
}

// A member whose address is not known here must not stop those that are.
void PeerLinks::CountLost(raft::ReplicaId to) {
  lost_.fetch_add(1, std::memory_order_relaxed);
  LOG_EVERY_N(WARNING, 1000) << "messages to replica " << to
                             << " are dropped: its address is in neither "
                             << "the membership nor the configured peers";
}

raft::TransportCounters PeerLinks::counters() const {
  return {.link_full = link_full_.load(std::memory_order_relaxed),
          .no_address = lost_.load(std::memory_order_relaxed)};
}

// The thread makes and closes the links: a socket may only be closed there.
void PeerLinks::SetMembers(const raft::Configuration& members) {
  {
    const std::lock_guard lock(mutex_);
    addresses_.SetMembers(members);
  }
  addresses_changed_.store(true, std::memory_order_release);
  poller_.Wake();
}

std::vector<raft::ReplicaId> PeerLinks::ListConfiguredPeers() const {
  std::vector<raft::ReplicaId> peers;
  for (const auto& [id, address] : options_.addresses) {
    if (id != options_.self && !address.empty()) peers.push_back(id);
  }
  return peers;
}

void PeerLinks::Learn(raft::ReplicaId peer, absl::string_view address) {
  {
    const std::lock_guard lock(mutex_);
    if (!addresses_.Learn(peer, address)) return;
  }
  LOG(INFO) << "replica " << peer << " advertises the address " << address;
  addresses_changed_.store(true, std::memory_order_release);
  poller_.Wake();
}

std::string PeerLinks::AddressOf(raft::ReplicaId peer) const {
  bool uses_fallback = false;
  links_.With(peer, [&](const PeerLink& link) { uses_fallback = link.uses_fallback(); });
  const std::lock_guard lock(mutex_);
  const std::string fallback = uses_fallback ? addresses_.FindFallback(peer) : "";
  return fallback.empty() ? addresses_.Find(peer) : fallback;
}

void PeerLinks::FollowAddresses() {
  std::map<raft::ReplicaId, PeerAddresses::Peer> wanted;
  {
    const std::lock_guard lock(mutex_);
    wanted = addresses_.Wanted();
  }
  while (wanted.size() > kMaxLinks) wanted.erase(std::prev(wanted.end()));
  for (const auto& [peer, where] : linked_) {
    const auto same = wanted.find(peer);
    if (same != wanted.end() && same->second == where) continue;
    links_.Take(peer)->Close();
  }
  for (const auto& [peer, where] : wanted) {
    const auto same = linked_.find(peer);
    if (same != linked_.end() && same->second == where) continue;
    const PeerLinkOptions link{.peer = peer,
                               .address = where.address,
                               .fallback = where.fallback,
                               .max_waiting_bytes = options_.max_waiting_bytes,
                               .on_demand = where.is_stranger};
    links_.Add(peer, std::make_unique<PeerLink>(
                         link, options_.make_wire(peer), poller_, lookup_, link_full_,
                         [this, peer = peer] { options_.on_unreachable(peer); }));
  }
  linked_ = std::move(wanted);
}

std::chrono::milliseconds PeerLinks::Tend(std::chrono::steady_clock::time_point now) {
  if (addresses_changed_.exchange(false, std::memory_order_acquire)) FollowAddresses();
  bool any_away = false;
  links_.ForEach([&](raft::ReplicaId, PeerLink& link) { any_away = link.Tick(now) || any_away; });
  return any_away ? kRetryInterval : kTickInterval;
}

void PeerLinks::Close() {
  links_.ForEach([](raft::ReplicaId, PeerLink& link) { link.Close(); });
}

}  // namespace blixard::rpc
