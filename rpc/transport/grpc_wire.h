// Messages over gRPC: the call PeerTransport.Exchange (rpc/proto/peer.proto), for as long as the
// connection stands. HTTP/2 by nghttp2, so that a message crosses no thread on its way out.
#ifndef BLIXARD_RPC_TRANSPORT_GRPC_WIRE_H_
#define BLIXARD_RPC_TRANSPORT_GRPC_WIRE_H_

#include <nghttp2/nghttp2.h>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "raft/core/types.h"
#include "rpc/net/tls.h"
#include "rpc/net/tls_context.h"
#include "rpc/net/tls_session.h"
#include "rpc/server/message_reader.h"
#include "rpc/transport/keepalive.h"
#include "rpc/transport/peer_wire.h"

namespace blixard::rpc {

// Metadata by which a replica that opens a stream says who it is and where it is reached.
inline constexpr char kClusterKey[] = "blixard-cluster";
inline constexpr char kReplicaKey[] = "blixard-replica";
inline constexpr char kAddressKey[] = "blixard-address";  // host:port

// The responses of a stream that has more than the hello. Called inside Receive and Tick.
class ResponseListener {
 public:
  virtual ~ResponseListener() = default;
  virtual void OnHello() = 0;
  virtual void OnResponseBytes(absl::string_view bytes) = 0;
  // The stream goes on, but should be replaced: the peer sent GOAWAY, or our certificates changed.
  virtual void OnOutdated() = 0;
};

struct GrpcWireOptions {
  raft::ClusterId cluster{0};
  raft::ReplicaId self = raft::kNoReplica;
  std::string own_address = {};  // host:port at which peers reach `self`; told to them
  raft::ReplicaId peer = raft::kNoReplica;
  std::string address = {};  // host:port of the peer, whose certificate has to name the host
  ServerTls tls = {};        // of this replica, which does as it is done to
  std::string path = "/blixard.v1.PeerTransport/Exchange";
  // For another method, whose first response reads as a PeerHello. Send then takes gRPC messages
  // with their prefixes, and only after the hello. Outlives the wire.
  ResponseListener* responses = nullptr;
};

class GrpcWire : public PeerWire {
 public:
  explicit GrpcWire(const GrpcWireOptions& options);
  ~GrpcWire() override;

  void SetAddress(const std::string& address) override { options_.address = address; }
  void Begin(std::string& output) override;
  void Send(absl::string_view messages, std::string& output) override;
  absl::Status Receive(absl::string_view received, std::string& output) override;
  absl::Status Tick(std::chrono::steady_clock::time_point now, std::string& output) override;
  bool is_established() const override { return was_greeted_; }
  bool has_handshake() const override { return true; }
  bool IsOverdue(std::chrono::steady_clock::time_point now) const override {
    return keepalive_.IsOverdue(now);
  }
  size_t held_back() const override { return frames_.size() - sent_; }

 private:
  struct Callbacks;  // of nghttp2

  void ChooseSecurity();
  void OpenStream();
  void TakeData(absl::string_view bytes);
  void TakeHello(absl::string_view bytes);
  void EndStream(uint32_t error_code);
  void OnGoaway(const nghttp2_goaway& goaway);
  void Fail(absl::string_view reason);
  void FillOutput(std::string& output);

  GrpcWireOptions options_;
  std::unique_ptr<TlsContext> context_;  // null until it is needed
  bool speaks_tls_;
  bool was_greeted_ = true;  // by the last peer that was reached

  // Of the connection.
  std::unique_ptr<TlsSession> tls_;    // null: plain
  ShownCertificate peer_certificate_;  // set with the hello
  nghttp2_session* session_ = nullptr;
  int32_t stream_ = 0;
  std::string frames_;  // for the stream
  size_t sent_ = 0;     // of frames_
  MessageReader hello_;
  size_t response_bytes_ = 0;  // given to hello_
  std::string plain_;          // keeps its memory between two uses
  std::string decrypted_;      // likewise
  Keepalive keepalive_;
  std::string reason_;    // from the response headers, the trailers or GOAWAY
  absl::Status failure_;  // why the connection has to end
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_TRANSPORT_GRPC_WIRE_H_
