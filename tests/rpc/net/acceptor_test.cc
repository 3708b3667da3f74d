#include "rpc/net/acceptor.h"

#include <gtest/gtest.h>
#include <netdb.h>

#include <chrono>
#include <memory>

#include "rpc/net/socket_address.h"
#include "rpc/net/socket_poller.h"
#include "rpc/net/tcp_socket.h"
#include "tests/rpc/net/scarce_descriptors.h"

namespace blixard::rpc {
namespace {

constexpr auto kForever = std::chrono::milliseconds(-1);
constexpr std::chrono::steady_clock::time_point kLongAgo{};

class AcceptorTest : public ::testing::Test {
 protected:
  TcpSocket Connect() const {
    return TcpSocket::Connect(FindAddresses(listening_.LocalAddress(), AI_NUMERICHOST)->front())
        .value();
  }

  const TcpSocket listening_ = TcpSocket::Listen("127.0.0.1:0").value();
  const std::unique_ptr<SocketPoller> owner_ =
      SocketPoller::Create(std::chrono::nanoseconds(0)).value();
  SocketPoller& poller_ = *owner_;
  int taken_ = 0;
  Acceptor acceptor_{listening_, poller_, [this](TcpSocket) { ++taken_; }};
};

TEST_F(AcceptorTest, TakesAllWhoWait) {
  const TcpSocket one = Connect(), two = Connect();
  acceptor_.Begin();
  while (taken_ < 2) poller_.Wait(kForever);
  EXPECT_FALSE(acceptor_.Resume(kLongAgo)) << "nothing is to be resumed";
}

TEST_F(AcceptorTest, WithoutDescriptorsItPausesAndThenTakesWhoWaited) {
  acceptor_.Begin();
  const TcpSocket waiting = Connect();
  {
    const ScarceDescriptors none(0);
    poller_.Wait(kForever);
    EXPECT_EQ(taken_, 0);
    EXPECT_TRUE(acceptor_.Resume(kLongAgo)) << "the poller is not asked again at once";
  }
  const auto later = std::chrono::steady_clock::now() + std::chrono::hours(1);
  EXPECT_FALSE(acceptor_.Resume(later));
  poller_.Wait(kForever);
  EXPECT_EQ(taken_, 1);
}

}  // namespace
}  // namespace blixard::rpc
