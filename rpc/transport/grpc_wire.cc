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
#include "absl/time/clock.h"
#include "rpc/net/host_port.h"
#include "rpc/net/http2_allocator.h"
#include "rpc/net/http2_header.h"
#include "rpc/proto/peer.pb.h"

namespace blixard::rpc {
namespace {

// A Raft peer sends only a hello of two integers and the status of the call, so HTTP/2's initial
// window (64 KiB) and frame size (16 KiB) are ample.
constexpr size_t kMaxHeaderBytes = 8 << 10;  // gRPC's default
constexpr size_t kMaxResponseBytes = 4 << 10;
// The flow-control window for the results of forwarded calls, which no memory budget covers.
constexpr int32_t kResultWindowBytes = 1 << 20;
// Only a new handshake shows that the peer has renewed its certificate. The expiry of the old one
// breaks the connection, so the calls on it get this long to finish.
constexpr absl::Duration kReplaceBeforeExpiry = absl::Minutes(1);
constexpr std::array<nghttp2_settings_entry, 2> kSettings = {
    {{NGHTTP2_SETTINGS_ENABLE_PUSH, 0}, {NGHTTP2_SETTINGS_MAX_HEADER_LIST_SIZE, kMaxHeaderBytes}}};

// The limits on stream resets and retained closed streams concern servers only. nghttp2's limit of
// eight CONTINUATION frames is above what kMaxHeaderBytes needs.
nghttp2_session* NewSession(const nghttp2_session_callbacks* callbacks, void* user_data) {
  nghttp2_option* limits = nullptr;
  CHECK_EQ(nghttp2_option_new(&limits), 0);
  nghttp2_option_set_max_reserved_remote_streams(limits, 0);  // gRPC has no server push
  nghttp2_option_set_peer_max_concurrent_streams(limits, 1);  // one call per connection
  nghttp2_option_set_max_send_header_block_length(limits, kMaxHeaderBytes);
  nghttp2_option_set_max_settings(limits, 32);       // per frame; gRPC sends fewer than ten
  nghttp2_option_set_max_outbound_ack(limits, 100);  // more PINGs in one read are a flood
  nghttp2_session* session = nullptr;
  CHECK_EQ(nghttp2_session_client_new3(&session, callbacks, user_data, limits, Http2Allocator()),
           0);
  nghttp2_option_del(limits);
  nghttp2_submit_settings(session, NGHTTP2_FLAG_NONE, kSettings.data(), kSettings.size());
  return session;
}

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
    std::string& reason = Of(self).reason_;
    if (key == ":status" && text != "200") reason = absl::StrCat("HTTP status ", text);
    if (key == "grpc-status" && reason.empty()) reason = absl::StrCat("gRPC status ", text);
    if (key == "grpc-message" && !text.empty()) reason = std::string(text);
    return 0;
  }

  static int OnFrame(nghttp2_session*, const nghttp2_frame* frame, void* self) {
    if (frame->hd.type == NGHTTP2_GOAWAY) Of(self).OnGoaway(frame->goaway);
    // Our half never ends, so trailers alone would not close the stream.
    const bool is_response = frame->hd.type == NGHTTP2_HEADERS || frame->hd.type == NGHTTP2_DATA;
    if (is_response && (frame->hd.flags & NGHTTP2_FLAG_END_STREAM) != 0) {
      Of(self).EndStream(NGHTTP2_NO_ERROR);
    }
    return 0;
  }

  static int OnData(nghttp2_session*, uint8_t, int32_t, const uint8_t* data, size_t size,
                    void* self) {
    Of(self).TakeData({reinterpret_cast<const char*>(data), size});
    return 0;
  }

  static int OnClose(nghttp2_session*, int32_t, uint32_t error_code, void* self) {
    Of(self).EndStream(error_code);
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
      nghttp2_session_callbacks_set_on_frame_recv_callback(made, OnFrame);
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
  peer_certificate_ = {};
  frames_.clear();
  sent_ = 0;
  hello_.Clear();
  response_bytes_ = 0;
  keepalive_ = {};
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
      return;
    }
    context_ = *std::move(opened);
  }
  tls_ = std::make_unique<TlsSession>(context_->Get(), ParseHostPort(options_.address)->host);
}

void GrpcWire::OpenStream() {
  session_ = NewSession(Callbacks::All(), this);
  const std::string cluster = absl::StrCat(static_cast<uint64_t>(options_.cluster));
  const std::string self = absl::StrCat(static_cast<uint64_t>(options_.self));
  std::vector<nghttp2_nv> headers = {
      Http2Header(":method", "POST"),      Http2Header(":scheme", speaks_tls_ ? "https" : "http"),
      Http2Header(":path", options_.path), Http2Header(":authority", options_.address),
      Http2Header("te", "trailers"),       Http2Header("content-type", "application/grpc")};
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
  if (options_.responses == nullptr) {
    AppendPeerFrame(messages, frames_);
  } else {
    frames_.append(messages.data(), messages.size());
  }
  nghttp2_session_resume_data(session_, stream_);  // in vain if it still sends
  FillOutput(output);
}

