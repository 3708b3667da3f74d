#include "tests/rpc/conformance/raw_client.h"

#include <arpa/inet.h>
#include <glog/logging.h>
#include <netdb.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

#include <cerrno>
#include <cstring>
#include <vector>

#include "absl/strings/str_cat.h"
#include "rpc/net/http2_header.h"
#include "rpc/net/socket_address.h"

namespace blixard::rpc {
namespace {

constexpr size_t kMaxFrameBytes = 16'384;

std::string BigEndian(size_t value) {
  const uint32_t swapped = htonl(static_cast<uint32_t>(value));
  return {reinterpret_cast<const char*>(&swapped), sizeof(swapped)};
}

uint32_t ParseBigEndian(const char* bytes) {
  uint32_t swapped = 0;
  std::memcpy(&swapped, bytes, sizeof(swapped));
  return ntohl(swapped);
}

}  // namespace

std::string Framed(absl::string_view message, char compressed_flag) {
  return absl::StrCat(std::string(1, compressed_flag), BigEndian(message.size()), message);
}

RawClient::RawClient(const std::string& address)
    : socket_(socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)) {
  CHECK(socket_.fd() >= 0) << std::strerror(errno);
  const SocketAddress target = FindAddresses(address, AI_NUMERICHOST)->front();
  PCHECK(connect(socket_.fd(), target.get(), target.length) == 0);
  const timeval timeout = {.tv_sec = 30, .tv_usec = 0};
  PCHECK(setsockopt(socket_.fd(), SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof(timeout)) == 0);
  const int on = 1;
  PCHECK(setsockopt(socket_.fd(), IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on)) == 0);
  CHECK_EQ(nghttp2_hd_deflate_new(&deflater_, 4096), 0);
  CHECK_EQ(nghttp2_hd_inflate_new(&inflater_), 0);
}

RawClient::~RawClient() {
  nghttp2_hd_deflate_del(deflater_);
  nghttp2_hd_inflate_del(inflater_);
}

// A failed write shows as a closed connection at the next read.
void RawClient::Write(absl::string_view bytes) {
  (void)send(socket_.fd(), bytes.data(), bytes.size(), MSG_NOSIGNAL);
}

void RawClient::SendPreface() {
  Write(NGHTTP2_CLIENT_MAGIC);
  Send({.type = NGHTTP2_SETTINGS});
  CHECK(AwaitFrame(NGHTTP2_SETTINGS).has_value());
}

void RawClient::Send(const Frame& frame) {
  Write(BigEndian(frame.payload.size() << 8 | frame.type) + static_cast<char>(frame.flags) +
        BigEndian(frame.stream) + frame.payload);
}

int32_t RawClient::Start(absl::string_view method, Headers headers) {
  headers.insert({{":authority", "localhost"},
                  {":method", "POST"},
                  {":path", absl::StrCat("/blixard.interop.Interop/", method)},
                  {":scheme", "http"},
                  {"content-type", "application/grpc"},
                  {"te", "trailers"}});
  std::vector<nghttp2_nv> fields;
  for (const auto& [name, value] : headers) fields.push_back(Http2Header(name, value));
  std::string block(kMaxFrameBytes, '\0');
  const ssize_t size = nghttp2_hd_deflate_hd(deflater_, reinterpret_cast<uint8_t*>(block.data()),
                                             block.size(), fields.data(), fields.size());
  CHECK_GE(size, 0);
  last_stream_ += 2;
  Send({NGHTTP2_HEADERS, NGHTTP2_FLAG_END_HEADERS, last_stream_, block.substr(0, size)});
  return last_stream_;
}

void RawClient::SendData(int32_t stream, absl::string_view bytes) {
  for (size_t at = 0; at < bytes.size(); at += kMaxFrameBytes) {
    Send({NGHTTP2_DATA, 0, stream, std::string(bytes.substr(at, kMaxFrameBytes))});
  }
}

void RawClient::HalfClose(int32_t stream) { Send({NGHTTP2_DATA, NGHTTP2_FLAG_END_STREAM, stream}); }

