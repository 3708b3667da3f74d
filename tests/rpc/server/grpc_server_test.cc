// Whom a server keeps, and whom it turns away.
#include "rpc/server/grpc_server.h"

#include <gtest/gtest.h>
#include <netdb.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "rpc/daemon/reserved_port.h"
#include "rpc/net/socket_address.h"
#include "rpc/proto/cluster.grpc.pb.h"
#include "tests/rpc/net/inherited_sockets.h"
#include "tests/rpc/net/scarce_descriptors.h"

namespace blixard::rpc {
namespace {

class GrpcServerTest : public ::testing::Test {
 protected:
  std::unique_ptr<GrpcServer> Start(size_t max_connections) {
    auto server = GrpcServer::Start({.listen = port_.address(),
                                     .port = TcpSocket::Port::kShared,
                                     .max_connections = max_connections},
                                    {ServiceMethods(v1::Cluster::service_full_name())});
    EXPECT_TRUE(server.ok()) << server.status();
    return *std::move(server);
  }

  TcpSocket Connect() const {
    return TcpSocket::Connect(FindAddresses(port_.address(), AI_NUMERICHOST)->front()).value();
  }

  // The server speaks first, or hangs up.
  static bool IsServed(const TcpSocket& client) {
    pollfd one{.fd = client.fd(), .events = POLLIN, .revents = 0};
    EXPECT_EQ(poll(&one, 1, -1), 1);
    char byte;
    return recv(client.fd(), &byte, 1, 0) == 1;
  }

  const ReservedPort port_ = ReservedPort::Take().value();
};

TEST_F(GrpcServerTest, NewcomersBeyondTheBoundAreTurnedAwayUntilSomebodyLeaves) {
  const auto server = Start(2);
  TcpSocket first = Connect();
  const TcpSocket second = Connect();
  EXPECT_TRUE(IsServed(first));
  EXPECT_TRUE(IsServed(second));
  EXPECT_FALSE(IsServed(Connect()));
  EXPECT_TRUE(IsServed(second)) << "who is there stays";
  first.Close();
  while (!IsServed(Connect())) usleep(10'000);
}

TEST_F(GrpcServerTest, NewcomersLeaveDescriptorsForFilesAndPeers) {
  const auto server = Start(1000);
  std::vector<TcpSocket> others;
  for (int i = 0; i < 100; ++i) others.emplace_back(dup(0));
  EXPECT_TRUE(IsServed(Connect()));
  {
    const ScarceDescriptors few(8);
    EXPECT_FALSE(IsServed(Connect()));
  }
  EXPECT_TRUE(IsServed(Connect()));
}

TEST_F(GrpcServerTest, AcceptsAgainAfterItHadNoDescriptor) {
  const auto server = Start(1000);
  const SocketAddress target = FindAddresses(port_.address(), AI_NUMERICHOST)->front();
  const TcpSocket client(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0));
  {
    const ScarceDescriptors none(0);
    ASSERT_EQ(::connect(client.fd(), target.get(), target.length), 0);
    usleep(200'000);  // it tries in vain; if it has not yet, the test is easier
  }
  EXPECT_TRUE(IsServed(client));
}

TEST_F(GrpcServerTest, ClosedConnectionLeavesThePollerAlthoughAChildHasIt) {
  const auto server = Start(1000);
  const TcpSocket client = Connect();
  ASSERT_TRUE(IsServed(client));
  const int polled = CountPolledDescriptors();
  const std::vector<TcpSocket> inherited = DuplicateSockets();
  shutdown(client.fd(), SHUT_RDWR);
  EXPECT_TRUE(AwaitPolledDescriptors(polled - 1));
  EXPECT_TRUE(IsServed(Connect()));
}

TEST_F(GrpcServerTest, SaysWhereItCannotListen) {
  const auto start = [](const std::string& address) {
    return GrpcServer::Start({.listen = address}, {}).status();
  };
  EXPECT_TRUE(absl::IsInvalidArgument(start("127.0.0.1")));
  EXPECT_TRUE(absl::IsUnavailable(start("192.0.2.1:1"))) << "not an address of this machine";
  const TcpSocket other = TcpSocket::Listen("127.0.0.1:0").value();
  EXPECT_TRUE(absl::IsUnavailable(start(other.LocalAddress()))) << "in use";
}

}  // namespace
}  // namespace blixard::rpc
