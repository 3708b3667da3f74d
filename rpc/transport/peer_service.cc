#include "rpc/transport/peer_service.h"

#include <glog/logging.h>

#include <cstdint>
#include <string>

#include "absl/status/status.h"
#include "absl/strings/numbers.h"
#include "rpc/server/handler.h"
#include "rpc/transport/grpc_wire.h"

namespace blixard::rpc {

class PeerService::Handler final : public StreamHandler {
 public:
  Handler(PeerService& service, ServerStream& stream, v1::PeerHello hello)
      : service_(service), stream_(stream), hello_(std::move(hello)) {
    stream_.StartWrite(hello_);
    stream_.StartRead(frame_);
  }

  void OnReadDone(bool ok) override {
    const grpc::Status status = ok ? service_.Take(frame_) : grpc::Status::OK;
    if (!ok || !status.ok()) return stream_.Finish(status);
    stream_.StartRead(frame_);
  }
  void OnDone() override { delete this; }

 private:
  PeerService& service_;
  ServerStream& stream_;
  const v1::PeerHello hello_;
  v1::PeerFrame frame_;
};

class PeerService::Reactor final : public grpc::ServerBidiReactor<v1::PeerFrame, v1::PeerHello> {
 public:
  Reactor(PeerService& service, v1::PeerHello hello) : service_(service), hello_(std::move(hello)) {
    StartWrite(&hello_);
    StartRead(&frame_);
  }

  void OnReadDone(bool ok) override {
    const grpc::Status status = ok ? service_.Take(frame_) : grpc::Status::OK;
    if (!ok || !status.ok()) return Finish(status);
    StartRead(&frame_);
  }
  void OnDone() override { delete this; }

 private:
  PeerService& service_;
  const v1::PeerHello hello_;
  v1::PeerFrame frame_;
};

ServiceMethods PeerService::Methods() {
  ServiceMethods methods(v1::PeerTransport::service_full_name());
  methods.Add("Exchange", *this, &PeerService::Serve, CallKind::kPeerStream);
  return methods;
}

StreamHandler* PeerService::Serve(ServerStream& stream) {
  const auto find_header = [&](const char* name) { return stream.context().head().Find(name); };
  return new Handler(*this, stream, Greet(find_header));
}

grpc::ServerBidiReactor<v1::PeerFrame, v1::PeerHello>* PeerService::Exchange(
    grpc::CallbackServerContext* context) {
  const auto find_header = [context](const char* name) -> absl::string_view {
    const auto found = context->client_metadata().find(name);
    if (found == context->client_metadata().end()) return {};
    return {found->second.data(), found->second.size()};
  };
  return new Reactor(*this, Greet(find_header));
}

v1::PeerHello PeerService::Greet(
    const std::function<absl::string_view(const char*)>& find_header) const {
  uint64_t cluster = 0, replica = 0;
  if (on_peer_ != nullptr && absl::SimpleAtoi(find_header(kClusterKey), &cluster) &&
      raft::ClusterId{cluster} == cluster_ &&
      absl::SimpleAtoi(find_header(kReplicaKey), &replica)) {
    on_peer_(raft::ReplicaId{replica}, find_header(kAddressKey));
  }
  v1::PeerHello hello;
  hello.set_cluster_id(static_cast<uint64_t>(cluster_));
  hello.set_replica_id(static_cast<uint64_t>(self_));
  return hello;
}

grpc::Status PeerService::Take(const v1::PeerFrame& frame) {
  const absl::Status taken = intake_.Take(frame.messages());
  if (taken.ok()) return grpc::Status::OK;
  // A peer that is wrong here, or of another version, tries again several times a second.
  LOG_EVERY_T(ERROR, 10) << "closing a peer stream: " << taken;
  return {grpc::StatusCode::INVALID_ARGUMENT, std::string(taken.message())};
}

}  // namespace blixard::rpc
