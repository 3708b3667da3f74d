// Both ends of the stream of forwarded calls, over loopback.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <deque>
#include <filesystem>
#include <fstream>
#include <future>
#include <memory>
#include <mutex>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "rpc/daemon/reserved_port.h"
#include "rpc/net/watched_file.h"
#include "rpc/proto/forwarding.pb.h"
#include "rpc/proto/placement.pb.h"
#include "rpc/server/grpc_server.h"
#include "rpc/service/access.h"
#include "rpc/service/forward_stream.h"
#include "rpc/service/forwarder.h"
#include "rpc/service/hop_status.h"
#include "rpc/status/error_status.h"
#include "tests/raft/storage/volatile_directory.h"
#include "tests/rpc/conformance/raw_client.h"
#include "tests/rpc/net/test_authority.h"
#include "tests/rpc/service/service_cluster.h"

namespace blixard::rpc {
namespace {

using grpc::StatusCode;
using ::testing::HasSubstr;

constexpr size_t kBatchLimitBytes = size_t{64} << 10;  // of one call, as in forwarding.proto

// A client's call at the follower. Finishing it twice throws.
struct FollowerCall final : ServerCall {
  FollowerCall(const CallOrigin& origin, const std::string& name,
               CallContext::Clock::time_point deadline = CallContext::kNoDeadline)
      : metadata(origin, head, deadline) {
    head.Add(":path", "/blixard.v1.Placement/CreateVm");
    request.set_name(name);
  }
  CallContext& context() override { return metadata; }
  void Finish(grpc::Status result) override {
    std::promise<grpc::Status>(std::move(finished)).set_value(std::move(result));
  }
  StatusCode AwaitCode() const { return status.get().error_code(); }

  RequestHead head;
  CallContext metadata;
  v1::CreateVmRequest request;
  v1::CreateVmRequest response;
  std::promise<grpc::Status> finished;
  std::shared_future<grpc::Status> status = finished.get_future();
};

// A leader that sends its hello, and responds to the first call with `result`.
struct ScriptedLeader final : StreamHandler {
  StreamHandler* Open(ServerStream& opened) {
    if (stream != nullptr) return Reject(opened, grpc::Status::CANCELLED);
    stream = &opened;
    hello.set_replica_id(2);
    stream->StartWrite(hello);
    stream->StartRead(call);
    return this;
  }
  void OnReadDone(bool ok) override {
    if (ok) stream->StartWrite(result);
  }
  void OnCancel() override { stream->Finish(grpc::Status::CANCELLED); }
  void OnDone() override { stream = nullptr; }

  ServerStream* stream = nullptr;
  v1::BatchedCall call;
  v1::BatchedResult hello;
  v1::BatchedResult result;
};

// The leader echoes each request, with the hop's address as the tenant. It holds back those named
// "hold", and adds a label of N bytes for the name "pad N".
class ForwardBatcherTest : public ::testing::Test {
 protected:
  void TearDown() override {
    FinishHeld();
    server_.reset();
    for (const FollowerCall& call : calls_) call.status.wait();
  }

  void Secure() {
    options_.tls = {.mode = TlsMode::kBoth,
                    .files = authority_.Issue("leader", "IP:127.0.0.1"),
                    .peer_authority = authority_.path()};
    tls_ = authority_.Issue("follower", "IP:127.0.0.1");
    tls_.authority = options_.tls.files.authority = authority_.path();
    tls_.crl = directory_.path() + "/follower.crl";
    options_.tls.files.crl = directory_.path() + "/leader.crl";
    Revoke(tls_.crl, {});
    Revoke(options_.tls.files.crl, {});
    options_.hooks.check_access = [this](const CallOrigin& origin, const RequestHead& head) {
      const std::lock_guard lock(mutex_);
      if (head.path() == kForwardCallsPath) stream_certificate_ = origin.certificate.chain;
      return access_.Check(head.path(), origin.certificate, "");
    };
    client_ = {.is_secured = true, .certificate = {.uris = {"blixard:operator"}}};
  }

