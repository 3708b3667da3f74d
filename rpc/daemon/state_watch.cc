#include "rpc/daemon/state_watch.h"

#include <glog/logging.h>

#include <chrono>
#include <utility>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "scheduler/replicated/format/state_digest.h"
#include "scheduler/replicated/store/checkpoint_ring.h"

namespace blixard::rpc {
namespace {

constexpr auto kInterval = std::chrono::seconds(3);

// Whoever stops this replica may have to wait so long.
constexpr absl::Duration kPatience = absl::Seconds(2);

// A status that is empty, but has the memory for all checkpoints. A replica gains them one by one.
v1::ReplicaStatus MakeRoomyStatus() {
  const std::string digest = scheduler::FormatDigest({});
  v1::ReplicaStatus status;
  for (size_t i = 0; i <= scheduler::CheckpointRing::kKept; ++i) {
    v1::StateCheckpoint& checkpoint = *status.add_checkpoints();
    checkpoint.set_digest(digest);
    checkpoint.set_nodes_digest(digest);
    checkpoint.set_vms_digest(digest);
    checkpoint.set_requests_digest(digest);
  }
  status.Clear();
  return status;
}

}  // namespace

StateWatch::StateWatch(std::function<void(v1::ReplicaStatus&)> get_status,
                       std::function<std::string(raft::ReplicaId)> address_of,
                       std::function<void(const StateDifference&)> on_odd, const TlsFiles& tls,
                       OnPolled on_polled)
    : get_status_(std::move(get_status)),
      address_of_(std::move(address_of)),
      on_odd_(std::move(on_odd)),
      tls_(tls),
      on_polled_(std::move(on_polled)),
      self_(MakeRoomyStatus()),
      thread_(kInterval, [this] { Look(); }) {}

void StateWatch::Look() {
  self_.Clear();
  get_status_(self_);
  const bool missed_leader = AskPeers(self_);
  if (!thread_.stopping()) on_polled_(self_, peers_, missed_leader);
  peers_.emplace_back().Swap(&self_);
  std::vector<StateDifference> found = FindStateDifferences(peers_.back(), peers_);
  self_.Swap(&peers_.back());
  peers_.pop_back();
  for (const StateDifference& difference : differences_.Take(std::move(found))) {
    if (difference.odd == self_.replica_id()) {
      on_odd_(difference);
    } else {
      LOG(WARNING) << "replica " << self_.replica_id() << ": " << ToString(difference);
    }
  }
}

bool StateWatch::AskPeers(const v1::ReplicaStatus& self) {
  if (tls_watch_.HasChanged()) clients_.clear();
  // A member that responds without reporting pauses failure detection, because agents may be using
  // it. An old connection does not show that they can: it outlives the member's certificate.
  for (const v1::PeerProgress& peer : self.peers()) {
    if (!peer.active()) clients_.erase(address_of_(raft::ReplicaId{peer.replica_id()}));
  }
  size_t answers = 0;
  bool missed_leader = false;
  std::map<std::string, std::unique_ptr<ReplicaClient>> clients;
  const v1::MemberIds& members = self.members();
  for (const auto* ids : {&members.voters(), &members.outgoing_voters(), &members.learners()}) {
    for (const uint64_t id : *ids) {
      const std::string address = address_of_(raft::ReplicaId{id});
      if (id == self.replica_id() || address.empty() || clients.count(address) > 0) continue;
      std::unique_ptr<ReplicaClient>& client = clients[address];
      client = std::move(clients_[address]);
      if (client == nullptr) client = std::make_unique<ReplicaClient>(address, kPatience, tls_);
      if (thread_.stopping()) continue;
      if (answers == peers_.size()) peers_.push_back(MakeRoomyStatus());
      const absl::Status asked = client->GetStatusNow(peers_[answers]);
      if (id == self.leader_id())
        missed_leader = absl::IsUnavailable(asked) || absl::IsDeadlineExceeded(asked);
      if (asked.ok()) {
        ++answers;
      } else if (absl::IsPermissionDenied(asked) || absl::IsUnauthenticated(asked)) {
        LOG_EVERY_T(WARNING, 60) << "cannot compare state digests with replica " << id << ": "
                                 << asked.message();
        client.reset();  // only a new handshake can change that
      }
    }
  }
  clients_ = std::move(clients);
  peers_.resize(answers);
  return missed_leader;
}

}  // namespace blixard::rpc
