#include "bench/service/agent_fleet.h"

#include <glog/logging.h>
#include <netdb.h>
#include <nghttp2/nghttp2.h>
#include <openssl/err.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "rpc/net/http2_header.h"
#include "rpc/net/tcp_socket.h"
#include "rpc/proto/operations.pb.h"

namespace blixard::rpc {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr auto kAttemptTimeout = seconds(3);
constexpr uint32_t kPollSeconds = 20;
constexpr size_t kFrameHeaderBytes = 5;  // of a gRPC message

struct Call {
  std::string request{};
  std::string response{};  // a call that fails has none
  AgentFleet::Clock::time_point sent_at{};
  AgentFleet::Clock::time_point deadline{};
  bool is_open = false;
  bool has_ended = false;

  bool Parse(google::protobuf::Message& message) {
    is_open = has_ended = false;
    return response.size() >= kFrameHeaderBytes &&
           message.ParseFromString(response.substr(kFrameHeaderBytes));
  }
};

nghttp2_session* NewSession() {
  static nghttp2_session_callbacks* const callbacks = [] {
    nghttp2_session_callbacks* made = nullptr;
    CHECK_EQ(nghttp2_session_callbacks_new(&made), 0);
    nghttp2_session_callbacks_set_on_data_chunk_recv_callback(
        made, [](nghttp2_session* session, uint8_t, int32_t stream, const uint8_t* data,
                 size_t size, void*) {
          auto* const call =
              static_cast<Call*>(nghttp2_session_get_stream_user_data(session, stream));
          call->response.append(reinterpret_cast<const char*>(data), size);
          return 0;
        });
    nghttp2_session_callbacks_set_on_stream_close_callback(
        made, [](nghttp2_session* session, int32_t stream, uint32_t, void*) {
          static_cast<Call*>(nghttp2_session_get_stream_user_data(session, stream))->has_ended =
              true;
          return 0;
        });
    nghttp2_session_callbacks_set_on_header_callback(
        made, [](nghttp2_session*, const nghttp2_frame*, const uint8_t* name, size_t,
                 const uint8_t* value, size_t, uint8_t, void*) {
          // nghttp2 terminates both strings.
          if (absl::string_view(reinterpret_cast<const char*>(name)) == "grpc-message") {
            LOG_EVERY_T(WARNING, 5) << "a call failed: " << value;
          }
          return 0;
        });
    return made;
  }();
  nghttp2_session* session = nullptr;
  CHECK_EQ(nghttp2_session_client_new(&session, callbacks, nullptr), 0);
  CHECK_EQ(nghttp2_submit_settings(session, NGHTTP2_FLAG_NONE, nullptr, 0), 0);
  return session;
}

void Submit(nghttp2_session* session, Call& call, const char* method,
            const google::protobuf::Message& request, seconds timeout) {
  const auto now = AgentFleet::Clock::now();
  const size_t size = request.ByteSizeLong();
  CHECK_LT(size, 128U);
  call = {.request = std::string(4, '\0') + static_cast<char>(size) + request.SerializeAsString(),
          .sent_at = now,
          .deadline = now + timeout,
          .is_open = true};
  const std::string path = absl::StrCat("/blixard.v1.Nodes/", method);
  const std::string limit = absl::StrCat(timeout.count(), "S");
  const std::array headers = {Http2Header(":method", "POST"),
                              Http2Header(":scheme", "https"),
                              Http2Header(":path", path),
                              Http2Header(":authority", "127.0.0.1"),
                              Http2Header("content-type", "application/grpc"),
                              Http2Header("te", "trailers"),
                              Http2Header("grpc-timeout", limit)};
  nghttp2_data_provider body = {};
  body.source.ptr = &call.request;
  body.read_callback = [](nghttp2_session*, int32_t, uint8_t* into, size_t room, uint32_t* flags,
                          nghttp2_data_source* source, void*) {
    *flags |= NGHTTP2_DATA_FLAG_EOF;
    return static_cast<ssize_t>(
        static_cast<std::string*>(source->ptr)->copy(reinterpret_cast<char*>(into), room));
  };
  // After a GOAWAY this fails, and the call times out.
  nghttp2_submit_request(session, nullptr, headers.data(), headers.size(), &body, &call);
}

}  // namespace

class AgentFleet::Agent {
 public:
  Agent(AgentFleet& fleet, size_t number) : fleet_(fleet), node_(absl::StrCat("node-", number)) {
    for (size_t i = 0; i < fleet.replicas_.size(); ++i) {
      order_.push_back(i);
      std::swap(order_.back(), order_[fleet.random_.Below(order_.size())]);
    }
    PrepareHello();
  }

  Clock::time_point heard_at() const { return heard_at_.load(); }

