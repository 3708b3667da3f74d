#include "rpc/client/remote_client.h"

#include <grpcpp/grpcpp.h>

#include <algorithm>
#include <future>
#include <utility>
#include <vector>

#include "absl/random/random.h"
#include "absl/strings/str_cat.h"
#include "rpc/client/field_levels.h"
#include "rpc/client/level_error.h"
#include "rpc/proto/membership.grpc.pb.h"
#include "rpc/proto/operations.pb.h"
#include "rpc/proto/placement.grpc.pb.h"
#include "rpc/status/error_status.h"

namespace blixard::rpc::internal {
namespace {

// Node agents are many, and would otherwise list the members with every heartbeat.
constexpr absl::Duration kAgentsLearnMembersEvery = absl::Minutes(1);

// Each listing costs the leader a call, and may move the client to another replica.
constexpr absl::Duration kSpreadEvery = absl::Minutes(10);

// A replica that can be asked for its level knows the fields up to this one.
constexpr uint32_t kLevelOfProbe = 3;

absl::Duration RandomUpTo(absl::Duration limit) {
  absl::BitGen random;
  return limit * absl::Uniform(random, 0.0, 1.0);
}

std::optional<uint64_t> SeedFor(Routing routing) {
  absl::BitGen random;
  return routing == Routing::kLeader ? std::nullopt
                                     : std::optional(absl::Uniform<uint64_t>(random));
}

struct Listing {
  explicit Listing(absl::Duration limit) : context(limit) {}

  LimitedContext context;
  v1::ListMembersRequest request;
  v1::ListMembersResponse response;
};

std::vector<std::string> AddressesOf(const v1::ListMembersResponse& members) {
  std::vector<std::string> addresses;
  for (const v1::Member& member : members.members()) {
    if (!member.address().empty()) addresses.push_back(member.address());
  }
  return addresses;
}

std::vector<std::string> ServingAddressesOf(const v1::ListMembersResponse& members) {
  std::vector<std::string> addresses;
  for (const v1::Member& member : members.members()) {
    const bool keeps_up =
        member.active() && !member.lost_data() && !member.lagging() && member.state() != "snapshot";
    if (!member.address().empty() && (keeps_up || member.leads()))
      addresses.push_back(member.address());
  }
  return addresses;
}

struct LevelProbe {
  LevelProbe(absl::Duration limit, v1::Consistency consistency) : context(limit) {
    request.set_consistency(consistency);
  }

  LimitedContext context;
  v1::GetFeatureLevelRequest request;
  v1::GetFeatureLevelResponse response;
};

// A new or newly upgraded cluster rises to kOldestClusterLevel by itself, so that is worth a retry.
grpc::Status LevelRefusal(uint32_t needed, uint32_t level) {
  return WithReason(
      {level < kOldestClusterLevel ? grpc::StatusCode::RESOURCE_EXHAUSTED
                                   : grpc::StatusCode::FAILED_PRECONDITION,
       absl::StrCat("the request needs feature level ", needed, " and the cluster is at level ",
                    level, "; finish upgrading every replica, see blixardctl cluster members")},
      kLevelTooLowReason);
}

// A call of OperationsClient.
class BlockingRemoteCall final : private RemoteClient::Call {
 public:
  BlockingRemoteCall(RemoteClient& client, const UntypedCall& call) : Call(client), call_(call) {}

  absl::Status Run() {
    std::future<absl::Status> ended = result_.get_future();
    Begin({.id = call_.id,
           .level = call_.level,
           .extra_time = call_.extra_time,
           .canceller = call_.canceller,
           .learn_members_every = kAgentsLearnMembersEvery});
    return ended.get();
  }

 private:
  void SendTo(const ReplicaStubs::Stubs& stubs, LimitedContext& context, Ended ended) override {
    call_.Send(stubs.channel, context.shared(), std::move(ended));
  }

  // Moves the promise out first, because the waiter destroys this object as soon as it wakes.
  void Finish(const absl::Status& status) override {
    std::promise(std::move(result_)).set_value(status);
  }

