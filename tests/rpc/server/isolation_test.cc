// One caller cannot take the thread, the connections or the memory of another.
#include <gmock/gmock.h>
#include <grpcpp/grpcpp.h>
#include <gtest/gtest.h>

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <future>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "absl/strings/match.h"
#include "rpc/daemon/reserved_port.h"
#include "rpc/net/channel.h"
#include "rpc/net/tls.h"
#include "rpc/server/client_limits.h"
#include "rpc/server/grpc_server.h"
#include "rpc/server/handler.h"
#include "rpc/server/service_methods.h"
#include "tests/raft/storage/volatile_directory.h"
#include "tests/rpc/conformance/interop.grpc.pb.h"
#include "tests/rpc/conformance/raw_client.h"
#include "tests/rpc/net/test_authority.h"

namespace blixard::rpc {
namespace {

constexpr char kOk[] = "0";
constexpr char kBusy[] = "8";
constexpr char kUnavailable[] = "14";

// Each request is answered with `padding` bytes.
class PaddingService {
 public:
  ServiceMethods Methods() {
    ServiceMethods methods(interop::Interop::service_full_name());
    methods.Add("Unary", *this, &PaddingService::Unary);
    methods.Add("Stream", *this, &PaddingService::Stream);
    methods.Add("Duplex", *this, &PaddingService::Stream, CallKind::kPeerStream);
    return methods;
  }

  // A unary request with the message "block" holds its thread until Unblock.
  void AwaitBlocked() const {
    while (!is_blocked_) std::this_thread::yield();
  }
  void Unblock() { unblock_.set_value(); }
  int calls() const { return calls_; }

 private:
  struct Echo final : StreamHandler {
    explicit Echo(ServerStream& call) : stream(call) { stream.StartRead(request); }
    void OnReadDone(bool ok) override {
      if (!ok) return stream.Finish(grpc::Status::OK);
      response.set_payload(std::string(request.padding(), 'p'));
      stream.StartWrite(response);
    }
    void OnWriteDone(bool /*ok*/) override { stream.StartRead(request); }
    void OnDone() override { delete this; }

    ServerStream& stream;
    interop::Request request;
    interop::Response response;
  };

  void Unary(ServerCall& call, const interop::Request& request, interop::Response& response) {
    if (request.message() == "block") {
      is_blocked_ = true;
      unblocked_.wait();
    }
    const int number = ++calls_;
    response.set_payload(std::string(request.padding(), static_cast<char>('0' + number)));
    call.Finish(grpc::Status::OK);
  }
  StreamHandler* Stream(ServerStream& stream) { return new Echo(stream); }

  std::atomic<bool> is_blocked_{false};
  std::atomic<int> calls_{0};
  std::promise<void> unblock_;
  const std::shared_future<void> unblocked_ = unblock_.get_future();
};

class IsolationTest : public ::testing::Test {
 protected:
  void Start() { server_ = GrpcServer::Start(options_, {service_.Methods()}).value(); }

  std::unique_ptr<RawClient> Connect() const {
    auto client = std::make_unique<RawClient>(port_.address());
    client->SendPreface();
    return client;
  }

  static std::string Asking(size_t response_bytes, const std::string& message = "") {
    interop::Request request;
    request.set_padding(static_cast<uint32_t>(response_bytes));
    request.set_message(message);
    return Framed(request.SerializeAsString());
  }

  static int32_t Send(RawClient& client, const std::string& request) {
    const int32_t stream = client.Start("Unary");
    client.SendData(stream, request);
    client.HalfClose(stream);
    return stream;
  }

  void ExpectPeerIsServedWhileClientThreadsAreBlocked(const TlsFiles& tls) {
    const auto stub = interop::Interop::NewStub(MakeChannel(port_.address(), Proxy::kNever, tls));
    grpc::ClientContext context;
    const auto peer = stub->Duplex(&context);
    interop::Response response;
    ASSERT_TRUE(peer->Write({}) && peer->Read(&response));
    std::vector<std::unique_ptr<RawClient>> clients(8);  // at least one per client thread
    for (auto& client : clients) client = Connect();
    for (const auto& client : clients) Send(*client, Asking(0, "block"));
    service_.AwaitBlocked();
    interop::Request large;
    large.set_payload(std::string(1'000'000, 'r'));
    for (int i = 0; i < 5; ++i) EXPECT_TRUE(peer->Write(large) && peer->Read(&response));
    service_.Unblock();
    context.TryCancel();
  }