  void Revoke(const std::string& crl, const std::vector<std::string>& certificates) const {
    std::ofstream(crl + ".next") << authority_.Crl(certificates);
    std::filesystem::rename(crl + ".next", crl);
    EXPECT_THAT(FileWatch::CheckAll({crl}, FileWatch::Reload::kNow), ::testing::IsEmpty());
  }

  void StartLeader(const ServiceMethods& forwarding = ForwardingMethods({}, raft::ReplicaId{2})) {
    ServiceMethods placement("blixard.v1.Placement");
    placement.Add("CreateVm", *this, &ForwardBatcherTest::Serve, "batched_test_calls");
    placement.Add("PlaceVms", *this, &ForwardBatcherTest::ServePeer, CallKind::kPeerStream);
    server_ = GrpcServer::Start(options_, {placement, forwarding}).value();
    if (forwarder_ != nullptr) return;
    forwarder_ = std::make_unique<Forwarder>(
        ForwarderOptions{.self = raft::ReplicaId{1},
                         .tls = tls_,
                         .leader = [this] { return leader_.load(); },
                         .find_address = [this](raft::ReplicaId) { return port_.address(); }});
  }

  void Serve(ServerCall& call, const v1::CreateVmRequest& request, v1::CreateVmRequest& response) {
    call_thread_ = std::this_thread::get_id();
    response.set_name(request.name());
    response.set_tenant(call.context().origin().forwarded_by);
    if (request.name().starts_with("pad "))
      (*response.mutable_labels())["pad"].assign(std::stoul(request.name().substr(4)), 'x');
    if (!request.name().starts_with("hold")) return call.Finish(grpc::Status::OK);
    const std::lock_guard lock(mutex_);
    held_.push_back(&call);
  }

  StreamHandler* ServePeer(ServerStream& stream) {
    peer_thread_ = std::this_thread::get_id();
    return Reject(stream, grpc::Status::OK);
  }

  FollowerCall& Send(const std::string& name,
                     CallContext::Clock::time_point deadline = CallContext::kNoDeadline) {
    FollowerCall& call = calls_.emplace_back(client_, name, deadline);
    forwarder_->Forward(call, call.request, call.response);
    return call;
  }

  // Returns the address of the stream that carried a successful call; empty if none did.
  std::string Probe() {
    const uint64_t before = forwarder_->Count().batched_calls;
    const FollowerCall& call = Send("probe");
    return call.status.get().ok() && forwarder_->Count().batched_calls > before
               ? call.response.tenant()
               : "";
  }

  std::string AwaitStream(const std::string& other_than = "") {
    std::string stream;
    EXPECT_TRUE(Eventually([&] {
      stream = Probe();
      return !stream.empty() && stream != other_than;
    }));
    return stream;
  }

  std::string Open() {
    StartLeader();
    return AwaitStream();
  }

  std::vector<ServerCall*> Held() {
    const std::lock_guard lock(mutex_);
    return held_;
  }

  CallContext& AwaitHeld(size_t count = 1) {
    EXPECT_TRUE(Eventually([&] { return Held().size() == count; }));
    return Held().at(count - 1)->context();
  }

  void FinishHeld(const grpc::Status& status = grpc::Status::OK) {
    const std::lock_guard lock(mutex_);
    for (ServerCall* call : std::exchange(held_, {})) call->Finish(status);
  }

  std::string EncodeCall(const std::string& name, const std::string& method = "CreateVm",
                         int32_t id = 0) const {
    FollowerCall call(client_, name);
    call.head.Add(":path", "/blixard.v1.Placement/" + method);
    v1::BatchedCall message;
    message.set_id(id);
    SerializeForwardedCall(call.metadata, {}, leader_, StreamPosition::kFirst,
                           *message.mutable_caller());
    message.set_request(call.request.SerializeAsString());
    return Framed(message.SerializeAsString());
  }

