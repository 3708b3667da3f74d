// What a client sends to the server: HTTP/2, gRPC's frames and the messages in them.
#include <glog/logging.h>
#include <nghttp2/nghttp2.h>
#include <sys/epoll.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/string_view.h"
#include "rpc/net/http2_header.h"
#include "rpc/net/socket_poller.h"
#include "rpc/net/tcp_socket.h"
#include "rpc/proto/forwarding.pb.h"
#include "rpc/proto/health.pb.h"
#include "rpc/proto/reflection.pb.h"
#include "rpc/server/call.h"
#include "rpc/server/connection.h"
#include "rpc/server/connection_slots.h"
#include "rpc/server/health_service.h"
#include "rpc/server/load_meter.h"
#include "rpc/server/message_reader.h"
#include "rpc/server/new_connection.h"
#include "rpc/server/reflection_service.h"
#include "tests/fuzz/fuzz_target.h"

namespace blixard::fuzz {
namespace {

// With a method of each kind.
class PlayedThread : public rpc::CallThread {
 public:
  PlayedThread() {
    // The caller of a carried call is just its path.
    carrier_methods_.AddCarrier("Calls", {.unwrap = [](absl::string_view caller, const auto&, auto&,
                                                       rpc::RequestHead& head) {
                                  head.Add(":path", caller);
                                  return grpc::Status::OK;
                                }});
    for (const rpc::ServiceMethods* service :
         {&health_methods_, &reflection_methods_, &std::as_const(carrier_methods_)}) {
      for (const rpc::Method& method : service->all()) rules_.methods.emplace(method.path, &method);
    }
  }

  void Submit(rpc::Call& call, const rpc::CallOps& ops) override {
    asked_.emplace_back(&call, ops);
  }
  void CountCalls(int change) override { calls_ += change; }

  // One connection, from its first byte to its end.
  void Serve(absl::string_view bytes) {
    constexpr size_t kAtOnce = 50'000;  // fits into the socket
    std::array<int, 2> ends{};
    PCHECK(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, ends.data()) == 0);
    const rpc::TcpSocket client(ends[0]);
    {
      rpc::Connection connection(rpc::NewConnection(slots_.Acquire(rpc::TcpSocket(ends[1]))),
                                 rules_, *this, active_);
      poller_->Add(connection.fd(), EPOLLIN, connection);
      for (bool stands = true; stands && !bytes.empty();) {
        const absl::string_view next = bytes.substr(0, kAtOnce);
        bytes.remove_prefix(next.size());
        PCHECK(send(client.fd(), next.data(), next.size(), 0) == static_cast<ssize_t>(next.size()));
        connection.OnSocketEvents(EPOLLIN);
        connection.ExpireCalls(rpc::Connection::Clock::now() + std::chrono::hours(1));
        CarryOut();
        stands = connection.Flush(*poller_);
      }
    }
    CarryOut();
    active_.clear();
    CHECK_EQ(calls_, 0) << "a call is left behind";
  }

 private:
  void CarryOut() {
    while (!asked_.empty()) {
      for (const auto& [call, ops] : std::exchange(asked_, {})) call->Execute(ops);
    }
  }

  rpc::HealthService health_;
  rpc::ReflectionService reflection_;
  const rpc::ServiceMethods health_methods_ = health_.Methods();
  const rpc::ServiceMethods reflection_methods_ = reflection_.Methods("v1alpha");
  rpc::ServiceMethods carrier_methods_{"Carrier"};
  rpc::LoadMeter load_;
  rpc::ConnectionSlots slots_{1, {}, load_};
  rpc::CallRules rules_{.load = load_};
  const std::unique_ptr<rpc::SocketPoller> poller_ =
      rpc::SocketPoller::Create(std::chrono::nanoseconds(0)).value();
  std::vector<std::pair<rpc::Call*, rpc::CallOps>> asked_;
  std::vector<rpc::Connection*> active_;
  int calls_ = 0;
};

// All that a client of nghttp2 sends for one call.
std::string CallOf(absl::string_view path, std::string message) {
  nghttp2_session_callbacks* callbacks = nullptr;
  CHECK_EQ(nghttp2_session_callbacks_new(&callbacks), 0);
  nghttp2_session* session = nullptr;
  CHECK_EQ(nghttp2_session_client_new(&session, callbacks, nullptr), 0);
  nghttp2_submit_settings(session, NGHTTP2_FLAG_NONE, nullptr, 0);
  const std::array headers = {
      rpc::Http2Header(":method", "POST"), rpc::Http2Header(":scheme", "http"),
      rpc::Http2Header(":path", path),     rpc::Http2Header(":authority", "there"),
      rpc::Http2Header("te", "trailers"),  rpc::Http2Header("content-type", "application/grpc")};
  const nghttp2_data_provider body = {
      .source = {.ptr = &message},
      .read_callback = [](nghttp2_session*, int32_t, uint8_t* to, size_t, uint32_t* flags,
                          nghttp2_data_source* source, void*) -> ssize_t {
        const auto& text = *static_cast<const std::string*>(source->ptr);
        std::copy(text.begin(), text.end(), to);
        *flags |= NGHTTP2_DATA_FLAG_EOF;
        return static_cast<ssize_t>(text.size());
      }};
  nghttp2_submit_request(session, nullptr, headers.data(), headers.size(), &body, nullptr);
  std::string sent;
  const uint8_t* frame = nullptr;
  for (ssize_t size; (size = nghttp2_session_mem_send(session, &frame)) > 0;) {
    sent.append(reinterpret_cast<const char*>(frame), static_cast<size_t>(size));
  }
  nghttp2_session_del(session);
  nghttp2_session_callbacks_del(callbacks);
  return sent;
}

// A call that succeeds, one that expires, one that is cancelled, and one that is not unary.
std::string CarriedCalls() {
  std::string bytes;
  for (const int id : {0, 1, 2, 3}) {
    v1::BatchedCall call;
    call.set_id(id);
    call.set_caller(id == 3 ? "/grpc.health.v1.Health/Watch" : "/grpc.health.v1.Health/Check");
    call.set_timeout_ns(id == 1 ? 1 : 0);
    rpc::AppendFramed(call, bytes);
    call.set_cancel(true);
    if (id == 2) rpc::AppendFramed(call, bytes);
  }
  return bytes;
}

}  // namespace

void FuzzOne(absl::string_view bytes) {
  static auto& thread = *new PlayedThread();
  thread.Serve(bytes);
}

std::vector<std::string> Seeds() {
  rpc::health::HealthCheckRequest check;
  check.set_service("reads");
  std::string checked;
  rpc::AppendFramed(check, checked);
  rpc::reflection::ServerReflectionRequest question;
  question.set_file_containing_symbol("grpc.health.v1.Health");
  std::string asked;
  rpc::AppendFramed(question, asked);
  return {"",
          CallOf("/grpc.health.v1.Health/Check", checked),
          CallOf("/grpc.health.v1.Health/Watch", checked),
          CallOf("/grpc.reflection.v1alpha.ServerReflection/ServerReflectionInfo", asked + asked),
          CallOf("/no.such.Service/Method", checked),
          CallOf("/Carrier/Calls", CarriedCalls())};
}

}  // namespace blixard::fuzz
