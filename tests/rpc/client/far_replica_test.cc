// A replica behind a slow network.
#include <grpcpp/grpcpp.h>
#include <gtest/gtest.h>
#include <netdb.h>
#include <poll.h>
#include <sys/socket.h>

#include <memory>
#include <string>
#include <thread>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "rpc/client/membership_client.h"
#include "rpc/client/replica_client.h"
#include "rpc/net/socket_address.h"
#include "rpc/net/tcp_socket.h"
#include "rpc/proto/cluster.grpc.pb.h"
#include "rpc/proto/membership.grpc.pb.h"

namespace blixard::rpc {
namespace {

constexpr absl::Duration kRoundTrip = absl::Milliseconds(300);

void Await(const TcpSocket& socket, int16_t event) {
  pollfd one{.fd = socket.fd(), .events = event, .revents = 0};
  poll(&one, 1, -1);
}

// Passes on what one says to the other, half a round trip later, until either is gone.
void PassOn(const TcpSocket& from, const TcpSocket& to) {
  char bytes[4096];
  for (Await(from, POLLIN);; Await(from, POLLIN)) {
    const ssize_t got = recv(from.fd(), bytes, sizeof(bytes), 0);
    if (got <= 0) break;
    absl::SleepFor(kRoundTrip / 2);
    Await(to, POLLOUT);
    if (send(to.fd(), bytes, static_cast<size_t>(got), MSG_NOSIGNAL) != got) break;
  }
  shutdown(from.fd(), SHUT_RDWR);
  shutdown(to.fd(), SHUT_RDWR);
}

// The way to `address`, for one client after the other.
class FarNetwork {
 public:
  explicit FarNetwork(const std::string& address)
      : to_(FindAddresses(address, AI_NUMERICHOST)->front()), thread_([this] { Run(); }) {}
  ~FarNetwork() {
    shutdown(listening_.fd(), SHUT_RDWR);
    thread_.join();
  }

  std::string address() const { return listening_.LocalAddress(); }

 private:
  void Run() {
    while (true) {
      Await(listening_, POLLIN);
      const TcpSocket client = listening_.Accept();
      if (!client.is_open()) return;
      absl::SleepFor(kRoundTrip);
      const TcpSocket replica = TcpSocket::Connect(to_).value();
      std::thread back([&] { PassOn(replica, client); });
      PassOn(client, replica);
      back.join();
    }
  }

  const TcpSocket listening_ = TcpSocket::Listen("127.0.0.1:0").value();
  const SocketAddress to_;
  std::thread thread_;
};

class HealthyReplica : public v1::Cluster::Service, public v1::Membership::Service {
  grpc::Status GetStatus(grpc::ServerContext*, const v1::GetStatusRequest*,
                         v1::ReplicaStatus* status) override {
    status->set_replica_id(7);
    return grpc::Status::OK;
  }
  grpc::Status ListMembers(grpc::ServerContext*, const v1::ListMembersRequest*,
                           v1::ListMembersResponse* members) override {
    members->set_leader_id(7);
    return grpc::Status::OK;
  }
};

class FarReplicaTest : public ::testing::Test {
 protected:
  FarReplicaTest() {
    grpc::ServerBuilder builder;
    int port = 0;
    builder.AddListeningPort("127.0.0.1:0", grpc::InsecureServerCredentials(), &port);
    builder.RegisterService(static_cast<v1::Cluster::Service*>(&replica_));
    builder.RegisterService(static_cast<v1::Membership::Service*>(&replica_));
    server_ = builder.BuildAndStart();
    network_ = std::make_unique<FarNetwork>(absl::StrCat("127.0.0.1:", port));
  }

  HealthyReplica replica_;
  std::unique_ptr<grpc::Server> server_;
  std::unique_ptr<FarNetwork> network_;
};

TEST_F(FarReplicaTest, TellsItsStatusToWhoeverDoesNotWaitForTheDead) {
  const auto status = ReplicaClient(network_->address(), absl::Minutes(1)).GetStatusNow();
  ASSERT_TRUE(status.ok()) << status.status();
  EXPECT_EQ(status->replica_id(), 7u);
}

TEST_F(FarReplicaTest, ListsItsMembers) {
  const auto members = MembershipClient({network_->address()}, absl::Minutes(1)).List();
  ASSERT_TRUE(members.ok()) << members.status();
  EXPECT_EQ(members->leader_id(), 7u);
}

TEST(SilentReplicaTest, IsSaidToBeSilentAndNotDead) {
  const TcpSocket silent = TcpSocket::Listen("127.0.0.1:0").value();
  const absl::Status status =
      ReplicaClient(silent.LocalAddress(), absl::Milliseconds(100)).GetStatusNow().status();
  EXPECT_TRUE(absl::IsDeadlineExceeded(status)) << status;
  EXPECT_EQ(status.message(), "no response within 100ms");
}

}  // namespace
}  // namespace blixard::rpc