  RawClient::Response CallRaw(const std::string& body,
                              const std::string& path = kForwardCallsPath) {
    RawClient raw(port_.address());
    raw.SendPreface();
    return raw.Call("", body, {{":path", path}});
  }

  const VolatileDirectory directory_;
  const TestAuthority authority_{directory_.path(), "replicas"};
  const Access access_{authority_.path()};
  const ReservedPort port_ = ReservedPort::Take().value();
  GrpcServerOptions options_ = {.listen = port_.address(), .port = TcpSocket::Port::kShared};
  TlsFiles tls_;
  CallOrigin client_;
  std::deque<FollowerCall> calls_;
  std::atomic<raft::ReplicaId> leader_{raft::ReplicaId{2}};
  std::atomic<std::thread::id> call_thread_;
  std::atomic<std::thread::id> peer_thread_;
  std::mutex mutex_;
  std::vector<ServerCall*> held_;   // guarded by mutex_
  std::string stream_certificate_;  // likewise
  std::unique_ptr<Forwarder> forwarder_;
  std::unique_ptr<GrpcServer> server_;
};

TEST_F(ForwardBatcherTest, GatheredCallsShareABatchAndReturnInAnyOrder) {
  Open();
  const ForwardingCounts before = forwarder_->Count();
  forwarder_->Gather();
  const FollowerCall& first = Send("hold");
  const FollowerCall& second = Send("second");
  forwarder_->Flush();
  EXPECT_EQ(forwarder_->Count().batches, before.batches + 1);
  EXPECT_EQ(forwarder_->Count().batched_calls, before.batched_calls + 2);
  EXPECT_EQ(second.AwaitCode(), StatusCode::OK);
  EXPECT_EQ(second.response.name(), "second");
  FinishHeld(BusyStatus("later"));
  EXPECT_EQ(FindReason(first.status.get()), "BUSY");
  EXPECT_EQ(first.status.get().error_message(), "later");
}

TEST_F(ForwardBatcherTest, CancellationAndDeadlineEndOnlyTheirCallAtTheLeader) {
  const std::string stream = Open();
  const FollowerCall& other = Send("hold");
  FollowerCall& cancelled = Send("hold");
  const CallContext& at_leader = AwaitHeld(2);
  cancelled.metadata.Cancel();
  EXPECT_EQ(cancelled.AwaitCode(), StatusCode::UNAVAILABLE);
  EXPECT_TRUE(Eventually([&] { return at_leader.is_cancelled(); }));
  const auto now = CallContext::Clock::now();
  const FollowerCall& later = Send("hold", now + std::chrono::milliseconds(100));
  EXPECT_EQ(Send("hold", now).AwaitCode(), StatusCode::DEADLINE_EXCEEDED);
  EXPECT_EQ(later.AwaitCode(), StatusCode::DEADLINE_EXCEEDED);
  FinishHeld();
  EXPECT_EQ(other.AwaitCode(), StatusCode::OK);
  EXPECT_EQ(Probe(), stream);
}

TEST_F(ForwardBatcherTest, FloodIsBoundedAndLeavesOtherCallsAndThePeerThreadFree) {
  const std::string stream = Open();
  const uint64_t before = forwarder_->Count().batched_calls;
  constexpr size_t kFit = ForwardStream::kMaxBytesInFlight / ForwardStream::kMinCallBytes;
  for (size_t sent = 1; sent <= kFit; ++sent) {
    Send("hold");
    if (sent % (kFit / 4) == 0) AwaitHeld(sent);  // so that no backlog forms
  }
  EXPECT_EQ(CallRaw("", "/blixard.v1.Placement/PlaceVms").outcome, "0");
  EXPECT_NE(call_thread_.load(), peer_thread_.load());
  const FollowerCall& last = calls_.back();
  EXPECT_EQ(Send("other").AwaitCode(), StatusCode::OK);
  EXPECT_EQ(forwarder_->Count().batched_calls, before + kFit);
  FinishHeld();
  EXPECT_EQ(last.AwaitCode(), StatusCode::OK);
  EXPECT_EQ(Probe(), stream);
}

TEST_F(ForwardBatcherTest, CallDoesNotQueueBehindABacklog) {
  ScriptedLeader leader;  // reads only the first call
  ServiceMethods methods("blixard.v1.PeerForwarding");
  methods.Add("ForwardCalls", leader, &ScriptedLeader::Open);
  methods.AddTunnel("Forward", ForwardingMethods({}, leader_).all().front().unwrap);
  StartLeader(methods);
  EXPECT_TRUE(Eventually([&] { return Probe().empty() && forwarder_->Count().batched_calls > 0; }));
  for (int i = 0; i < 32; ++i) Send(std::string(kBatchLimitBytes - 64, 'x'));
  EXPECT_LE(forwarder_->Count().batched_calls, 12U) << "about two flow-control windows";
  server_.reset();
}

TEST_F(ForwardBatcherTest, ResultDoesNotQueueBehindABacklogOfAnotherSize) {
  StartLeader();
  for (const auto& [flood, other] : {std::pair("pad 5000", "small"), {"pad 4000", "pad 5000"}}) {
    std::string calls;
    for (int32_t id = 1; id <= 12; ++id) calls += EncodeCall(flood, "CreateVm", id);
    const std::string results = CallRaw(calls + EncodeCall(other)).body;
    ASSERT_THAT(results, HasSubstr(flood));
    EXPECT_LT(results.find(other), results.rfind(flood)) << other;
  }
}

TEST_F(ForwardBatcherTest, CallOverTheLeadersMemoryBudgetFailsAlone) {
  options_.memory.connection_bytes = 8 * kSmallCallBytes;
  const std::string stream = Open();
  for (int i = 0; i < 7; ++i) Send("hold");
  const FollowerCall& last = Send("hold");
  EXPECT_EQ(FindReason(Send("more").status.get()), "BUSY");
  FinishHeld();
  EXPECT_EQ(last.AwaitCode(), StatusCode::OK);
  EXPECT_EQ(Probe(), stream);
}

TEST_F(ForwardBatcherTest, LargeMessagesDoNotBreakTheStream) {
  const std::string stream = Open();
  for (const size_t bytes : {kBatchLimitBytes - 64, kBatchLimitBytes}) {
    const FollowerCall& call = Send(std::string(bytes, 'x'));
    EXPECT_EQ(call.AwaitCode(), StatusCode::OK);
    EXPECT_EQ(call.response.tenant() == stream, bytes < kBatchLimitBytes);
  }
  EXPECT_EQ(Send("pad 4000000").AwaitCode(), StatusCode::OK);
  EXPECT_EQ(Send("pad 5000000").AwaitCode(), StatusCode::UNAVAILABLE);
  EXPECT_EQ(Probe(), stream);
}

TEST_F(ForwardBatcherTest, LeaderThatRejectsTheStreamGetsSingleCalls) {
  ServiceMethods older("blixard.v1.PeerForwarding");
  older.AddTunnel("Forward", ForwardingMethods({}, leader_).all().front().unwrap);
  StartLeader(older);
  EXPECT_TRUE(Eventually([&] {
    EXPECT_EQ(Send("a").AwaitCode(), StatusCode::OK);
    const std::vector<CallCount> counts = server_->CountCalls();
    return !counts.empty() && counts.back().method == "unknown" && counts.back().count >= 2;
  }));
  EXPECT_EQ(forwarder_->Count().batched_calls, 0U);
  server_.reset();
  Open();
}

TEST_F(ForwardBatcherTest, BrokenStreamYieldsAnUnknownOutcomeAndNothingIsResent) {
  Open();
  const FollowerCall& call = Send("hold");
  const CallContext& at_leader = AwaitHeld();
  std::thread stop([this] { server_.reset(); });
  EXPECT_EQ(call.AwaitCode(), StatusCode::UNAVAILABLE);
  EXPECT_THAT(call.status.get().error_message(), HasSubstr("is unknown"));
  EXPECT_FALSE(call.metadata.is_audited_by_leader);
  EXPECT_TRUE(at_leader.is_cancelled());
  FinishHeld();
  stop.join();
  Open();
  EXPECT_THAT(Held(), ::testing::IsEmpty());
}

TEST_F(ForwardBatcherTest, LeaderChangeEndsAHangingCall) {
  Open();
  const FollowerCall& call = Send("hold");
  AwaitHeld();
  leader_ = raft::ReplicaId{3};
  EXPECT_TRUE(IsNotExecuted(Send("a").status.get())) << "replica 2 is not the recipient";
  EXPECT_THAT(call.status.get().error_message(), HasSubstr("is unknown"));
}

TEST_F(ForwardBatcherTest, StoppingLeaderFinishesItsCallsAndDoesNotWaitForTheStream) {
  Open();
  const FollowerCall& call = Send("hold");
  AwaitHeld();
  const std::jthread stop([this] { server_->Stop(std::chrono::hours(1)); });
  EXPECT_TRUE(Eventually([&] { return Probe().empty(); }));
  FinishHeld();
  EXPECT_EQ(call.AwaitCode(), StatusCode::OK);
}

TEST_F(ForwardBatcherTest, StoppingFollowerEndsItsCallsAtBothEnds) {
  Open();
  const FollowerCall& call = Send("hold");
  const CallContext& at_leader = AwaitHeld();
  forwarder_.reset();
  EXPECT_EQ(call.AwaitCode(), StatusCode::UNAVAILABLE);
  EXPECT_TRUE(Eventually([&] { return at_leader.is_cancelled(); }));
}

TEST_F(ForwardBatcherTest, HopUsesTlsExactlyIfTheClientDoes) {
  Secure();
  StartLeader();
  for (const bool is_secured : {true, false, true}) {
    client_.is_secured = is_secured;
    AwaitStream();
    const FollowerCall& call = Send("hold");
    EXPECT_EQ(AwaitHeld().origin().is_secured, is_secured);
    EXPECT_EQ(AwaitHeld().origin().certificate.uris.size(), is_secured ? 1U : 0U);
    FinishHeld();
    EXPECT_EQ(call.AwaitCode(), StatusCode::OK);
  }
  client_.certificate.uris = {"blixard:viewer"};
  EXPECT_EQ(Send("a").AwaitCode(), StatusCode::PERMISSION_DENIED);
}

TEST_F(ForwardBatcherTest, NewCrlOrCertificateReopensTheStreamWithoutFailingACall) {
  Secure();
  const std::string first = Open();
  const FollowerCall& call = Send("hold");
  Revoke(tls_.crl, {authority_.Issue("unrelated", "IP:127.0.0.1").certificate});
  const std::string second = AwaitStream(first);
  authority_.Issue("follower", "IP:127.0.0.1");
  AwaitStream(second);  // the held call keeps the previous certificate cached
  FileWatch::CheckAll({tls_.certificate}, FileWatch::Reload::kNow);
  EXPECT_TRUE(Eventually([&] {
    Probe();
    const std::lock_guard lock(mutex_);
    return stream_certificate_.starts_with(ReadSmallFile(tls_.certificate).value());
  }));
  FinishHeld();
  EXPECT_EQ(call.AwaitCode(), StatusCode::OK);
}

TEST_F(ForwardBatcherTest, StreamIsReplacedBeforeTheLeadersCertificateExpires) {
  Secure();
  authority_.Issue("leader", "IP:127.0.0.1", /*seconds=*/60);
  const std::string first = Open();
  const FollowerCall& call = Send("hold");
  AwaitHeld();
  AwaitStream(first);
  FinishHeld();
  EXPECT_EQ(call.AwaitCode(), StatusCode::OK);
}

TEST_F(ForwardBatcherTest, RevokedFollowerIsRejectedOnItsOpenStream) {
  Secure();
  Open();
  Revoke(options_.tls.files.crl, {tls_.certificate});
  EXPECT_EQ(Send("a").AwaitCode(), StatusCode::UNAVAILABLE);
}

TEST_F(ForwardBatcherTest, RevokedLeaderLosesItsOpenStream) {
  Secure();
  Open();
  const FollowerCall& call = Send("hold");
  AwaitHeld();
  Revoke(tls_.crl, {options_.tls.files.certificate});
  EXPECT_EQ(call.AwaitCode(), StatusCode::UNAVAILABLE);
  EXPECT_THAT(call.status.get().error_message(), HasSubstr("revoked"));
}

TEST_F(ForwardBatcherTest, MalformedResultIsAnUnknownOutcome) {
  std::vector<ScriptedLeader> leaders(5);
  leaders[0].result.set_id(-1);
  leaders[1].result.set_id(1);
  leaders[2].result.set_code(99);
  leaders[3].result.set_response("\xff");
  leaders[4].result.set_response(std::string(MessageReader::kMaxMessageBytes, 'x'));
  for (ScriptedLeader& leader : leaders) {
    ServiceMethods methods("blixard.v1.PeerForwarding");
    methods.Add("ForwardCalls", leader, &ScriptedLeader::Open);
    StartLeader(methods);
    EXPECT_TRUE(
        Eventually([&] { return Probe().empty() && forwarder_->Count().batched_calls > 0; }));
    EXPECT_EQ(calls_.back().AwaitCode(), StatusCode::UNAVAILABLE);
    EXPECT_THAT(calls_.back().status.get().error_message(), HasSubstr("malformed result"));
    server_.reset();
    forwarder_.reset();
  }
}

TEST_F(ForwardBatcherTest, LeaderRejectsInvalidCallsAndStreams) {
  StartLeader();
  EXPECT_THAT(CallRaw(EncodeCall("valid")).body, HasSubstr("valid"));
  EXPECT_THAT(CallRaw(EncodeCall("a", "PlaceVms")).body, HasSubstr("only unary"));
  EXPECT_THAT(CallRaw(EncodeCall("a", "GetVm")).body, HasSubstr("can be forwarded"));
  EXPECT_EQ(CallRaw(EncodeCall("hold") + EncodeCall("same ID")).outcome, "3");
  EXPECT_EQ(CallRaw(EncodeCall(std::string(2 * kBatchLimitBytes, 'x'))).outcome, "3");
  EXPECT_EQ(CallRaw(Framed("\xff")).outcome, "13");
  RawClient raw(port_.address());
  raw.SendPreface();
  EXPECT_EQ(raw.Call("", "", {{":path", kForwardCallsPath}, {"grpc-encoding", "gzip"}}).outcome,
            "12");
  EXPECT_EQ(raw.Call("", "", {{":path", kForwardCallsPath}}).outcome, "9");
}

TEST_F(ForwardBatcherTest, LeaderStopsReadingFromAFollowerThatDoesNotRead) {
  StartLeader();
  RawClient raw(port_.address());
  raw.SendPreface();
  const int32_t stream = raw.Start("", {{":path", kForwardCallsPath}});
  // Empty messages, whose rejections exceed the client's window.
  raw.SendData(stream, std::string(3000 * MessageReader::kPrefixBytes, '\0'));
  raw.SendData(stream, EncodeCall("hold"));
  ASSERT_TRUE(raw.Sync() && raw.Sync());
  EXPECT_THAT(Held(), ::testing::IsEmpty());
  for (const int32_t window : {0, stream})
    raw.Send({.type = NGHTTP2_WINDOW_UPDATE, .stream = window, .payload = "\1\1\1\1"});
  EXPECT_TRUE(Eventually([&] { return raw.Sync() && Held().size() == 1; }));
}

}  // namespace
}  // namespace blixard::rpc
