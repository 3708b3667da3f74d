// Through whom channels go when the environment names proxies.
#include "rpc/net/channel.h"

#include <grpcpp/grpcpp.h>
#include <gtest/gtest.h>
#include <poll.h>
#include <stdlib.h>
#include <sys/socket.h>

#include <future>
#include <memory>
#include <string>

#include "rpc/net/tcp_socket.h"
#include "rpc/proto/cluster.grpc.pb.h"

namespace blixard::rpc {
namespace {

// Listens, as a replica or a proxy; who comes is told apart by the first bytes.
class Place {
 public:
  std::string address() const { return listening_.LocalAddress(); }

  // Of the first who comes.
  std::string FirstWord() const {
    Await(listening_);
    const TcpSocket client = listening_.Accept();
    Await(client);
    char bytes[3];
    return {bytes, static_cast<size_t>(recv(client.fd(), bytes, sizeof(bytes), 0))};
  }

 private:
  static void Await(const TcpSocket& socket) {
    pollfd one{.fd = socket.fd(), .events = POLLIN, .revents = 0};
    EXPECT_EQ(poll(&one, 1, -1), 1);
  }

  const TcpSocket listening_ = TcpSocket::Listen("127.0.0.1:0").value();
};

// A call that waits for its answer: without one, nobody does a channel's work.
class Call {
 public:
  explicit Call(const std::shared_ptr<grpc::Channel>& channel)
      : stub_(v1::Cluster::NewStub(channel)) {
    context_.set_wait_for_ready(true);
    stub_->async()->GetStatus(&context_, &request_, &response_,
                              [this](const grpc::Status&) { ended_.set_value(); });
  }
  ~Call() {
    context_.TryCancel();
    ended_.get_future().wait();
  }

 private:
  const std::unique_ptr<v1::Cluster::Stub> stub_;
  grpc::ClientContext context_;
  const v1::GetStatusRequest request_;
  v1::ReplicaStatus response_;
  std::promise<void> ended_;
};

class ChannelTest : public ::testing::Test {
 protected:
  ~ChannelTest() override {
    for (const char* name : {"http_proxy", "https_proxy", "grpc_proxy"}) unsetenv(name);
  }
  void Name(const char* variable) {
    setenv(variable, ("http://" + proxy_.address()).c_str(), /*overwrite=*/1);
  }

  const Place replica_;
  const Place proxy_;
};

constexpr char kHttp2[] = "PRI";
constexpr char kAskedOfAProxy[] = "CON";  // NECT

TEST_F(ChannelTest, ProxiesOfTheWebAreNotAsked) {
  Name("http_proxy");
  Name("https_proxy");
  for (const Proxy proxy : {Proxy::kNever, Proxy::kIfAskedByGrpc}) {
    const Call call(MakeChannel(replica_.address(), proxy));
    EXPECT_EQ(replica_.FirstWord(), kHttp2);
  }
}

TEST_F(ChannelTest, TheProxyOfGrpcIsForClientsAndNotForPeers) {
  Name("grpc_proxy");
  const Call client(MakeChannel(replica_.address()));
  EXPECT_EQ(proxy_.FirstWord(), kAskedOfAProxy);
  const Call peer(MakeChannel(replica_.address(), Proxy::kNever));
  EXPECT_EQ(replica_.FirstWord(), kHttp2);
}

}  // namespace
}  // namespace blixard::rpc
