#include "rpc/server/connection_slots.h"

#include <gtest/gtest.h>
#include <sys/socket.h>

#include <array>
#include <memory>

#include "rpc/net/tcp_socket.h"
#include "rpc/server/call_hooks.h"
#include "rpc/server/load_meter.h"

namespace blixard::rpc {
namespace {

class ConnectionSlotsTest : public ::testing::Test {
 protected:
  struct Link {
    bool IsOpen() const {
      char byte = 0;
      return recv(client.fd(), &byte, 1, MSG_DONTWAIT) < 0;
    }

    TcpSocket client;
    std::unique_ptr<ConnectionSlots::Slot> slot;
  };

  Link Accept() {
    std::array<int, 2> ends{};
    EXPECT_EQ(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends.data()), 0);
    return {TcpSocket(ends[0]), slots_.Acquire(TcpSocket(ends[1]))};
  }

  LoadMeter load_;
  ConnectionSlots slots_{1, {.unidentified = 2, .operators = 1, .peers = 1}, load_};
  Link client_ = Accept();
};

TEST_F(ConnectionSlotsTest, OnlyPeersAndOperatorsKeepAReservedSlot) {
  EXPECT_FALSE(client_.slot->is_reserved());
  const Link peer = Accept();
  EXPECT_TRUE(peer.slot->Claim(ConnectionClass::kPeer));
  EXPECT_TRUE(Accept().slot->Claim(ConnectionClass::kOperator));
  EXPECT_TRUE(load_.Sample().overload.ok());
  EXPECT_FALSE(Accept().slot->Claim(ConnectionClass::kClient));
  EXPECT_EQ(load_.Sample().rejected_connections, 1U);
  EXPECT_TRUE(load_.IsOverloaded(LoadMeter::Clock::now() - LoadMeter::kOverloadHold));
  EXPECT_FALSE(load_.IsOverloaded(LoadMeter::Clock::now() + LoadMeter::kOverloadHold));
}

TEST_F(ConnectionSlotsTest, ReservedConnectionTakesAFreedClientSlot) {
  const Link waiting = Accept();
  client_.slot.reset();
  EXPECT_TRUE(waiting.slot->Claim(ConnectionClass::kClient));
  EXPECT_FALSE(waiting.slot->is_reserved());
  EXPECT_TRUE(Accept().slot->is_reserved());
}

TEST_F(ConnectionSlotsTest, NewConnectionEvictsOnlyTheOldestOfItsClass) {
  const Link peer = Accept();
  ASSERT_TRUE(peer.slot->Claim(ConnectionClass::kPeer));
  const std::array silent = {Accept(), Accept(), Accept()};
  EXPECT_FALSE(silent[0].IsOpen());
  EXPECT_FALSE(silent[0].slot->Claim(ConnectionClass::kOperator));
  EXPECT_TRUE(silent[1].slot->Claim(ConnectionClass::kOperator));
  EXPECT_TRUE(silent[2].slot->Claim(ConnectionClass::kOperator));
  EXPECT_FALSE(silent[1].IsOpen());
  EXPECT_TRUE(silent[2].IsOpen());
  EXPECT_TRUE(peer.IsOpen());
  EXPECT_TRUE(client_.IsOpen());
}

TEST_F(ConnectionSlotsTest, EvictedConnectionsCountUntilTheyAreClosed) {
  std::array silent = {Accept(), Accept(), Accept(), Accept()};
  const Link rejected = Accept();
  EXPECT_EQ(rejected.slot, nullptr);
  EXPECT_FALSE(rejected.IsOpen());
  silent[0].slot.reset();
  EXPECT_NE(Accept().slot, nullptr);
}

}  // namespace
}  // namespace blixard::rpc
