#include "rpc/transport/grpc_wire.h"

#include <glog/logging.h>
#include <google/protobuf/io/coded_stream.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <cstring>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "rpc/net/host_port.h"
#include "rpc/net/http2_header.h"
#include "rpc/proto/peer.pb.h"
#include "rpc/transport/introduction.h"

namespace blixard::rpc {
namespace {

constexpr absl::string_view kInvalidArgument = "3";  // as gRPC writes it

// `messages` as a PeerFrame, in the form in which gRPC sends it.
void AppendPeerFrame(absl::string_view messages, std::string& bytes) {
  using google::protobuf::io::CodedOutputStream;
  constexpr uint8_t kFieldOfMessages = 1 << 3 | 2;  // its number, and that it has a length
  std::array<uint8_t, 6> field = {kFieldOfMessages};
  const auto length = static_cast<uint32_t>(messages.size());
  const uint8_t* const end = CodedOutputStream::WriteVarint32ToArray(length, &field[1]);
  const auto field_bytes = static_cast<size_t>(end - field.data());
  AppendPrefix(field_bytes + messages.size(), bytes);
  bytes.append(reinterpret_cast<const char*>(field.data()), field_bytes);
  bytes.append(messages.data(), messages.size());
}

}  // namespace

struct GrpcWire::Callbacks {
  static GrpcWire& Of(void* wire) { return *static_cast<GrpcWire*>(wire); }

  static int OnHeader(nghttp2_session*, const nghttp2_frame*, const uint8_t* name, size_t name_size,
                      const uint8_t* value, size_t value_size, uint8_t, void* self) {
    const absl::string_view key(reinterpret_cast<const char*>(name), name_size);
    const absl::string_view text(reinterpret_cast<const char*>(value), value_size);
    if (key == "grpc-status") Of(self).is_refused_ = text == kInvalidArgument;
    if (key == "grpc-message") Of(self).reason_ = std::string(text);
    return 0;
  }

  static int OnData(nghttp2_session*, uint8_t, int32_t, const uint8_t* data, size_t size,
                    void* self) {
    Of(self).TakeHello({reinterpret_cast<const char*>(data), size});
    return 0;
  }

  static int OnClose(nghttp2_session*, int32_t, uint32_t, void* self) {
    Of(self).EndStream();
    return 0;
  }

  static ssize_t Read(nghttp2_session*, int32_t, uint8_t* to, size_t size, uint32_t*,
                      nghttp2_data_source*, void* self) {
    GrpcWire& wire = Of(self);
    const size_t taken = std::min(size, wire.held_back());
    if (taken == 0) return NGHTTP2_ERR_DEFERRED;  // until Send resumes it
    std::memcpy(to, wire.frames_.data() + wire.sent_, taken);
    wire.sent_ += taken;
    return static_cast<ssize_t>(taken);
  }

