#include "rpc/daemon/peer_flag_transport.h"

#include <glog/logging.h>

#include "rpc/net/host_port.h"

namespace blixard::rpc {

void PeerFlagTransport::SetMembers(const raft::Configuration& members) {
  raft::Configuration effective = members;
  for (raft::MemberAddress& member : effective.addresses) {
    const auto flag = flags_.find(member.id);
    if (flag == flags_.end()) continue;
    if (AreOnePlace(flag->second, member.address)) {
      LOG_IF(INFO, conflicts_.erase(member.id) > 0)
          << "the stored address of replica " << member.id << " now matches its --peer flag";
      continue;
    }
    if (std::exchange(conflicts_[member.id], member.address) != member.address) {
      LogConflict(member, flag->second);
    }
    if (precedence_ == AddressPrecedence::kFlags) member.address = flag->second;
  }
  transport_.SetMembers(effective);
}

void PeerFlagTransport::LogConflict(const raft::MemberAddress& stored,
                                    const std::string& flag) const {
  if (precedence_ == AddressPrecedence::kFlags) {
    LOG(WARNING) << "--force-peer-addresses: using " << flag << " for replica " << stored.id
                 << " instead of its stored address " << stored.address
                 << "; to store it, run blixardctl cluster add " << stored.id << " " << flag;
  } else {
    LOG(WARNING) << "ignoring --peer " << stored.id << "=" << flag
                 << " whenever the replica answers at its stored address " << stored.address
                 << "; update the flag, or if the flag is right, run blixardctl cluster add "
                 << stored.id << " " << flag;
  }
}

}  // namespace blixard::rpc
