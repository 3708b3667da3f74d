// What a leader sends to a forwarding follower: HTTP/2, gRPC's frames and batched results.
// The first byte is the size of the DATA frames that carry the rest; 0: the rest is raw HTTP/2.
#include <glog/logging.h>
#include <nghttp2/nghttp2.h>
#include <sys/socket.h>

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "rpc/net/name_lookup.h"
#include "rpc/net/socket_poller.h"
#include "rpc/net/tcp_socket.h"
#include "rpc/proto/cluster.pb.h"
#include "rpc/proto/forwarding.pb.h"
#include "rpc/server/message_reader.h"
#include "rpc/service/forward_stream.h"
#include "rpc/service/hop_status.h"
#include "rpc/status/error_status.h"
#include "tests/fuzz/fuzz_target.h"

namespace blixard::fuzz {
namespace {

constexpr uint64_t kLeaderId = 2;
constexpr int32_t kCancelledId = 3;

struct ClientCall final : rpc::ServerCall {
  rpc::CallContext& context() override { return metadata; }
  void Finish(grpc::Status result) override {
    ++finishes;
    status = std::move(result);
  }

  rpc::CallOrigin origin;
  rpc::RequestHead head;
  rpc::CallContext metadata{origin, head};
  v1::NotLeader response;  // any message will do
  grpc::Status status;
  int finishes = 0;
};
using ClientCalls = std::array<ClientCall, kCancelledId + 1>;  // by ID

// `payload` has at most 255 bytes.
std::string Http2Frame(nghttp2_frame_type type, absl::string_view payload, char flags = 0) {
  const char stream = type == NGHTTP2_SETTINGS || type == NGHTTP2_GOAWAY ? 0 : 1;
  const std::string header = {
      0, 0, static_cast<char>(payload.size()), static_cast<char>(type), flags, 0, 0, 0, stream};
  return header + std::string(payload);
}

v1::NotLeader LeaderAt(const std::string& address) {
  v1::NotLeader leader;
  leader.set_leader_id(kLeaderId);
  leader.set_leader_address(address);
  return leader;
}

// An open stream over loopback, with both of its ends on this thread.
class OpenStream {
 public:
  explicit OpenStream(const rpc::TcpSocket& listener)
      : stream_({}, LeaderAt(listener.LocalAddress()), {}, *poller_, lookup_) {
    CHECK(stream_.Connect(now_));
    for (; !leader_.is_open(); leader_ = listener.Accept()) CHECK(Poll());
    v1::BatchedResult hello;
    hello.set_replica_id(kLeaderId);
    std::string framed;
    rpc::AppendFramed(hello, framed);
    constexpr char kStatus200[] = "\x88";  // RFC 7541, appendix A
    Send(Http2Frame(NGHTTP2_SETTINGS, "") +
         Http2Frame(NGHTTP2_HEADERS, kStatus200, NGHTTP2_FLAG_END_HEADERS) +
         Http2Frame(NGHTTP2_DATA, framed));
    while (stream_.is_connecting()) CHECK(Poll());
  }

  // Forwards `calls` and cancels one. The leader then sends `frames` and disconnects.
  void Run(ClientCalls& calls, absl::string_view frames) {
    for (ClientCall& call : calls) CHECK(stream_.TryAdd(call, v1::NotLeader(), call.response));
    CHECK(stream_.Flush());
    calls[kCancelledId].metadata.Cancel();
    now_ += rpc::kHopSweepInterval;
    CHECK(Poll());
    Send(frames);
    leader_.Close();  // a reset, since it has read nothing, so no port stays in TIME_WAIT
    while (is_open_) Poll();
  }

 private:
  bool Poll() {
    poller_->Wait(std::chrono::milliseconds(0));
    is_open_ = stream_.Poll(now_, raft::ReplicaId{kLeaderId});
    return is_open_;
  }

  void Send(absl::string_view bytes) {
    while (!bytes.empty() && Poll()) {
      const ssize_t sent = send(leader_.fd(), bytes.data(), bytes.size(), MSG_NOSIGNAL);
      if (sent > 0) bytes.remove_prefix(static_cast<size_t>(sent));
    }
  }