  static nghttp2_session_callbacks* All() {
    static nghttp2_session_callbacks* const all = [] {
      nghttp2_session_callbacks* made = nullptr;
      CHECK_EQ(nghttp2_session_callbacks_new(&made), 0);
      nghttp2_session_callbacks_set_on_header_callback(made, OnHeader);
      nghttp2_session_callbacks_set_on_data_chunk_recv_callback(made, OnData);
      nghttp2_session_callbacks_set_on_stream_close_callback(made, OnClose);
      return made;
    }();
    return all;
  }
};

GrpcWire::GrpcWire(const GrpcWireOptions& options)
    : options_(options), speaks_tls_(options.tls.mode != TlsMode::kOff) {}

GrpcWire::~GrpcWire() { nghttp2_session_del(session_); }

void GrpcWire::Begin(std::string& output) {
  nghttp2_session_del(std::exchange(session_, nullptr));
  tls_.reset();
  frames_.clear();
  sent_ = 0;
  hello_.Clear();
  is_refused_ = false;
  reason_.clear();
  failure_ = absl::OkStatus();
  ChooseSecurity();
  if (failure_.ok()) OpenStream();
  FillOutput(output);
}

// While a cluster moves to TLS, its replicas differ in what they speak: what has not worked gives
// way to the other.
void GrpcWire::ChooseSecurity() {
  if (options_.tls.mode == TlsMode::kBoth && !was_greeted_) speaks_tls_ = !speaks_tls_;
  was_greeted_ = false;
  if (!speaks_tls_) return;
  if (context_ == nullptr) {
    auto opened = TlsContext::Open(options_.tls.ToPeers(), TlsContext::Use::kPeer);
    if (!opened.ok()) {
      failure_ = opened.status();
      LOG_EVERY_T(ERROR, 10) << "nothing is sent to replica " << options_.peer << ": " << failure_;
      return;
    }
    context_ = *std::move(opened);
  }
  tls_ = std::make_unique<TlsSession>(context_->Get(), ParseHostPort(options_.address)->host);
}

void GrpcWire::OpenStream() {
  CHECK_EQ(nghttp2_session_client_new(&session_, Callbacks::All(), this), 0);
  nghttp2_submit_settings(session_, NGHTTP2_FLAG_NONE, nullptr, 0);
  const std::string cluster = absl::StrCat(static_cast<uint64_t>(options_.cluster));
  const std::string self = absl::StrCat(static_cast<uint64_t>(options_.self));
  std::vector<nghttp2_nv> headers = {Http2Header(":method", "POST"),
                                     Http2Header(":scheme", speaks_tls_ ? "https" : "http"),
                                     Http2Header(":path", "/blixard.v1.PeerTransport/Exchange"),
                                     Http2Header(":authority", options_.address),
                                     Http2Header("te", "trailers"),
                                     Http2Header("content-type", "application/grpc")};
  // So that the peer can answer even before the log tells it who this is.
  if (ParseHostPort(options_.own_address).ok()) {
    headers.push_back(Http2Header(kClusterKey, cluster));
    headers.push_back(Http2Header(kReplicaKey, self));
    headers.push_back(Http2Header(kAddressKey, options_.own_address));
  }
  const nghttp2_data_provider frames = {.source = {.ptr = nullptr},
                                        .read_callback = Callbacks::Read};
  stream_ =
      nghttp2_submit_request(session_, nullptr, headers.data(), headers.size(), &frames, nullptr);
}

void GrpcWire::Send(absl::string_view messages, std::string& output) {
  if (session_ == nullptr) return;
  AppendPeerFrame(messages, frames_);
  nghttp2_session_resume_data(session_, stream_);  // in vain if it still sends
  FillOutput(output);
}

absl::Status GrpcWire::Receive(absl::string_view received, std::string& output) {
  std::string text;
  if (tls_ != nullptr) {
    if (!tls_->Decrypt(received, text)) {
      failure_.Update(absl::UnavailableError("TLS: the connection ended"));
    }
    received = text;
  }
  const auto* const bytes = reinterpret_cast<const uint8_t*>(received.data());
  if (session_ != nullptr && nghttp2_session_mem_recv(session_, bytes, received.size()) < 0) {
    failure_.Update(absl::UnavailableError("the peer does not speak HTTP/2"));
  }
  FillOutput(output);
  return failure_;
}

void GrpcWire::TakeHello(absl::string_view bytes) {
  v1::PeerHello hello;
  if (!hello_.Add(bytes).ok()) return;
  if (!hello_.has_message() || !hello_.Take(hello).ok()) return;
  was_greeted_ = hello.cluster_id() == static_cast<uint64_t>(options_.cluster) &&
                 hello.replica_id() == static_cast<uint64_t>(options_.peer);
  if (was_greeted_) return;
  LOG(ERROR) << "peer at " << options_.address << ": want replica " << options_.peer
             << " of cluster " << options_.cluster << ", got replica " << hello.replica_id()
             << " of cluster " << hello.cluster_id() << "; check the peer addresses";
  failure_ = absl::InvalidArgumentError("another replica is there");
}

// A peer that cannot or must not take what is sent says why, each time anew.
void GrpcWire::EndStream() {
  failure_.Update(absl::UnavailableError("the peer ended the call"));
  if (!is_refused_ || reason_ == told_reason_) return;
  told_reason_ = reason_;
  LOG(WARNING) << "replica " << options_.peer << " at " << options_.address
               << " refuses what this one sends: " << reason_;
}

void GrpcWire::FillOutput(std::string& output) {
  if (tls_ != nullptr) tls_->TakeOutput(output);
  if (session_ == nullptr || (tls_ != nullptr && !tls_->is_established())) return;
  std::string& text = tls_ == nullptr ? output : plain_;
  const uint8_t* frame = nullptr;
  while (true) {
    const ssize_t size = nghttp2_session_mem_send(session_, &frame);
    if (size <= 0) break;
    text.append(reinterpret_cast<const char*>(frame), static_cast<size_t>(size));
  }
  if (tls_ != nullptr) {
    tls_->Encrypt(plain_);
    plain_.clear();
    tls_->TakeOutput(output);
  }
  if (held_back() > sent_) return;
  frames_.erase(0, sent_);
  sent_ = 0;
}

}  // namespace blixard::rpc