  void OnTime(Clock::time_point now) {
    if (!socket_.is_open()) return now >= due_ ? Connect(now) : void();
    const auto is_late = [&](const Call& call) { return call.is_open && now >= call.deadline; };
    if (http_ == nullptr ? now >= due_ : is_late(call_) || is_late(poll_)) return Move();
    if (http_ != nullptr && !call_.is_open && now >= next_heartbeat_) Serve();
  }

  void OnEvents(uint32_t events) {
    if (http_ != nullptr) return Serve();
    if ((events & (EPOLLERR | EPOLLRDHUP)) != 0) return Move();
    if (!std::exchange(has_sent_hello_, true) &&
        send(socket_.fd(), hello_.data(), hello_.size(), MSG_NOSIGNAL) < 0)
      return Move();
    if ((events & EPOLLIN) != 0) fleet_.answered_.push_back(this);
  }

  void Serve() {
    if (!has_sent_hello_) return;
    ERR_clear_error();
    if (!Handshake()) return Move();
    if (http_ != nullptr && !(Receive() && Advance() && Send())) Move();
  }

 private:
  enum class Step : uint8_t { kRegister, kJoin, kReport, kHeartbeat };

  void PrepareHello() {
    tls_.reset(SSL_new(fleet_.tls_.get()));
    BIO* const output = BIO_new(BIO_s_mem());
    SSL_set_bio(tls_.get(), BIO_new(BIO_s_mem()), output);
    CHECK(WouldBlock(SSL_connect(tls_.get())));
    hello_.resize(BIO_ctrl_pending(output));
    CHECK_GT(BIO_read(output, hello_.data(), static_cast<int>(hello_.size())), 0);
  }

  void Connect(Clock::time_point now) {
    if (tls_ == nullptr) PrepareHello();
    absl::StatusOr<TcpSocket> socket = TcpSocket::Connect(fleet_.replicas_[order_.front()]);
    if (!socket.ok()) return Move();
    socket_ = *std::move(socket);
    due_ = now + kAttemptTimeout;
    epoll_event event = {.events = EPOLLIN | EPOLLOUT | EPOLLRDHUP | EPOLLET,
                         .data = {.ptr = this}};
    PCHECK(epoll_ctl(fleet_.epoll_, EPOLL_CTL_ADD, socket_.fd(), &event) == 0);
  }

  void Move() {
    http_.reset();
    // A hello whose answer was never read can be sent again.
    if (hello_.empty()) tls_.reset();
    has_sent_hello_ = false;
    socket_.Close();
    call_ = poll_ = {};
    std::ranges::rotate(order_, order_.begin() + 1);
    due_ = Clock::now() + milliseconds(200 + fleet_.random_.Below(1800));
  }

  // These return false if the connection or a call has failed.
  bool Handshake() {
    if (http_ != nullptr) return true;
    if (!std::exchange(hello_, {}).empty()) SSL_set_fd(tls_.get(), socket_.fd());
    const int result = SSL_connect(tls_.get());
    if (result <= 0) return WouldBlock(result);
    http_.reset(NewSession());
    ++fleet_.connections_;
    return true;
  }

  bool WouldBlock(int result) const {
    const int error = SSL_get_error(tls_.get(), result);
    return error == SSL_ERROR_WANT_READ || error == SSL_ERROR_WANT_WRITE;
  }

  bool Receive() {
    std::array<uint8_t, 16 << 10> buffer;
    while (true) {
      const int size = SSL_read(tls_.get(), buffer.data(), static_cast<int>(buffer.size()));
      if (size <= 0) return WouldBlock(size);
      if (nghttp2_session_mem_recv(http_.get(), buffer.data(), size) < 0) return false;
    }
  }

  // An agent sends too little to fill its socket.
  bool Send() {
    std::string output;
    const uint8_t* data = nullptr;
    for (ssize_t size = 0; (size = nghttp2_session_mem_send(http_.get(), &data)) > 0;)
      output.append(reinterpret_cast<const char*>(data), size);
    return output.empty() ||
           SSL_write(tls_.get(), output.data(), static_cast<int>(output.size())) > 0;
  }

  bool Advance() {
    if (call_.has_ended && !EndStep()) return false;
    if (v1::ListAssignmentsResponse listed; poll_.has_ended) {
      if (!poll_.Parse(listed)) return false;
      version_ = listed.version();
    }
    if (!call_.is_open) BeginStep();
    if (poll_.is_open || step_ != Step::kHeartbeat) return true;
    auto request = Own<v1::ListAssignmentsRequest>();
    request.set_known_version(version_);
    request.set_wait_seconds(version_ == 0 ? 0 : kPollSeconds);
    Submit(http_.get(), poll_, "ListAssignments", request,
           kAttemptTimeout + seconds(request.wait_seconds()));
    return true;
  }

  template <class Request>
  Request Own() const {
    Request request;
    request.set_node(node_);
    if constexpr (requires { request.incarnation(); }) request.set_incarnation(incarnation_);
    return request;
  }

