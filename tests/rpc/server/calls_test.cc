// Calls of gRPC's own client, of every kind and size, as the server's services see them.
#include <gmock/gmock.h>
#include <grpcpp/grpcpp.h>
#include <gtest/gtest.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <nghttp2/nghttp2.h>
#include <poll.h>
#include <sys/socket.h>

#include <array>
#include <atomic>
#include <chrono>
#include <filesystem>
#include <future>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "absl/strings/string_view.h"
#include "rpc/daemon/reserved_port.h"
#include "rpc/net/http2_header.h"
#include "rpc/net/socket_address.h"
#include "rpc/net/tcp_socket.h"
#include "rpc/proto/placement.grpc.pb.h"
#include "rpc/server/call_context.h"
#include "rpc/server/grpc_server.h"
#include "rpc/server/message_reader.h"
#include "rpc/server/service_methods.h"

namespace blixard::rpc {
namespace {

constexpr char kStrange[] = "100 % of \"größe\"\n";

class Service {
 public:
  // Answers with the length of the name; "wait": once Release is called; "fail": with an error.
  void CreateVm(ServerCall& call, const v1::CreateVmRequest& request,
                v1::CreateVmResponse& response) {
    response.mutable_placement()->set_vm_id(request.name().size());
    if (request.name() == "wait") {
      waiting_.set_value(&call);
    } else if (request.name() == "fail") {
      call.Finish({grpc::StatusCode::ABORTED, kStrange, std::string("\0\xFF details", 10)});
    } else {
      call.Finish(grpc::Status::OK);
    }
  }

  // Gives back what it gets as the name of a VM.
  void GetVm(ServerCall& call, const v1::GetVmRequest& request, v1::GetVmResponse& response) {
    response.mutable_vm()->set_name(request.name());
    caller_ = call.context().origin().host;
    call.Finish(grpc::Status::OK);
  }

  // Answers each batch with as many results as it has VMs.
  StreamHandler* PlaceVms(ServerStream& stream) {
    struct Echo : StreamHandler {
      explicit Echo(ServerStream& stream) : stream(stream) { stream.StartRead(request); }
      void OnReadDone(bool ok) override {
        if (!ok) return stream.Finish(grpc::Status::OK);
        response.Clear();
        for (int i = 0; i < request.vms_size(); ++i) response.add_results();
        stream.StartWrite(response);
      }
      void OnWriteDone(bool) override { stream.StartRead(request); }
      void OnDone() override { delete this; }
      ServerStream& stream;
      v1::PlaceVmsRequest request;
      v1::PlaceVmsResponse response;
    };
    return new Echo(stream);
  }

  // Tells one index after the other until the client goes.
  StreamHandler* Watch(ServerStream& stream, const v1::WatchRequest& request) {
    struct Counter : StreamHandler {
      Counter(ServerStream& stream, std::atomic<int>& ended, uint64_t first)
          : stream(stream), ended(ended) {
        response.set_applied_index(first);
        stream.StartWrite(response);
      }
      void OnWriteDone(bool ok) override {
        if (!ok) return stream.Finish(grpc::Status::CANCELLED);
        response.set_applied_index(response.applied_index() + 1);
        stream.StartWrite(response);
      }
      void OnDone() override {
        ended.fetch_add(1);
        delete this;
      }
      ServerStream& stream;
      std::atomic<int>& ended;
      v1::WatchResponse response;
    };
    return new Counter(stream, ended_watches_, request.after_index());
  }

  std::string caller() const { return caller_; }
  ServerCall* AwaitWaiting() { return waiting_.get_future().get(); }
  int ended_watches() const { return ended_watches_.load(); }

 private:
  std::string caller_;  // of the latest GetVm
  std::promise<ServerCall*> waiting_;
  std::atomic<int> ended_watches_{0};
};

class CallsTest : public ::testing::Test {
 protected:
  CallsTest() {
    ServiceMethods methods(v1::Placement::service_full_name());
    methods.Add("CreateVm", service_, &Service::CreateVm, "tested_messages");
    methods.Add("GetVm", service_, &Service::GetVm);
    methods.Add("PlaceVms", service_, &Service::PlaceVms);
    methods.Add("Watch", service_, &Service::Watch);
    auto server =
        GrpcServer::Start({.listen = port_.address(), .port = TcpSocket::Port::kShared}, {methods});
    EXPECT_TRUE(server.ok()) << server.status();
    server_ = *std::move(server);
  }

