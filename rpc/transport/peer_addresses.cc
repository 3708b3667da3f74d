#include "rpc/transport/peer_addresses.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "rpc/net/host_port.h"

namespace blixard::rpc {

absl::Status CheckAddresses(const std::map<raft::ReplicaId, std::string>& addresses) {
  for (const auto& [replica, address] : addresses) {
    const auto id = static_cast<uint64_t>(replica);
    const std::string field = absl::StrCat("peer ", id);
    absl::Status valid =
        addresses.size() > 1 ? CheckReachable(field, address) : CheckHostPort(field, address);
    if (!valid.ok()) return valid;
    const auto owner = std::find_if(addresses.begin(), addresses.end(), [&](const auto& one) {
      return AreOnePlace(one.second, address);
    });
    if (owner->first == replica) continue;
    return absl::InvalidArgumentError(absl::StrCat(field, ": address ", address,
                                                   " is already used by peer ",
                                                   static_cast<uint64_t>(owner->first)));
  }
  return absl::OkStatus();
}

absl::Status CheckPeers(raft::ReplicaId self,
                        const std::map<raft::ReplicaId, std::string>& addresses) {
  std::map<raft::ReplicaId, std::string> peers;
  for (const auto& [id, address] : addresses) {
    if (id != self && !address.empty()) peers[id] = address;
  }
  return CheckAddresses(peers);
}

absl::Status CheckStoredAddress(const raft::MemberAddress& member) {
  return CheckHostPort(absl::StrCat("address of replica ", static_cast<uint64_t>(member.id)),
                       member.address);
}

PeerAddresses::PeerAddresses(raft::ReplicaId self, std::map<raft::ReplicaId, std::string> given,
                             std::map<raft::ReplicaId, std::string> pinned)
    : self_(self), given_(std::move(given)), pinned_(std::move(pinned)) {}

void PeerAddresses::SetMembers(const raft::Configuration& members) {
  std::map<raft::ReplicaId, std::string> removed;
  for (raft::ReplicaId id : members_.Members()) {
    if (!members.HasMember(id)) removed[id] = Find(id);
  }
  members_ = members;
  for (auto& [id, address] : removed) {
    if (!address.empty() && HasRoomFor(id)) learned_[id] = std::move(address);
  }
}

bool PeerAddresses::Learn(raft::ReplicaId id, absl::string_view address) {
  if (id == raft::kNoReplica || id == self_) return false;
  if (!CheckReachable("", address).ok()) return false;
  const std::string before = Find(id);
  if (before != address && !HasRoomFor(id)) return false;
  // A non-member has no link until it is learned, even if its address is configured.
  const bool is_new = learned_.insert_or_assign(id, std::string(address)).second;
  return Find(id) != before || (is_new && IsStranger(id));
}

std::string PeerAddresses::Find(raft::ReplicaId id) const {
  if (const absl::string_view agreed = members_.AddressOf(id); !agreed.empty()) {
    return std::string(agreed);
  }
  // Of a stranger that speaks, what was given may be older than what it says.
  const auto learned = learned_.find(id);
  if (learned != learned_.end() && IsStranger(id)) return learned->second;
  if (const auto given = given_.find(id); given != given_.end()) return given->second;
  return learned != learned_.end() ? learned->second : "";
}

std::string PeerAddresses::FindFallback(raft::ReplicaId id) const {
  const std::string stored(members_.AddressOf(id));
  const auto given = given_.find(id);
  if (stored.empty() || given == given_.end() || pinned_.contains(id)) return "";
  return UsualForm(stored) == UsualForm(given->second) ? "" : given->second;
}

bool PeerAddresses::IsStranger(raft::ReplicaId id) const {
  return members_.IsEmpty() ? given_.count(id) == 0 : !members_.HasMember(id);
}

bool PeerAddresses::HasRoomFor(raft::ReplicaId id) const {
  if (!IsStranger(id) || learned_.count(id) > 0) return true;
  const auto strangers = std::count_if(learned_.begin(), learned_.end(),
                                       [this](const auto& one) { return IsStranger(one.first); });
  return static_cast<size_t>(strangers) < kMaxStrangers;
}

std::map<raft::ReplicaId, PeerAddresses::Peer> PeerAddresses::Wanted() const {
  std::map<raft::ReplicaId, Peer> wanted;
  const auto add = [&](raft::ReplicaId id) {
    std::string address = Find(id);
    if (id == self_ || address.empty()) return;
    if (pinned_.contains(id)) address = pinned_.at(id);
    wanted[id] = {
        .address = std::move(address), .is_stranger = IsStranger(id), .fallback = FindFallback(id)};
  };
  for (const auto& [id, address] : learned_) add(id);
  for (raft::ReplicaId id : members_.Members()) add(id);
  // A restored replica is the only member, and asks the configured ones whether they are rivals.
  if (!members_.IsEmpty() && members_.Members() != std::vector{self_}) return wanted;
  for (const auto& [id, address] : given_) add(id);
  return wanted;
}

}  // namespace blixard::rpc