void RawClient::Cancel(int32_t stream) {
  Send({NGHTTP2_RST_STREAM, 0, stream, BigEndian(NGHTTP2_CANCEL)});
}

bool RawClient::Sync() {
  Send({.type = NGHTTP2_PING, .payload = "syncsync"});
  while (const std::optional<Frame> ping = AwaitFrame(NGHTTP2_PING)) {
    if (ping->flags == NGHTTP2_FLAG_ACK) return ping->payload == "syncsync";
  }
  return false;
}

bool RawClient::Read(std::string& bytes) {
  if (bytes.empty()) return true;
  const ssize_t size = recv(socket_.fd(), bytes.data(), bytes.size(), MSG_WAITALL);
  is_closed_ = size == 0 || (size < 0 && errno == ECONNRESET);
  return size == static_cast<ssize_t>(bytes.size());
}

std::optional<RawClient::Frame> RawClient::Next() {
  std::string head(9, '\0');
  if (!Read(head)) return std::nullopt;
  Frame frame = {static_cast<uint8_t>(head[3]), static_cast<uint8_t>(head[4]),
                 static_cast<int32_t>(ParseBigEndian(&head[5])),
                 std::string(ParseBigEndian(head.data()) >> 8, '\0')};
  if (!Read(frame.payload)) return std::nullopt;
  if (frame.type == NGHTTP2_SETTINGS && frame.flags == 0)
    Send({NGHTTP2_SETTINGS, NGHTTP2_FLAG_ACK});
  if (frame.stream != 0) Record(frame);
  return frame;
}

void RawClient::Record(const Frame& frame) {
  Response& response = responses_[frame.stream];
  if (frame.type == NGHTTP2_HEADERS) Inflate(frame, response.headers);
  if (frame.type == NGHTTP2_DATA) response.body += frame.payload;
  if (response.has_ended) return;
  if (frame.type == NGHTTP2_RST_STREAM) {
    response.has_ended = true;
    response.outcome = absl::StrCat("RST_STREAM ", ParseBigEndian(frame.payload.data()));
  } else if ((frame.flags & NGHTTP2_FLAG_END_STREAM) != 0) {
    response.has_ended = true;
    response.outcome = response.headers.contains("grpc-status")
                           ? response.headers["grpc-status"]
                           : "HTTP " + response.headers[":status"];
  }
}

void RawClient::Inflate(const Frame& frame, Headers& headers) {
  CHECK((frame.flags & NGHTTP2_FLAG_END_HEADERS) != 0);
  absl::string_view rest = frame.payload;
  for (int flags = 0; (flags & NGHTTP2_HD_INFLATE_FINAL) == 0;) {
    nghttp2_nv field = {};
    const ssize_t used = nghttp2_hd_inflate_hd2(
        inflater_, &field, &flags, reinterpret_cast<const uint8_t*>(rest.data()), rest.size(), 1);
    CHECK_GE(used, 0);
    rest.remove_prefix(used);
    if ((flags & NGHTTP2_HD_INFLATE_EMIT) == 0) continue;
    headers[std::string(field.name, field.name + field.namelen)].assign(
        field.value, field.value + field.valuelen);
  }
  nghttp2_hd_inflate_end_headers(inflater_);
}

RawClient::Response RawClient::Await(int32_t stream) {
  while (!responses_[stream].has_ended && Next().has_value()) {
  }
  return responses_[stream];
}

RawClient::Response RawClient::Call(absl::string_view method, absl::string_view body,
                                    const Headers& headers) {
  const int32_t stream = Start(method, headers);
  SendData(stream, body);
  HalfClose(stream);
  return Await(stream);
}

std::optional<RawClient::Frame> RawClient::AwaitFrame(uint8_t type) {
  std::optional<Frame> frame = Next();
  while (frame.has_value() && frame->type != type) frame = Next();
  return frame;
}

bool RawClient::AwaitClose() {
  while (Next().has_value()) {
  }
  return is_closed_;
}

}  // namespace blixard::rpc