  grpc::Status Create(const std::string& name, uint64_t* length = nullptr,
                      grpc_compression_algorithm compression = GRPC_COMPRESS_NONE) {
    grpc::ClientContext context;
    context.set_compression_algorithm(compression);
    v1::CreateVmRequest request;
    request.set_name(name);
    v1::CreateVmResponse response;
    grpc::Status status = stub_->CreateVm(&context, request, &response);
    if (length != nullptr) *length = response.placement().vm_id();
    return status;
  }

  TcpSocket ConnectSocket() const {
    const SocketAddress target = FindAddresses(port_.address(), AI_NUMERICHOST)->front();
    TcpSocket client(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0));
    EXPECT_EQ(::connect(client.fd(), target.get(), target.length), 0);
    return client;
  }

  // The server's descriptor of an accepted connection, or -1.
  static int FindServerEnd(const TcpSocket& client) {
    sockaddr_in own{};
    socklen_t size = sizeof(own);
    EXPECT_EQ(getsockname(client.fd(), reinterpret_cast<sockaddr*>(&own), &size), 0);
    for (const auto& entry : std::filesystem::directory_iterator("/proc/self/fd")) {
      const int fd = std::stoi(entry.path().filename().string());
      sockaddr_in peer{};
      size = sizeof(peer);
      if (getpeername(fd, reinterpret_cast<sockaddr*>(&peer), &size) != 0) continue;
      if (peer.sin_family == AF_INET && peer.sin_port == own.sin_port) return fd;
    }
    return -1;
  }

