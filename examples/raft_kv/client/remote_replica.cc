#include "examples/raft_kv/client/remote_replica.h"

#include <grpcpp/grpcpp.h>

#include <chrono>

namespace blixard::example {
namespace {

using std::chrono::system_clock;

constexpr auto kConnectTime = std::chrono::milliseconds(200);
constexpr auto kAnswerTime = std::chrono::seconds(3);

std::shared_ptr<grpc::Channel> Connect(const std::string& address) {
  grpc::ChannelArguments arguments;
  arguments.SetInt(GRPC_ARG_ENABLE_HTTP_PROXY, 0);
  arguments.SetInt(GRPC_ARG_USE_LOCAL_SUBCHANNEL_POOL, 1);  // a connection for each client
  // By default, gRPC waits up to two minutes before it tries a restarted replica again.
  arguments.SetInt(GRPC_ARG_INITIAL_RECONNECT_BACKOFF_MS, 100);
  arguments.SetInt(GRPC_ARG_MAX_RECONNECT_BACKOFF_MS, 500);
  arguments.SetInt(GRPC_ARG_MIN_RECONNECT_BACKOFF_MS, 3000);  // the timeout of one attempt
  return grpc::CreateCustomChannel(address, grpc::InsecureChannelCredentials(), arguments);
}

}  // namespace

RemoteReplica::RemoteReplica(const std::string& address)
    : channel_(Connect(address)), stub_(KeyValue::NewStub(channel_)) {}

Reply RemoteReplica::Ask(const Request& request) {
  Reply reply;
  if (!channel_->WaitForConnected(system_clock::now() + kConnectTime)) {
    reply.set_end(Reply::REFUSED);
    reply.set_why("cannot be reached");
    return reply;
  }
  grpc::ClientContext context;
  context.set_deadline(system_clock::now() + kAnswerTime);
  const grpc::Status asked = stub_->Ask(&context, request, &reply);
  if (!asked.ok()) {
    reply.set_end(Reply::UNKNOWN);
    reply.set_why(asked.error_message());
  }
  return reply;
}

}  // namespace blixard::example