absl::Status GrpcWire::Receive(absl::string_view received, std::string& output) {
  if (session_ == nullptr) return failure_;
  keepalive_.OnReceived();
  decrypted_.clear();
  const bool tls_ended = tls_ != nullptr && !tls_->Decrypt(received, decrypted_);
  if (tls_ != nullptr) received = decrypted_;
  const auto* const bytes = reinterpret_cast<const uint8_t*>(received.data());
  if (const ssize_t read = nghttp2_session_mem_recv(session_, bytes, received.size()); read < 0) {
    Fail(absl::StrCat("HTTP/2: ", nghttp2_strerror(static_cast<int>(read))));
  }
  if (tls_ended) {
    Fail(tls_->error().empty() ? "the peer closed the connection" : "TLS: " + tls_->error());
  }
  FillOutput(output);
  // After most protocol errors nghttp2 sends GOAWAY and stops reading, but returns no error.
  if (nghttp2_session_want_read(session_) == 0) Fail("HTTP/2: protocol error");
  return failure_;
}

absl::Status GrpcWire::Tick(std::chrono::steady_clock::time_point now, std::string& output) {
  if (const absl::Status valid = peer_certificate_.Recheck(); !valid.ok()) Fail(valid.message());
  if (!failure_.ok()) return failure_;
  if (options_.responses != nullptr && tls_ != nullptr &&
      (SSL_get_SSL_CTX(tls_->get()) != context_->Get().get() ||
       absl::Now() + kReplaceBeforeExpiry >= peer_certificate_.expires_at)) {
    options_.responses->OnOutdated();
  }
  switch (keepalive_.Tick(now)) {
    case Keepalive::Action::kNone:
      break;
    case Keepalive::Action::kSendProbe:
      // An empty SETTINGS frame must be acknowledged like a PING (RFC 9113, section 6.5.3). A
      // default grpc::Server allows only one PING in five minutes on a call on which it sends
      // nothing, and disconnects clients that send more.
      nghttp2_submit_settings(session_, NGHTTP2_FLAG_NONE, nullptr, 0);
      FillOutput(output);
      break;
    case Keepalive::Action::kHandshakeTimedOut:
      Fail(tls_ != nullptr && !tls_->is_established() ? "TLS: handshake timed out"
                                                      : "timed out waiting for the peer's hello");
      break;
    case Keepalive::Action::kProbeTimedOut:
      Fail("keepalive timed out");
      break;
  }
  return failure_;
}

void GrpcWire::TakeData(absl::string_view bytes) {
  ResponseListener* const responses = options_.responses;
  if (was_greeted_) {
    if (responses != nullptr) responses->OnResponseBytes(bytes);
    return;
  }
  TakeHello(bytes);
  if (!was_greeted_ || responses == nullptr) return;
  for (const int32_t stream : {0, stream_}) {
    nghttp2_session_set_local_window_size(session_, NGHTTP2_FLAG_NONE, stream, kResultWindowBytes);
  }
  responses->OnHello();
}

void GrpcWire::TakeHello(absl::string_view bytes) {
  response_bytes_ += bytes.size();
  v1::PeerHello hello;
  const bool fits = response_bytes_ <= kMaxResponseBytes && hello_.Add(bytes).ok();
  if (fits && !hello_.has_message()) return;
  if (!fits || !hello_.Take(hello).ok()) return Fail(reason_.empty() ? "malformed hello" : reason_);
  const auto cluster = static_cast<uint64_t>(options_.cluster);
  const auto peer = static_cast<uint64_t>(options_.peer);
  was_greeted_ = hello.cluster_id() == cluster && hello.replica_id() == peer;
  if (was_greeted_ && tls_ != nullptr) peer_certificate_ = CertificateOf(tls_->get());
  if (was_greeted_) return keepalive_.OnHandshakeDone();
  Fail(absl::StrCat("reached replica ", hello.replica_id(), " of cluster ", hello.cluster_id(),
                    " instead of replica ", peer, " of cluster ", cluster,
                    "; check the peer addresses"));
}

void GrpcWire::EndStream(uint32_t error_code) {
  Fail(absl::StrCat("the peer ended the call: ",
                    reason_.empty() ? nghttp2_http2_strerror(error_code) : reason_));
}

// After a graceful GOAWAY the call continues: a draining leader still needs our acknowledgements.
// If the server has not accepted the call, nghttp2 closes the stream.
void GrpcWire::OnGoaway(const nghttp2_goaway& goaway) {
  const absl::string_view debug(reinterpret_cast<const char*>(goaway.opaque_data),
                                goaway.opaque_data_len);
  reason_ = absl::StrCat("GOAWAY ", nghttp2_http2_strerror(goaway.error_code),
                         debug.empty() ? "" : " ", debug);
  if (goaway.error_code != NGHTTP2_NO_ERROR) EndStream(goaway.error_code);
  if (options_.responses != nullptr) options_.responses->OnOutdated();
}

void GrpcWire::Fail(absl::string_view reason) { failure_.Update(absl::UnavailableError(reason)); }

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