  const UntypedCall& call_;
  std::promise<absl::Status> result_;
};

}  // namespace

RemoteClient::RemoteClient(const ClientOptions& options)
    : options_(options),
      endpoints_(options.endpoints, options.tls, SeedFor(options.routing)),
      open_(options.call_timeout) {}

// An agent may stay at one replica while all the others are replaced, so heartbeats name the
// members.
absl::Status RemoteClient::Invoke(const UntypedCall& call) {
  absl::Status status = BlockingRemoteCall(*this, call).Run();
  const auto* const heartbeat = dynamic_cast<const v1::HeartbeatResponse*>(call.response);
  if (status.ok() && heartbeat != nullptr && !heartbeat->member_addresses().empty()) {
    endpoints_.FollowMembers(
        {heartbeat->member_addresses().begin(), heartbeat->member_addresses().end()});
  }
  return status;
}

absl::Status RemoteClient::Watch(v1::WatchRequest request,
                                 const std::function<bool(const v1::WatchResponse&)>& visit,
                                 const std::stop_token& stop) {
  LastAnswer last_answer;
  SteadyTime give_up_at = After(options_.call_timeout);
  while (!stop.stop_requested()) {
    const Endpoints::Endpoint* const endpoint = endpoints_.Leader();
    grpc::ClientContext context;
    const std::stop_callback cancel(stop, [&] { context.TryCancel(); });
    const auto stubs = endpoint->stubs->Get(Endpoints::kLookupPatience);
    const auto stream = stubs.ok() ? (*stubs)->placement->Watch(&context, request) : nullptr;
    v1::WatchResponse response;
    while (stubs.ok() && stream->Read(&response)) {
      // A response that repeats the position only shows that the watch is alive.
      const bool advances = response.applied_index() > request.after_index();
      request.set_after_index(response.applied_index());
      give_up_at = After(options_.call_timeout);
      if (!advances || stop.stop_requested() || visit(response)) continue;
      context.TryCancel();
      stream->Finish();
      return absl::OkStatus();
    }
    const grpc::Status status =
        stubs.ok() ? stream->Finish() : NotExecutedStatus(stubs.status().message());
    if (stop.stop_requested()) break;
    last_answer.Note(endpoint->address, FromGrpcStatus(status));
    if (endpoints_.Learn(endpoint, status) == Endpoints::Meaning::kFinal) {
      return FromGrpcStatus(status);
    }
    if (absl::Status tls = endpoints_.CheckHandshakes(last_answer); !tls.ok()) return tls;
    if (TimeUntil(give_up_at) <= absl::ZeroDuration()) {
      return absl::UnavailableError(
          absl::StrCat("cannot watch any replica; ", last_answer.ToString()));
    }
    SleepUnlessStopped(options_.retry_pause, stop);
  }
  return WatchCancelledError();
}

// Keeps the cluster reachable after all of the configured endpoints have been replaced. A move to
// another replica may mean that the previous one was removed.
void RemoteClient::LearnMembers(const Endpoints::Endpoint& endpoint,
                                const ReplicaStubs::Stubs& stubs, absl::Duration interval) {
  std::unique_lock lock(mutex_);
  const bool is_due = TimeUntil(learn_at_) <= absl::ZeroDuration();
  if (!is_due && (&endpoint == listed_at_ || &endpoint != endpoints_.Leader())) return;
  listed_at_ = &endpoint;
  if (is_due)
    learn_at_ = After(seeks_leader() ? interval : kSpreadEvery / 2 + RandomUpTo(kSpreadEvery));
  lock.unlock();
  open_.BeginCall();
  auto* const listing = new Listing(options_.attempt_timeout);
  if (seeks_leader()) listing->context.get()->AddMetadata(kNoForwardHeader, "1");
  stubs.membership->async()->ListMembers(
      listing->context.get(), &listing->request, &listing->response,
      [this, listing, is_due](const grpc::Status& status) {
        if (status.ok()) endpoints_.FollowMembers(AddressesOf(listing->response));
        if (status.ok() && is_due && !seeks_leader())
          endpoints_.PreferAmong(ServingAddressesOf(listing->response));
        delete listing;
        open_.EndCall();
      });
}

void RemoteClient::Call::Begin(const Options& options) {
  options_ = options;
  OpenCalls& open = client_.open_;
  open.BeginCall();
  if (is_write()) open.BeginWrite(*options.id);
  limit_ = (is_write() ? open.write_timeout() : open.read_timeout()) + options.extra_time;
  give_up_at_ = After(limit_);
  Attempt();
}

void RemoteClient::Call::Attempt() {
  if (IsCancelled()) return End(absl::CancelledError("the call was cancelled"));
  client_.attempts_.fetch_add(1, std::memory_order_relaxed);
  if (attempts_++ > 0) client_.retries_.fetch_add(1, std::memory_order_relaxed);
  endpoint_ = client_.endpoints_.Leader();
  auto stubs = endpoint_->stubs->Get(Endpoints::kLookupPatience);
  if (!stubs.ok()) {
    // Not inline, which would recurse if there is no pause between attempts.
    SteadyTimer::Shared().Set(After({}),
                              [this, error = NotExecutedStatus(stubs.status().message())] {
                                Retry(error, client_.endpoints_.Learn(endpoint_, error));
                              });
    return;
  }
  stubs_ = *std::move(stubs);
  if (client_.known_level_.load() < options_.level) return CheckServer();
  if (!is_write()) return SendRequest();
  EnsureConnected(stubs_->channel, AttemptTimeout(), [this](const grpc::Status& connected) {
    if (connected.ok()) return SendRequest();
    Retry(connected, client_.endpoints_.Learn(endpoint_, connected));
  });
}

bool RemoteClient::Call::IsCancelled() const {
  return options_.canceller != nullptr && options_.canceller->is_cancelled();
}

absl::Duration RemoteClient::Call::AttemptTimeout() const {
  return std::min(TimeUntil(give_up_at_), client_.options_.attempt_timeout + options_.extra_time);
}

// Sends the request only if the cluster has its level. A stale read needs no quorum, but a level
// that is too low may be that of a replica which lags or has never had a leader.
void RemoteClient::Call::CheckServer() {
  needs_current_level_ |= is_level_too_low_;
  auto* const probe =
      new LevelProbe(AttemptTimeout(),
                     needs_current_level_ ? v1::CONSISTENCY_LINEARIZABLE : v1::CONSISTENCY_STALE);
  stubs_->placement->async()->GetFeatureLevel(
      probe->context.get(), &probe->request, &probe->response,
      [this, probe](const grpc::Status& ended) {
        const grpc::Status status = probe->context.Explain(ended);
        const uint32_t level = probe->response.feature_level();
        // Its context shares the channel, which gRPC cannot destroy on this thread. Once the call
        // has ended, the client may drop the other references.
        delete probe;
        if (!status.ok()) return OnFailedCheck(status);
        const uint32_t known = std::max(level, kLevelOfProbe);
        if (known > client_.known_level_.load()) client_.known_level_.store(known);
        if (known < options_.level) return OnFailedCheck(LevelRefusal(options_.level, level));
        is_level_too_low_ = false;
        SendRequest();
      });
}

// An attempt that times out says nothing new about the cause.
void RemoteClient::Call::NoteReason(const grpc::Status& error) {
  if (error.error_code() != grpc::StatusCode::DEADLINE_EXCEEDED)
    is_level_too_low_ = FindReason(error) == kLevelTooLowReason;
}

void RemoteClient::Call::OnFailedCheck(const grpc::Status& status) {
  NoteReason(status);
  if (status.error_code() == grpc::StatusCode::UNIMPLEMENTED) {
    is_level_too_low_ = true;
    return End(outcome_.Qualify(absl::FailedPreconditionError(
        absl::StrCat("the replica at ", endpoint_->address, " is older than feature level ",
                     kOldestClusterLevel, "; upgrade every replica"))));
  }
  const Endpoints::Meaning meaning = client_.endpoints_.Learn(endpoint_, status);
  if (meaning != Endpoints::Meaning::kFinal) return Retry(status, meaning);
  End(outcome_.Qualify(FromGrpcStatus(status)));
}

void RemoteClient::Call::SendRequest() {
  context_.emplace(AttemptTimeout());
  if (client_.seeks_leader()) context_->get()->AddMetadata(kNoForwardHeader, "1");
  SendTo(*stubs_, *context_,
         [this](const grpc::Status& status) { Answer(context_->Explain(status)); });
}

void RemoteClient::Call::Answer(const grpc::Status& status) {
  if (status.ok()) {
    client_.endpoints_.OnSuccess(endpoint_);
    client_.LearnMembers(*endpoint_, *stubs_, options_.learn_members_every);
    return End(absl::OkStatus());
  }
  if (IsCancelled()) return End(absl::CancelledError("the call was cancelled"));
  NoteReason(status);
  if (status.error_code() == grpc::StatusCode::UNIMPLEMENTED) {
    return End(outcome_.Qualify(absl::UnimplementedError(
        absl::StrCat("the replica at ", endpoint_->address,
                     " does not support this method; upgrade every replica"))));
  }
  // Anything else may be asked again: the request id makes that safe.
  const Endpoints::Meaning meaning = client_.endpoints_.Learn(endpoint_, status);
  if (meaning == Endpoints::Meaning::kFinal) {
    return End(outcome_.Qualify(FromGrpcStatus(status)));
  }
  if (is_write()) outcome_.RecordAttempt(status);
  Retry(status, meaning);
}

void RemoteClient::Call::Retry(const grpc::Status& status, Endpoints::Meaning meaning) {
  last_answer_.Note(endpoint_->address, FromGrpcStatus(status));
  const absl::Status tls = client_.endpoints_.CheckHandshakes(last_answer_);
  // Not on the first attempt, so that a caller that loops is paced by at least one pause.
  if (!tls.ok() && attempts_ > 1 && !outcome_.may_be_applied()) return End(tls);
  const absl::Duration pause = std::max(PauseAfter(meaning), FindRetryDelay(status));
  if (!outcome_.HasTimeToRetry(TimeUntil(give_up_at_) - pause, limit_)) {
    return End(TimeoutError(limit_, attempts_, Outcome()));
  }
  if (pause == absl::ZeroDuration()) return Attempt();
  SteadyTimer::Shared().Set(After(pause), [this] { Attempt(); });
}

std::string RemoteClient::Call::Outcome() const {
  if (is_write()) return outcome_.Describe(last_answer_);
  return absl::StrCat("nothing was read; ", last_answer_.ToString());
}

absl::Duration RemoteClient::Call::PauseAfter(Endpoints::Meaning meaning) {
  const bool redirected = meaning == Endpoints::Meaning::kRedirected;
  if (redirected) client_.redirects_.fetch_add(1, std::memory_order_relaxed);
  if (redirected && attempts_ == 1) return absl::ZeroDuration();
  // All clients of a lost replica come at once, and each needs a handshake at the next one.
  const bool moves = !client_.seeks_leader() && meaning == Endpoints::Meaning::kUnclear;
  const absl::Duration pause = client_.options_.retry_pause;
  return moves ? pause + RandomUpTo(9 * pause) : pause * std::min(attempts_, 10);
}

void RemoteClient::Call::End(const absl::Status& status) {
  OpenCalls& open = client_.open_;
  if (is_write()) open.EndWrite(options_.id->sequence());
  context_.reset();
  stubs_.reset();
  Finish(!status.ok() && is_level_too_low_ ? MarkLevelTooLow(status) : status);
  open.EndCall();
}

}  // namespace blixard::rpc::internal
