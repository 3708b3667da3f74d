#include "rpc/service/membership_service.h"

#include <algorithm>
#include <cstdint>
#include <type_traits>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "raft/core/configuration.h"
#include "raft/core/configuration_change.h"
#include "raft/runtime/replica_request.h"
#include "raft/runtime/replica_status.h"
#include "rpc/client/member_id.h"
#include "rpc/net/host_port.h"
#include "rpc/service/level_holders.h"
#include "rpc/status/error_status.h"
#include "rpc/status/valid_text.h"

namespace blixard::rpc {
namespace {

using raft::Configuration;
using raft::MemberChange;
using raft::MemberChangeType;
using raft::NodeStatus;
using raft::PeerStatus;
using raft::ReplicaId;
using raft::ReplicaRequest;

const PeerStatus* FindPeer(const NodeStatus& status, ReplicaId id) {
  const auto found = std::ranges::find(status.peers, id, &PeerStatus::id);
  return found == status.peers.end() ? nullptr : &*found;
}

absl::Status CheckMember(const NodeStatus& now, uint64_t id) {
  if (absl::Status valid = CheckMemberId("replica_id", id); !valid.ok()) return valid;
  if (now.configuration.HasMember(ReplicaId{id})) return absl::OkStatus();
  return absl::NotFoundError(absl::StrCat(
      "replica ", id, " is not a member; current membership: ", raft::ToString(now.configuration)));
}

ReplicaRequest Changing(MemberChange change) {
  ReplicaRequest request{.kind = ReplicaRequest::Kind::kChangeMembers};
  request.change.changes.push_back(std::move(change));
  return request;
}

absl::StatusOr<ReplicaRequest> Plan(const NodeStatus& now,
                                    const v1::PromoteMemberRequest& request) {
  const uint64_t id = request.replica_id();
  if (absl::Status member = CheckMember(now, id); !member.ok()) return member;
  return Changing({.type = MemberChangeType::kAddVoter, .id = ReplicaId{id}});
}

absl::StatusOr<ReplicaRequest> Plan(const NodeStatus& now, const v1::RemoveMemberRequest& request) {
  const uint64_t id = request.replica_id();
  if (absl::Status member = CheckMember(now, id); !member.ok()) return member;
  if (now.configuration.voters == std::vector{ReplicaId{id}}) {
    return absl::FailedPreconditionError(
        absl::StrCat("cannot remove replica ", id,
                     ": it is the last voter; add and promote another replica first"));
  }
  return Changing({.type = MemberChangeType::kRemove, .id = ReplicaId{id}});
}

absl::StatusOr<ReplicaRequest> Plan(const NodeStatus& now,
                                    const v1::TransferLeadershipRequest& request) {
  const uint64_t id = request.replica_id();
  const ReplicaRequest transfer{.kind = ReplicaRequest::Kind::kTransfer, .to = ReplicaId{id}};
  if (id == 0) return transfer;
  if (absl::Status member = CheckMember(now, id); !member.ok()) return member;
  if (!now.configuration.HasVoter(ReplicaId{id})) {
    return absl::FailedPreconditionError(absl::StrCat("cannot transfer leadership to replica ", id,
                                                      ": it is a learner; promote it first"));
  }
  const PeerStatus* const peer = FindPeer(now, ReplicaId{id});
  if (peer == nullptr || (peer->recent_active && !peer->lost_data)) return transfer;
  return absl::FailedPreconditionError(
      absl::StrCat("cannot transfer leadership: replica ", id,
                   peer->lost_data ? " lost acknowledged log entries" : " is unreachable"));
}

v1::MemberRole RoleOf(const Configuration& configuration, ReplicaId id) {
  if (configuration.HasLearner(id)) return v1::MEMBER_ROLE_LEARNER;
  const auto& voters = configuration.voters;
  return std::binary_search(voters.begin(), voters.end(), id) ? v1::MEMBER_ROLE_VOTER
                                                              : v1::MEMBER_ROLE_LEAVING;
}

void FillIn(const PeerStatus& peer, const NodeStatus& now, v1::Member* member) {
  member->set_state(std::string(raft::ProgressStateName(peer.state)));
  member->set_match_index(peer.match.value);
  member->set_behind(now.last_index - peer.match);
  if (peer.paused != raft::PauseReason::kNone) {
    member->set_paused(std::string(raft::PauseReasonName(peer.paused)));
  }
  member->set_active(peer.recent_active);
  member->set_lost_data(peer.lost_data);
}

}  // namespace

ServiceMethods MembershipService::Methods() {
  using Self = MembershipService;
  ServiceMethods methods("blixard.v1.Membership");
  methods.Add("ListMembers", *this, &Self::Serve<v1::ListMembersRequest, v1::ListMembersResponse>);
  methods.Add("AddMember", *this, &Self::Serve<v1::AddMemberRequest, v1::ChangeMembersResponse>);
  methods.Add("PromoteMember", *this,
              &Self::Serve<v1::PromoteMemberRequest, v1::ChangeMembersResponse>);
  methods.Add("RemoveMember", *this,
              &Self::Serve<v1::RemoveMemberRequest, v1::ChangeMembersResponse>);
  methods.Add("TransferLeadership", *this,
              &Self::Serve<v1::TransferLeadershipRequest, v1::TransferLeadershipResponse>);
  return methods;
}

void MembershipService::Describe(const raft::ReplicaStatus& status,
                                 v1::ListMembersResponse* response) const {
  const NodeStatus& now = status.node;
  const SelfCheckResults checks =
      self_check_ != nullptr ? self_check_->Results() : SelfCheckResults();
  response->set_level_holders(DescribeLevelHolders(now, state_.level()));
  response->set_leader_id(static_cast<uint64_t>(now.id));
  response->set_term(now.term.value);
  response->set_last_index(now.last_index.value);
  for (ReplicaId id : now.configuration.Members()) {
    v1::Member* const member = response->add_members();
    member->set_replica_id(static_cast<uint64_t>(id));
    member->set_address(find_address_(id));
    member->set_role(RoleOf(now.configuration, id));
    const auto error = status.snapshot_errors.find(id);
    if (error != status.snapshot_errors.end()) member->set_snapshot_error(ValidText(error->second));
    if (const PeerStatus* const peer = FindPeer(now, id)) {
      FillIn(*peer, now, member);
      member->set_lagging(member->behind() > 0 && checks.lagging.contains(id));
    } else {
      member->set_leads(true);
      member->set_active(true);
      member->set_match_index(now.last_index.value);
    }
  }
}

// Two members at one address would be one process, which one of them is not.
absl::StatusOr<ReplicaRequest> MembershipService::PlanAdd(
    const NodeStatus& now, const v1::AddMemberRequest& request) const {
  if (absl::Status valid = CheckMemberId("replica_id", request.replica_id()); !valid.ok())
    return valid;
  if (absl::Status valid = CheckHostPort("address", request.address()); !valid.ok()) return valid;
  const ReplicaId added{request.replica_id()};
  const Configuration& configuration = now.configuration;
  for (ReplicaId id : configuration.Members()) {
    if (!AreOnePlace(find_address_(id), request.address())) continue;
    // With --force-peer-addresses, the address in use may have yet to be stored.
    const std::string stored(configuration.AddressOf(id));
    if (id == added && !stored.empty() && !AreOnePlace(stored, request.address())) continue;
    return absl::AlreadyExistsError(
        absl::StrCat("replica ", static_cast<uint64_t>(id), " is already a ",
                     configuration.HasVoter(id) ? "voter" : "learner", " at ", request.address()));
  }
  return Changing({.type = configuration.HasVoter(added) ? MemberChangeType::kAddVoter
                                                         : MemberChangeType::kAddLearner,
                   .id = added,
                   .address = request.address()});
}

template <class Request, class Response>
void MembershipService::Serve(ServerCall& call, const Request& request, Response& response) {
  const grpc::Status admitted = admission_.Admit(call.context());
  if (!admitted.ok()) return call.Finish(admitted);
  if (forwarder_.ShouldForward(call.context())) return forwarder_.Forward(call, request, response);
  replica_.AskStatus([&, this](const raft::ReplicaStatus& status) {
    const NodeStatus& now = status.node;
    if (now.role != raft::Role::kLeader)
      return call.Finish(forwarder_.RefusalStatus(call.context()));
    if constexpr (std::is_same_v<Request, v1::ListMembersRequest>) {
      Describe(status, &response);
      call.Finish(grpc::Status::OK);
    } else if constexpr (std::is_same_v<Request, v1::AddMemberRequest>) {
      Submit(call, now.id, PlanAdd(now, request));
    } else {
      Submit(call, now.id, Plan(now, request));
    }
  });
}

void MembershipService::Submit(ServerCall& call, ReplicaId self,
                               absl::StatusOr<ReplicaRequest> request) {
  if (!request.ok()) return call.Finish(ToGrpcStatus(request.status()));
  request->done = [this, self, &call](const absl::Status& ended) {
    const bool moved = absl::IsFailedPrecondition(ended) && replica_.leader() != self;
    call.Finish(moved ? forwarder_.RefusalStatus(call.context()) : ToGrpcStatus(ended));
  };
  replica_.Request(*std::move(request));
}

}  // namespace blixard::rpc