  const std::unique_ptr<rpc::SocketPoller> poller_ =
      rpc::SocketPoller::Create(rpc::kNeverSpin).value();
  rpc::NameLookup lookup_{rpc::FindByResolver};
  rpc::ForwardStream stream_;
  rpc::TcpSocket leader_;
  rpc::ForwardStream::Clock::time_point now_ = rpc::ForwardStream::Clock::now();
  bool is_open_ = true;
};

std::optional<v1::BatchedResult> FindResult(absl::string_view results, int32_t id) {
  rpc::MessageReader reader;
  if (!reader.Add(results).ok()) return std::nullopt;
  while (reader.has_message()) {
    v1::BatchedResult result;
    // Take also fails after a valid message, if the next one is too large.
    const size_t before = reader.buffered_bytes();
    if (!reader.Take(result).ok() && reader.buffered_bytes() == before) break;
    if (result.id() == id) return result;
  }
  return std::nullopt;
}

// Every outcome but UNAVAILABLE is the one that the leader sent for this call.
void CheckOutcome(const ClientCall& call, const std::optional<v1::BatchedResult>& sent) {
  if (call.status.error_code() == grpc::StatusCode::UNAVAILABLE) return;
  CHECK(sent.has_value());
  const v1::BatchedResult result = sent.value_or(v1::BatchedResult());
  CHECK_EQ(call.status.ok(), result.code() == 0);
  if (!call.status.ok()) return;
  v1::NotLeader response;
  CHECK(response.ParseFromString(result.response()));
  CHECK_EQ(call.response.SerializeAsString(), response.SerializeAsString());
}

std::string FramedResult(int32_t id, const grpc::Status& status = grpc::Status::OK) {
  v1::BatchedResult result;
  result.set_id(id);
  if (status.ok()) result.set_response(LeaderAt(std::to_string(id)).SerializeAsString());
  result.set_code(status.error_code());
  result.set_error_message(status.error_message());
  result.set_error_details(status.error_details());
  std::string framed;
  rpc::AppendFramed(result, framed);
  return framed;
}

std::string Successes() {
  return FramedResult(2) + FramedResult(kCancelledId) + FramedResult(0) + FramedResult(1);
}

}  // namespace

void FuzzOne(absl::string_view bytes) {
  static const rpc::TcpSocket listener = rpc::TcpSocket::Listen("127.0.0.1:0").value();
  FLAGS_minloglevel = google::GLOG_ERROR;
  if (bytes.empty()) return;
  const size_t frame_bytes = static_cast<uint8_t>(bytes.front());
  bytes.remove_prefix(1);
  std::string frames(frame_bytes == 0 ? bytes : "");
  for (size_t at = 0; frame_bytes > 0 && at < bytes.size(); at += frame_bytes)
    frames += Http2Frame(NGHTTP2_DATA, bytes.substr(at, frame_bytes));
  ClientCalls calls;
  OpenStream(listener).Run(calls, frames);
  for (const ClientCall& call : calls) {
    CHECK_EQ(call.finishes, 1);
    CHECK_LE(call.status.error_code(), grpc::StatusCode::UNAUTHENTICATED);
  }
  CHECK_EQ(calls[kCancelledId].response.ByteSizeLong(), 0U) << "written after the call ended";
  for (int32_t id = 0; frame_bytes > 0 && id < kCancelledId; ++id) {
    CheckOutcome(calls[id], FindResult(bytes, id));
    if (bytes == Successes()) CHECK(calls[id].status.ok());
  }
}

std::vector<std::string> Seeds() {
  const grpc::Status denied(grpc::StatusCode::PERMISSION_DENIED, "denied");
  const std::string last_stream_and_no_error = {0, 0, 0, 1, 0, 0, 0, 0};
  return {'\3' + Successes(),
          '\177' + FramedResult(0, rpc::BusyStatus("later")) +
              FramedResult(1, rpc::NotLeaderStatus(LeaderAt("there"))) + FramedResult(2, denied),
          '\177' + FramedResult(1) + FramedResult(1) + FramedResult(-1),
          '\0' + Http2Frame(NGHTTP2_GOAWAY, last_stream_and_no_error) +
              Http2Frame(NGHTTP2_DATA, Successes(), NGHTTP2_FLAG_END_STREAM)};
}

}  // namespace blixard::fuzz