  const ReservedPort port_ = ReservedPort::Take().value();
  LoadMeter load_;
  ClientLimits limits_{{.calls = 2}};
  GrpcServerOptions options_ = {
      .listen = port_.address(), .port = TcpSocket::Port::kShared, .load = &load_};
  PaddingService service_;
  std::unique_ptr<GrpcServer> server_;
};

TEST_F(IsolationTest, PlaintextPeerHasItsOwnThread) {
  Start();
  ExpectPeerIsServedWhileClientThreadsAreBlocked({});
}

TEST_F(IsolationTest, TlsPeerHasItsOwnThreadAndOthersStayOffIt) {
  const VolatileDirectory directory;
  const TestAuthority authority(directory.path(), "authority");
  TlsFiles files = authority.Issue("replica", "IP:127.0.0.1");
  files.authority = authority.path();
  options_.tls = {.mode = TlsMode::kBoth, .files = files, .tokens = "optional certificates"};
  options_.hooks.check_access = [](const CallOrigin& origin, const RequestHead& head) {
    const bool is_allowed =
        origin.certificate.name == "replica" || absl::EndsWith(head.path(), "Unary");
    return is_allowed ? grpc::Status::OK : grpc::Status(grpc::StatusCode::UNAUTHENTICATED, "");
  };
  Start();
  ExpectPeerIsServedWhileClientThreadsAreBlocked(files);

  const auto anonymous = interop::Interop::NewStub(
      MakeChannel(port_.address(), Proxy::kNever, {.authority = authority.path()}));
  grpc::ClientContext denied;
  EXPECT_EQ(anonymous->Duplex(&denied)->Finish().error_code(), grpc::StatusCode::UNAUTHENTICATED);
  grpc::ClientContext context;
  interop::Response response;
  EXPECT_TRUE(anonymous->Unary(&context, {}, &response).ok()) << "not a peer's connection";
}

TEST_F(IsolationTest, PeerThreadServesNoOtherCalls) {
  Start();
  const auto peer = Connect();
  const int32_t stream = peer->Start("Duplex");
  peer->SendData(stream, Asking(3));
  EXPECT_EQ(peer->Call("Unary", Asking(0)).outcome, kUnavailable);
  peer->HalfClose(stream);
  EXPECT_EQ(peer->Await(stream).outcome, kOk);
  EXPECT_THAT(peer->Await(stream).body, ::testing::EndsWith("ppp"));
  EXPECT_EQ(service_.calls(), 0);
}

TEST_F(IsolationTest, FirstCallDecidesWhetherAReservedConnectionStays) {
  options_.max_connections = 1;
  options_.reserved = {.unidentified = 2, .operators = 1, .peers = 1};
  options_.hooks.classify = [](const CallOrigin& /*origin*/, const RequestHead& head) {
    return head.Find("role").empty() ? ConnectionClass::kClient : ConnectionClass::kOperator;
  };
  Start();
  const auto first = Connect();
  const auto second = Connect();
  const RawClient::Response rejected = second->Call("Unary", Asking(0));
  EXPECT_EQ(rejected.outcome, kUnavailable);
  EXPECT_THAT(rejected.headers.at("grpc-message"), ::testing::HasSubstr("--max-connections"));
  EXPECT_TRUE(second->AwaitClose());
  const auto admin = Connect();
  EXPECT_EQ(admin->Call("Unary", Asking(0), {{"role", "operator"}}).outcome, kOk);
  EXPECT_EQ(admin->Call("Unary", Asking(0)).outcome, kUnavailable);
  EXPECT_EQ(first->Call("Unary", Asking(0)).outcome, kOk);
}

TEST_F(IsolationTest, EveryCallIsAdmittedBeforeItsRequestIsRead) {
  std::atomic<int> observed{0};
  options_.hooks.admit = [this](CallContext& call) {
    return limits_.Admit("client", call.place).answer == ClientLimits::Answer::kAdmitted
               ? grpc::Status::OK
               : grpc::Status(grpc::StatusCode::RESOURCE_EXHAUSTED, "");
  };
  options_.hooks.make_observer = [&observed](CallContext& /*call*/) {
    ++observed;
    return nullptr;
  };
  Start();
  const auto client = Connect();
  const int32_t unfinished = client->Start("Unary");
  client->Start("", {{":path", "/grpc.health.v1.Health/Watch"}});
  const std::string corrupt = Framed("not gzip", 1);
  EXPECT_EQ(client->Call("Unary", corrupt, {{"grpc-encoding", "gzip"}}).outcome, kBusy);
  EXPECT_EQ(client->Call("", Framed(""), {{":path", "/grpc.health.v1.Health/Check"}}).outcome,
            kBusy);
  EXPECT_EQ(observed, 2);
  EXPECT_EQ(Connect()->Call("Duplex", Asking(0)).outcome, kOk) << "peers are exempt";
  client->Cancel(unfinished);
  EXPECT_EQ(client->Call("Unary", corrupt, {{"grpc-encoding", "gzip"}}).outcome, "13");
  server_.reset();
}

TEST_F(IsolationTest, SmallRequestOvertakesLargeOnes) {
  Start();
  const auto client = Connect();
  Send(*client, Asking(0, "block"));
  service_.AwaitBlocked();
  const int32_t large = Send(*client, Asking(1, std::string(17'000, 'x')));
  client->Cancel(Send(*client, Asking(1, std::string(17'000, 'x'))));
  const int32_t small = Send(*client, Asking(1));
  service_.Unblock();
  EXPECT_EQ(client->Await(small).body.back(), '2');
  EXPECT_EQ(client->Await(large).body.back(), '3');
  server_.reset();
  EXPECT_EQ(service_.calls(), 3);
}

TEST_F(IsolationTest, UnreadStreamResponsesCount) {
  options_.memory.connection_bytes = 1'000'000;
  Start();
  const auto client = Connect();
  client->SendData(client->Start("Stream"), Asking(400'000));
  ASSERT_TRUE(client->Sync());
  EXPECT_EQ(client->Call("Stream", Asking(400'000)).outcome, kBusy);
  EXPECT_EQ(load_.Sample().calls_over_budget, 1U);
}

TEST_F(IsolationTest, SmallCallsCountAndEachConnectionKeepsItsAllowance) {
  options_.memory = {.server_bytes = 10 * kSmallCallBytes};
  const auto begin = LoadMeter::Clock::now();
  Start();
  const auto greedy = Connect();
  for (int i = 0; i < 100; ++i) greedy->Start("Unary");
  EXPECT_EQ(greedy->Call("Unary", Asking(0)).outcome, kBusy);
  EXPECT_TRUE(load_.IsOverloaded(begin));
  EXPECT_EQ(Connect()->Call("Unary", Asking(10'000)).outcome, kOk);
  EXPECT_EQ(Connect()->Call("Unary", Asking(30'000)).outcome, kBusy);
  EXPECT_EQ(Connect()->Call("Duplex", Asking(30'000)).outcome, kOk) << "peers have their own";
}

TEST_F(IsolationTest, AnonymousCallsHaveTheirOwnBudget) {
  options_.memory = {.server_bytes = 100'000};
  Start();
  const auto anonymous = Connect();
  const RawClient::Headers watch = {{":path", "/grpc.health.v1.Health/Watch"}};
  for (size_t i = 0; i < kAnonymousMemoryLimits.connection_bytes / kSmallCallBytes; ++i) {
    anonymous->Start("", watch);
  }
  EXPECT_EQ(anonymous->Call("", Framed(""), watch).outcome, kBusy);
  EXPECT_EQ(Connect()->Call("Unary", Asking(30'000)).outcome, kOk);
}

TEST_F(IsolationTest, WriteIsBusyOnlyBeforeItsHandlerRuns) {
  options_.memory.connection_bytes = 20'000;
  options_.hooks.is_write = [](const RequestHead& head) { return head.Find("read").empty(); };
  Start();
  const std::string large = Asking(0, std::string(30'000, 'x'));
  EXPECT_EQ(Connect()->Call("Unary", large).outcome, kBusy);
  EXPECT_EQ(Connect()->Call("Stream", large).outcome, kBusy);
  EXPECT_EQ(service_.calls(), 0);
  EXPECT_EQ(Connect()->Call("Unary", Asking(30'000), {{"read", "1"}}).outcome, kBusy);
  EXPECT_EQ(Connect()->Call("Unary", Asking(30'000)).outcome, kOk);
  EXPECT_EQ(Connect()->Call("Unary", Asking(50'000)).outcome, kUnavailable);

  const auto client = Connect();
  const int32_t stream = client->Start("Stream");
  client->SendData(stream, Asking(0));
  ASSERT_TRUE(client->AwaitFrame(NGHTTP2_DATA).has_value());
  client->SendData(stream, large);
  EXPECT_EQ(client->Await(stream).outcome, kUnavailable);
}

}  // namespace
}  // namespace blixard::rpc
