#include "tests/rpc/conformance/interop_server.h"

#include <grpcpp/grpcpp.h>

#include <chrono>
#include <thread>

#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "rpc/server/grpc_server.h"
#include "rpc/server/handler.h"
#include "rpc/server/service_methods.h"
#include "tests/rpc/conformance/interop.grpc.pb.h"

namespace blixard::rpc {
namespace {

using interop::Request;
using interop::Response;

constexpr auto kPatience = std::chrono::seconds(30);

grpc::Status Respond(const Request& request, Response& response, absl::string_view echo = "") {
  response.set_payload(absl::StrCat(request.payload(), echo, std::string(request.padding(), 'p')));
  return {static_cast<grpc::StatusCode>(request.code()), request.message(), request.details()};
}

class StreamOutHandler final : public StreamHandler {
 public:
  StreamOutHandler(ServerStream& stream, const Request& request)
      : stream_(stream), status_(Respond(request, response_)), left_(request.responses()) {
    OnWriteDone(true);
  }
  void OnWriteDone(bool ok) override {
    if (!ok || left_-- == 0) return stream_.Finish(status_);
    stream_.StartWrite(response_);
  }
  void OnDone() override { delete this; }

 private:
  ServerStream& stream_;
  Response response_;
  const grpc::Status status_;
  uint32_t left_;
};

class StreamInHandler final : public StreamHandler {
 public:
  explicit StreamInHandler(ServerStream& stream) : stream_(stream) { stream_.StartRead(request_); }
  void OnReadDone(bool ok) override {
    if (!ok) return stream_.StartWrite(response_);
    response_.mutable_payload()->append(request_.payload());
    stream_.StartRead(request_);
  }
  void OnWriteDone(bool /*ok*/) override { stream_.Finish(grpc::Status::OK); }
  void OnDone() override { delete this; }

 private:
  ServerStream& stream_;
  Request request_;
  Response response_;
};

class DuplexHandler final : public StreamHandler {
 public:
  DuplexHandler(ServerStream& stream, std::atomic<int>& open) : stream_(stream), open_(open) {
    ++open_;
    stream_.StartRead(request_);
  }
  void OnReadDone(bool ok) override {
    const grpc::Status status = ok ? Respond(request_, response_) : grpc::Status::OK;
    if (!ok || !status.ok()) return stream_.Finish(status);
    stream_.StartWrite(response_);
  }
  void OnWriteDone(bool /*ok*/) override { stream_.StartRead(request_); }
  void OnDone() override {
    --open_;
    delete this;
  }

 private:
  ServerStream& stream_;
  std::atomic<int>& open_;
  Request request_;
  Response response_;
};

class OurServer final : public InteropServer {
 public:
  OurServer(const ConnectionTimeouts& timeouts, const MemoryLimits& memory) {
    ServiceMethods methods(interop::Interop::service_full_name());
    methods.Add("Unary", *this, &OurServer::Unary, "interop_messages");
    methods.Add("StreamOut", *this, &OurServer::StreamOut);
    methods.Add("StreamIn", *this, &OurServer::StreamIn);
    methods.Add("Duplex", *this, &OurServer::Duplex);
    methods.Add("PeerDuplex", *this, &OurServer::Duplex, CallKind::kPeerStream);
    server_ = GrpcServer::Start({.listen = address(),
                                 .port = TcpSocket::Port::kShared,
                                 .timeouts = timeouts,
                                 .memory = memory},
                                {methods})
                  .value();
  }
  void StopGracefully() override { server_->Stop(kPatience); }

 private:
  void Unary(ServerCall& call, const Request& request, Response& response) {
    call.Finish(Respond(request, response, call.context().head().Find("x-echo")));
  }
  StreamHandler* StreamOut(ServerStream& stream, const Request& request) {
    return new StreamOutHandler(stream, request);
  }
  StreamHandler* StreamIn(ServerStream& stream) { return new StreamInHandler(stream); }
  StreamHandler* Duplex(ServerStream& stream) { return new DuplexHandler(stream, open_streams_); }

  std::unique_ptr<GrpcServer> server_;
};

class ReferenceServer final : public InteropServer, public interop::Interop::Service {
 public:
  explicit ReferenceServer(const ConnectionTimeouts& timeouts) {
    grpc::ServerBuilder builder;
    const auto set = [&](const char* name, std::chrono::milliseconds time) {
      builder.AddChannelArgument(name, static_cast<int>(time.count()));
    };
    set(GRPC_ARG_SERVER_HANDSHAKE_TIMEOUT_MS, timeouts.handshake);
    set(GRPC_ARG_KEEPALIVE_TIME_MS, timeouts.keepalive_interval);
    set(GRPC_ARG_KEEPALIVE_TIMEOUT_MS, timeouts.keepalive_timeout);
    set(GRPC_ARG_MAX_CONNECTION_IDLE_MS, timeouts.idle);
    builder.AddChannelArgument(GRPC_ARG_HTTP2_BDP_PROBE, 0);  // so that every PING is a keepalive
    builder.AddListeningPort(address(), grpc::InsecureServerCredentials());
    server_ = builder.RegisterService(this).BuildAndStart();
  }
  ~ReferenceServer() override { server_->Shutdown(std::chrono::system_clock::now()); }
  void StopGracefully() override {
    server_->Shutdown(std::chrono::system_clock::now() + kPatience);
  }

 private:
  grpc::Status Unary(grpc::ServerContext* context, const Request* request,
                     Response* response) override {
    const auto echo = context->client_metadata().find("x-echo");
    if (echo == context->client_metadata().end()) return Respond(*request, *response);
    return Respond(*request, *response, {echo->second.data(), echo->second.size()});
  }
  grpc::Status StreamOut(grpc::ServerContext* /*context*/, const Request* request,
                         grpc::ServerWriter<Response>* writer) override {
    Response response;
    grpc::Status status = Respond(*request, response);
    for (uint32_t i = 0; i < request->responses() && writer->Write(response); ++i) {
    }
    return status;
  }
  grpc::Status StreamIn(grpc::ServerContext* /*context*/, grpc::ServerReader<Request>* reader,
                        Response* response) override {
    for (Request request; reader->Read(&request);)
      response->mutable_payload()->append(request.payload());
    return grpc::Status::OK;
  }
  grpc::Status Duplex(grpc::ServerContext* /*context*/,
                      grpc::ServerReaderWriter<Response, Request>* stream) override {
    ++open_streams_;
    grpc::Status status;
    for (Request request; status.ok() && stream->Read(&request);) {
      Response response;
      status = Respond(request, response);
      if (status.ok()) stream->Write(response);
    }
    --open_streams_;
    return status;
  }

  std::unique_ptr<grpc::Server> server_;
};

}  // namespace

std::unique_ptr<InteropServer> InteropServer::Start(ServerKind kind,
                                                    const ConnectionTimeouts& timeouts,
                                                    const MemoryLimits& memory) {
  if (kind == ServerKind::kOurs) return std::make_unique<OurServer>(timeouts, memory);
  return std::make_unique<ReferenceServer>(timeouts);
}

bool InteropServer::AwaitOpenStreams(int count) const {
  const auto deadline = std::chrono::steady_clock::now() + kPatience;
  while (open_streams_ != count) {
    if (std::chrono::steady_clock::now() > deadline) return false;
    std::this_thread::sleep_for(std::chrono::milliseconds(1));
  }
  return true;
}

}  // namespace blixard::rpc