  void BeginStep() {
    const auto send = [&](const char* method, const google::protobuf::Message& request) {
      Submit(http_.get(), call_, method, request, kAttemptTimeout);
    };
    if (step_ == Step::kRegister) {
      auto request = Own<v1::RegisterHostRequest>();
      request.mutable_capacity()->set_vcpu_milli(48'000);
      request.mutable_capacity()->set_memory_mib(768 << 10);
      send("RegisterHost", request);
    } else if (step_ == Step::kJoin) {
      send("JoinNode", Own<v1::JoinNodeRequest>());
    } else if (step_ == Step::kReport) {
      auto request = Own<v1::ReportGuestsRequest>();
      request.set_sequence(1);
      request.set_complete(true);
      send("ReportGuests", request);
    } else if (Clock::now() >= next_heartbeat_) {
      send("Heartbeat", Own<v1::HeartbeatRequest>());
    }
  }

  bool EndStep() {
    v1::JoinNodeResponse joined;
    v1::HeartbeatResponse renewed;
    v1::ReportGuestsResponse ignored;
    if (step_ == Step::kHeartbeat) {
      if (!call_.Parse(renewed)) return false;
      heard_at_ = call_.sent_at;
      next_heartbeat_ = call_.sent_at + milliseconds(250) * renewed.lease_seconds();
      return true;
    }
    if (!(step_ == Step::kJoin ? call_.Parse(joined) : call_.Parse(ignored))) return false;
    if (step_ == Step::kJoin) incarnation_ = joined.incarnation();
    step_ = static_cast<Step>(static_cast<int>(step_) + 1);
    return true;
  }

  AgentFleet& fleet_;
  const std::string node_;
  std::vector<size_t> order_;  // of the replicas; the first is the current one
  Step step_ = Step::kRegister;
  uint64_t incarnation_ = 0;
  uint64_t version_ = 0;
  Clock::time_point due_;  // to connect, or to have connected
  Clock::time_point next_heartbeat_;
  std::atomic<Clock::time_point> heard_at_;
  Call call_;  // of the current step
  Call poll_;
  TcpSocket socket_;
  std::string hello_;  // the ClientHello of tls_, until it has read from a socket
  bool has_sent_hello_ = false;
  std::unique_ptr<SSL, decltype(&SSL_free)> tls_{nullptr, SSL_free};
  std::unique_ptr<nghttp2_session, decltype(&nghttp2_session_del)> http_{nullptr,
                                                                         nghttp2_session_del};
};

AgentFleet::AgentFleet(const std::vector<std::string>& replicas, const TlsFiles& tls, size_t agents)
    : tls_(SSL_CTX_new(TLS_client_method()), SSL_CTX_free), epoll_(epoll_create1(EPOLL_CLOEXEC)) {
  CHECK(SSL_CTX_use_certificate_chain_file(tls_.get(), tls.certificate.c_str()) == 1 &&
        SSL_CTX_use_PrivateKey_file(tls_.get(), tls.key.c_str(), SSL_FILETYPE_PEM) == 1);
  CHECK_EQ(SSL_CTX_set1_groups_list(tls_.get(), "P-256"), 1);  // as gRPC does in the agent
  constexpr std::array<uint8_t, 3> kProtocols = {2, 'h', '2'};
  SSL_CTX_set_alpn_protos(tls_.get(), kProtocols.data(), kProtocols.size());
  for (const std::string& address : replicas)
    replicas_.push_back(FindAddresses(address, AI_NUMERICHOST).value().front());
  for (size_t i = 0; i < agents; ++i) agents_.push_back(std::make_unique<Agent>(*this, i));
  thread_ = std::jthread([this](const std::stop_token& stop) { Run(stop); });
}

AgentFleet::~AgentFleet() {
  thread_ = {};
  close(epoll_);
}

size_t AgentFleet::CountHeardSince(Clock::time_point time) const {
  return std::ranges::count_if(agents_,
                               [&](const auto& agent) { return agent->heard_at() > time; });
}

void AgentFleet::Run(const std::stop_token& stop) {
  constexpr int kScanMilliseconds = 20;
  std::array<epoll_event, 256> events;
  Clock::time_point next_scan;
  while (!stop.stop_requested()) {
    const int ready =
        epoll_wait(epoll_, events.data(), events.size(), answered_.empty() ? kScanMilliseconds : 0);
    for (int i = 0; i < ready; ++i)
      static_cast<Agent*>(events[i].data.ptr)->OnEvents(events[i].events);
    // Real agents do not wait for each other's handshakes. So only one runs between the calls, and
    // it is the newest, which is furthest from its deadline.
    if (!answered_.empty()) {
      Agent* const newest = answered_.back();
      answered_.pop_back();
      newest->Serve();
    }
    const Clock::time_point now = Clock::now();
    if (now < next_scan) continue;
    for (const auto& agent : agents_) agent->OnTime(now);
    next_scan = Clock::now() + milliseconds(kScanMilliseconds);
  }
}

}  // namespace blixard::rpc