  const ReservedPort port_ = ReservedPort::Take().value();
  Service service_;
  std::unique_ptr<GrpcServer> server_;
  const std::unique_ptr<v1::Placement::Stub> stub_ = v1::Placement::NewStub(
      grpc::CreateChannel(port_.address(), grpc::InsecureChannelCredentials()));
};

TEST_F(CallsTest, RequestsComeCompressedOrNot) {
  for (const auto compression : {GRPC_COMPRESS_NONE, GRPC_COMPRESS_GZIP, GRPC_COMPRESS_DEFLATE}) {
    uint64_t length = 0;
    const grpc::Status status = Create(std::string(100'000, 'n'), &length, compression);
    EXPECT_TRUE(status.ok()) << status.error_message();
    EXPECT_EQ(length, 100'000u);
  }
}

TEST_F(CallsTest, RequestsHaveALargestSizeHoweverTheyCome) {
  constexpr size_t kAlmost = MessageReader::kMaxMessageBytes - 100;
  uint64_t length = 0;
  EXPECT_TRUE(Create(std::string(kAlmost, 'n'), &length).ok());
  EXPECT_EQ(length, kAlmost);
  for (const auto compression : {GRPC_COMPRESS_NONE, GRPC_COMPRESS_GZIP}) {
    const grpc::Status status = Create(std::string(kAlmost + 200, 'n'), nullptr, compression);
    EXPECT_EQ(status.error_code(), grpc::StatusCode::RESOURCE_EXHAUSTED);
    EXPECT_THAT(status.error_message(), ::testing::HasSubstr("want at most 4194304 bytes"));
  }
  EXPECT_TRUE(Create("next").ok());
}

TEST_F(CallsTest, AnErrorArrivesAsItWasMeant) {
  const grpc::Status status = Create("fail");
  EXPECT_EQ(status.error_code(), grpc::StatusCode::ABORTED);
  EXPECT_EQ(status.error_message(), kStrange);
  EXPECT_EQ(status.error_details(), std::string("\0\xFF details", 10));
}

TEST_F(CallsTest, LargeResponsesComeWhole) {
  v1::GetVmRequest request;
  request.set_name(std::string(3'000'000, 'n'));
  grpc::ClientContext context;
  v1::GetVmResponse response;
  EXPECT_TRUE(stub_->GetVm(&context, request, &response).ok());
  EXPECT_EQ(response.vm().name(), request.name());
  EXPECT_EQ(service_.caller(), "ipv4:127.0.0.1");
}

TEST_F(CallsTest, WhoComesByIpv4IsNamedSoWhereverTheServerListens) {
  const ReservedPort port = ReservedPort::Take().value();
  const std::string number = port.address().substr(port.address().rfind(':'));
  ServiceMethods methods(v1::Placement::service_full_name());
  methods.Add("GetVm", service_, &Service::GetVm);
  const auto both =
      GrpcServer::Start({.listen = "[::]" + number, .port = TcpSocket::Port::kShared}, {methods});
  if (!both.ok()) GTEST_SKIP() << "no IPv6 here: " << both.status();
  const auto stub = v1::Placement::NewStub(
      grpc::CreateChannel("127.0.0.1" + number, grpc::InsecureChannelCredentials()));
  grpc::ClientContext context;
  v1::GetVmResponse response;
  ASSERT_TRUE(stub->GetVm(&context, {}, &response).ok());
  EXPECT_EQ(service_.caller(), "ipv4:127.0.0.1");
}

TEST_F(CallsTest, AStreamAnswersEachMessageInItsTurn) {
  grpc::ClientContext context;
  const auto stream = stub_->PlaceVms(&context);
  std::thread writes([&stream] {
    v1::PlaceVmsRequest request;
    for (int i = 0; i < 500; ++i) {
      request.add_vms()->set_name(std::string(i % 7 == 0 ? 20'000 : 10, 'n'));
      stream->Write(request);
    }
    stream->WritesDone();
  });
  v1::PlaceVmsResponse response;
  int count = 0;
  while (stream->Read(&response)) EXPECT_EQ(response.results_size(), ++count);
  writes.join();
  EXPECT_EQ(count, 500);
  EXPECT_TRUE(stream->Finish().ok());
}

TEST_F(CallsTest, AClientThatReadsSlowlyGetsEverythingAndKeepsNobody) {
  grpc::ClientContext context;
  v1::WatchRequest request;
  const auto stream = stub_->Watch(&context, request);
  EXPECT_TRUE(Create("beside it").ok());
  v1::WatchResponse response;
  for (uint64_t index = 0; index < 20'000; ++index) {
    if (index % 5'000 == 0) std::this_thread::sleep_for(std::chrono::milliseconds(20));
    ASSERT_TRUE(stream->Read(&response));
    ASSERT_EQ(response.applied_index(), index);
  }
  EXPECT_EQ(service_.ended_watches(), 0);
  context.TryCancel();
  while (service_.ended_watches() == 0) std::this_thread::yield();
  EXPECT_EQ(stream->Finish().error_code(), grpc::StatusCode::CANCELLED);
}

TEST_F(CallsTest, AStopWaitsForTheCallsUnderWay) {
  auto answer = std::async(std::launch::async, [this] { return Create("wait"); });
  ServerCall* const waiting = service_.AwaitWaiting();
  std::thread stop([this] { server_->Stop(std::chrono::seconds(60)); });
  std::this_thread::sleep_for(std::chrono::milliseconds(50));
  waiting->Finish(grpc::Status::OK);
  EXPECT_TRUE(answer.get().ok());
  stop.join();
}

TEST_F(CallsTest, AStopWithoutGraceLeavesNoCallBehind) {
  auto answer = std::async(std::launch::async, [this] { return Create("wait"); });
  ServerCall* const waiting = service_.AwaitWaiting();
  grpc::ClientContext context;
  const auto stream = stub_->Watch(&context, {});
  v1::WatchResponse response;
  EXPECT_TRUE(stream->Read(&response));
  std::thread stop([this] { server_->Stop(std::chrono::seconds(0)); });
  EXPECT_EQ(answer.get().error_code(), grpc::StatusCode::UNAVAILABLE);
  waiting->Finish(grpc::Status::OK);  // which nobody hears
  stop.join();
  EXPECT_EQ(service_.ended_watches(), 1);
}

// It asks for ever and takes no answer: once its socket is full, so is the server's patience.
TEST_F(CallsTest, WhoFloodsAndNeverReadsIsHeldBackAlone) {
  constexpr size_t kFarTooMuch = size_t{256} << 20;
  const TcpSocket client = ConnectSocket();
  ASSERT_TRUE(Create("accepted after it").ok());
  // On a busy machine, TCP_USER_TIMEOUT would end the connection before the buffers are full.
  const int server_end = FindServerEnd(client);
  const int never = 0;
  ASSERT_EQ(setsockopt(server_end, IPPROTO_TCP, TCP_USER_TIMEOUT, &never, sizeof(never)), 0);
  const int buffer_bytes = 128 << 10;
  for (const int fd : {client.fd(), server_end}) {
    ASSERT_EQ(setsockopt(fd, SOL_SOCKET, SO_SNDBUF, &buffer_bytes, sizeof(buffer_bytes)), 0);
  }
  nghttp2_session_callbacks* callbacks = nullptr;
  ASSERT_EQ(nghttp2_session_callbacks_new(&callbacks), 0);
  nghttp2_option* option = nullptr;
  ASSERT_EQ(nghttp2_option_new(&option), 0);
  nghttp2_option_set_peer_max_concurrent_streams(option, 1'000'000'000);
  nghttp2_session* session = nullptr;
  ASSERT_EQ(nghttp2_session_client_new2(&session, callbacks, nullptr, option), 0);
  nghttp2_submit_settings(session, NGHTTP2_FLAG_NONE, nullptr, 0);
  const std::array headers = {Http2Header(":method", "POST"), Http2Header(":scheme", "http"),
                              Http2Header(":path", "/blixard.v1.Placement/CreateVm"),
                              Http2Header(":authority", "there"),
                              Http2Header("content-type", "application/grpc")};
  size_t sent = 0;
  for (bool is_held_back = false; !is_held_back && sent < kFarTooMuch;) {
    nghttp2_submit_request(session, nullptr, headers.data(), headers.size(), nullptr, nullptr);
    const uint8_t* frame = nullptr;
    for (ssize_t size; !is_held_back && (size = nghttp2_session_mem_send(session, &frame)) > 0;) {
      pollfd one{.fd = client.fd(), .events = POLLOUT, .revents = 0};
      is_held_back = poll(&one, 1, 500) == 0;
      if (!is_held_back) sent += send(client.fd(), frame, static_cast<size_t>(size), MSG_NOSIGNAL);
    }
  }
  EXPECT_LT(sent, kFarTooMuch);
  EXPECT_TRUE(Create("beside it").ok());
  nghttp2_session_del(session);
  nghttp2_option_del(option);
  nghttp2_session_callbacks_del(callbacks);
}

TEST_F(CallsTest, WhoSendsSlowlyKeepsNobody) {
  constexpr absl::string_view kBegin = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
  std::vector<TcpSocket> slow;
  for (size_t i = 0; i < 20; ++i) slow.push_back(ConnectSocket());
  for (const char& byte : kBegin) {
    for (const TcpSocket& client : slow) ASSERT_EQ(send(client.fd(), &byte, 1, MSG_NOSIGNAL), 1);
    ASSERT_TRUE(Create("beside them").ok());
  }
}

TEST_F(CallsTest, WhoSpeaksSomethingElseIsLetGo) {
  const TcpSocket client = ConnectSocket();
  constexpr char kHttp1[] = "GET / HTTP/1.1\r\nHost: there\r\n\r\n";
  ASSERT_EQ(send(client.fd(), kHttp1, sizeof(kHttp1) - 1, 0),
            static_cast<ssize_t>(sizeof(kHttp1) - 1));
  char rest[256];
  while (recv(client.fd(), rest, sizeof(rest), 0) > 0) continue;
  EXPECT_TRUE(Create("next").ok());
}

}  // namespace
}  // namespace blixard::rpc
