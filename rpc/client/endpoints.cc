#include "rpc/client/endpoints.h"

#include <glog/logging.h>
#include <grpcpp/grpcpp.h>

#include <algorithm>
#include <map>
#include <optional>

#include "absl/hash/hash.h"
#include "rpc/client/handshake_probe.h"
#include "rpc/net/host_port.h"
#include "rpc/status/error_status.h"

namespace blixard::rpc {

Endpoints::Endpoints(const std::vector<std::string>& addresses, const TlsFiles& tls,
                     std::optional<uint64_t> seed)
    : seed_(seed), tls_(tls) {
  CHECK(!addresses.empty());
  for (const std::string& address : addresses) {
    const size_t found = FindOrAdd(address);
    if (found == list_.size()) continue;
    list_[found].is_given = true;
    if (RankOf(found) < RankOf(leader_)) leader_ = found;
  }
}

uint64_t Endpoints::RankOf(size_t position) const {
  return seed_ ? absl::HashOf(*seed_, list_[position].address) : position;
}

const Endpoints::Endpoint* Endpoints::Leader() {
  std::lock_guard lock(mutex_);
  return &list_[leader_];
}

Endpoints::Meaning Endpoints::Learn(const Endpoint* asked, const grpc::Status& error,
                                    Clock::time_point now) {
  const Meaning meaning = Classify(error);
  if (meaning == Meaning::kRedirected) {
    FollowHint(asked, FindNotLeader(error).value_or(v1::NotLeader()).leader_address());
  }
  if (RecordFailure(asked, error, meaning, now)) TryNext(asked);
  return meaning;
}

Endpoints::Meaning Endpoints::Classify(const grpc::Status& error) {
  if (const std::optional<v1::NotLeader> not_leader = FindNotLeader(error)) {
    return not_leader->leader_address().empty() ? Meaning::kNotLeading : Meaning::kRedirected;
  }
  switch (error.error_code()) {
    case grpc::StatusCode::RESOURCE_EXHAUSTED:
      return Meaning::kBusy;
    case grpc::StatusCode::UNAVAILABLE:
    case grpc::StatusCode::DEADLINE_EXCEEDED:
    case grpc::StatusCode::CANCELLED:  // a server that shuts down
    case grpc::StatusCode::UNKNOWN:    // a connection that broke in the middle
      return Meaning::kUnclear;
    default:
      return Meaning::kFinal;
  }
}

Endpoints::Endpoint& Endpoints::Find(const Endpoint* asked) {
  return *std::ranges::find(list_, asked, [](const Endpoint& each) { return &each; });
}

bool Endpoints::RecordFailure(const Endpoint* asked, const grpc::Status& error, Meaning meaning,
                              Clock::time_point now) {
  // A move costs a handshake, so a momentary overload must not move a whole fleet.
  constexpr auto kPatience = std::chrono::seconds(1);
  constexpr auto kAvoidance = std::chrono::minutes(5);
  const std::lock_guard lock(mutex_);
  Endpoint& endpoint = Find(asked);
  endpoint.cannot_connect = IsConnectError(error.error_message());
  if (!endpoint.failing_since) endpoint.failing_since = now;
  const bool is_repeated = seed_ && now - *endpoint.failing_since >= kPatience;
  if (!is_repeated && meaning != Meaning::kNotLeading && meaning != Meaning::kUnclear) return false;
  endpoint.failing_since.reset();
  endpoint.avoided_until = now + kAvoidance;
  return true;
}

void Endpoints::OnSuccess(const Endpoint* asked) {
  if (!seed_) return;
  const std::lock_guard lock(mutex_);
  Endpoint& endpoint = Find(asked);
  endpoint.failing_since.reset();
  if (asked == &list_[leader_]) endpoint.avoided_until = {};
}

absl::Status Endpoints::CheckHandshakes(LastAnswer& last_answer) {
  std::vector<std::string> suspects;
  size_t candidates = 0;
  {
    std::lock_guard lock(mutex_);
    for (const Endpoint& endpoint : list_) {
      if (!endpoint.is_given && !endpoint.is_member) continue;
      if (!endpoint.stubs->IsFailing()) return absl::OkStatus();
      ++candidates;
      if (endpoint.cannot_connect) suspects.push_back(endpoint.address);
    }
  }
  if (suspects.empty()) return absl::OkStatus();
  const std::map<std::string, std::string> mismatches = handshakes_.Poll(suspects);
  if (mismatches.empty()) return absl::OkStatus();
  const std::string error = kHandshakeErrorPrefix + mismatches.begin()->second;
  last_answer.NoteHandshakeError(error);
  const auto rejecting = std::ranges::count_if(
      suspects, [&](const std::string& address) { return mismatches.contains(address); });
  return static_cast<size_t>(rejecting) == candidates ? absl::UnavailableError(error)
                                                      : absl::OkStatus();
}

void Endpoints::FollowHint(const Endpoint* asked, const std::string& address) {
  std::unique_lock lock(mutex_);
  if (&list_[leader_] != asked) return;  // an earlier answer has moved on already
  const size_t found = FindOrAdd(address);
  if (found == list_.size()) return;
  list_[found].is_member = true;
  leader_ = found;
}

void Endpoints::FollowMembers(const std::vector<std::string>& addresses) {
  std::lock_guard lock(mutex_);
  for (Endpoint& endpoint : list_) endpoint.is_member = false;
  for (const std::string& address : addresses) {
    const size_t found = FindOrAdd(address);
    if (found < list_.size()) list_[found].is_member = true;
  }
}

void Endpoints::TryNext(const Endpoint* asked) {
  std::lock_guard lock(mutex_);
  if (&list_[leader_] != asked) return;
  // Unsigned differences wrap around, so the smallest one belongs to the next in the cycle.
  const uint64_t after = RankOf(leader_) + 1;
  std::optional<size_t> next;
  for (size_t i = 0; i < list_.size(); ++i) {
    if (!list_[i].is_given && !list_[i].is_member) continue;
    if (!next || RankOf(i) - after < RankOf(*next) - after) next = i;
  }
  leader_ = next.value_or(leader_);
}

void Endpoints::PreferAmong(const std::vector<std::string>& addresses, Clock::time_point now) {
  const std::lock_guard lock(mutex_);
  if (std::ranges::none_of(list_,
                           [](const Endpoint& each) { return each.is_given && each.is_member; }))
    return;
  std::optional<size_t> best;
  for (const std::string& address : addresses) {
    const size_t found = FindOrAdd(address);
    if (found == list_.size() || now < list_[found].avoided_until) continue;
    if (!best || RankOf(found) < RankOf(*best)) best = found;
  }
  leader_ = best.value_or(leader_);
}

size_t Endpoints::FindOrAdd(const std::string& given) {
  const std::string address = UsualForm(given);
  for (size_t i = 0; i < list_.size(); ++i) {
    if (list_[i].address == address) return i;
  }
  if (list_.size() == kMaxEndpoints) return list_.size();
  list_.push_back({.address = address, .stubs = std::make_unique<ReplicaStubs>(address, tls_)});
  return list_.size() - 1;
}

}  // namespace blixard::rpc
