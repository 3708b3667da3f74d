// A peer whose stored address differs from the configured one, on both network transports.
#include <gtest/gtest.h>

#include <atomic>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "raft/runtime/message_receiver.h"
#include "rpc/net/tcp_socket.h"
#include "rpc/transport/grpc_transport.h"
#include "rpc/transport/tcp_transport.h"
#include "tests/raft/runtime/replica_group.h"

namespace blixard::rpc {
namespace {

template <class Network>
class AddressFallbackTest : public testing::Test {
 protected:
  static constexpr raft::ClusterId kGroup{5};
  static constexpr raft::ReplicaId kFrom{1}, kTo{2};

  struct Listener final : raft::MessageReceiver {
    Listener(raft::ReplicaId id, const std::string& address)
        : network(Network::Listen({.cluster = kGroup, .self = id, .addresses = {{id, address}}})
                      .value()) {
      network->Serve(*this);
    }

    absl::Status CheckAddress(const raft::Message& /*message*/) const override {
      return absl::OkStatus();
    }
    void Receive(memory::Pooled<raft::Message> /*message*/) override { ++messages; }
    void Deliver(memory::Pooled<raft::Message> /*message*/) override { ++messages; }
    void CarryOut() override {}
    void ReceiveFrame(absl::string_view /*frame*/) override {}
    void ReportDropped() override {}
    void ReportUnreachable(raft::ReplicaId /*peer*/) override {}

    std::atomic<int> messages = 0;
    std::unique_ptr<Network> network;
  };

  AddressFallbackTest() {
    const auto own = TcpSocket::Listen("127.0.0.1:0"), stored = TcpSocket::Listen("127.0.0.1:0"),
               configured = TcpSocket::Listen("127.0.0.1:0");
    own_ = own->LocalAddress();
    stored_ = stored->LocalAddress();
    configured_ = configured->LocalAddress();
  }

  void StartSender() {
    sender_ =
        Network::Listen(
            {.cluster = kGroup, .self = kFrom, .addresses = {{kFrom, own_}, {kTo, configured_}}})
            .value();
    sender_->SetMembers({.voters = {kFrom, kTo}, .addresses = {{kTo, stored_}}});
  }

  void SendUntilReached(const Listener& listener) {
    raft::Message heartbeat;
    heartbeat.type = raft::MessageType::kHeartbeat;
    heartbeat.cluster = kGroup;
    heartbeat.from = kFrom;
    heartbeat.to = kTo;
    heartbeat.term = raft::Term{1};
    raft::ReplicaGroup::Await(
        [&] {
          sender_->Send(heartbeat);
          sender_->Flush();
          return listener.messages > 0;
        },
        "a message");
  }

  std::string own_, stored_, configured_;
  std::unique_ptr<Network> sender_;
};

using FallbackNetworks = testing::Types<TcpTransport, GrpcTransport>;
TYPED_TEST_SUITE(AddressFallbackTest, FallbackNetworks);

TYPED_TEST(AddressFallbackTest, PeerIsReachedWhereverItMoves) {
  this->StartSender();
  for (const std::string& address :
       {this->stored_, this->configured_, this->stored_, this->configured_})
    this->SendUntilReached({this->kTo, address});
}

TYPED_TEST(AddressFallbackTest, AnotherReplicaAtTheStoredAddressIsPassedOver) {
  this->StartSender();
  this->SendUntilReached({this->kTo, this->stored_});
  const typename TestFixture::Listener other(raft::ReplicaId{3}, this->stored_);
  this->SendUntilReached({this->kTo, this->configured_});
}

TYPED_TEST(AddressFallbackTest, StoredAddressIsFirstAtEachReconnection) {
  using Listener = typename TestFixture::Listener;
  this->StartSender();
  this->SendUntilReached({this->kTo, this->stored_});
  auto moved = std::make_unique<Listener>(this->kTo, this->configured_);
  this->SendUntilReached(*moved);
  const Listener returned(this->kTo, this->stored_);
  moved.reset();
  const Listener clone(this->kTo, this->configured_);
  this->SendUntilReached(returned);
  EXPECT_EQ(clone.messages, 0);
}

using TcpAddressFallbackTest = AddressFallbackTest<TcpTransport>;

TEST_F(TcpAddressFallbackTest, StoredNameThatIsGoneIsPassedOver) {
  const auto asked = std::make_shared<std::atomic<bool>>(false);
  sender_ =
      TcpTransport::Listen({.cluster = kGroup,
                            .self = kFrom,
                            .addresses = {{kFrom, own_}, {kTo, configured_}},
                            .find_addresses = [asked](const std::string&) -> NameLookup::Answer {
                              *asked = true;
                              return absl::InvalidArgumentError("no such name");
                            }})
          .value();
  sender_->SetMembers({.voters = {kFrom, kTo}, .addresses = {{kTo, "gone.test:1"}}});
  raft::ReplicaGroup::Await([&] { return asked->load(); }, "a lookup");
  SendUntilReached({kTo, configured_});
}

TYPED_TEST(AddressFallbackTest, OnlyHostAndPortMayBeStored) {
  this->StartSender();
  EXPECT_TRUE(this->sender_->CheckMemberAddress({this->kTo, "host:1"}).ok());
  for (const char* address : {"nonsense", "host:0", "host:port", "::1:7000"})
    EXPECT_TRUE(absl::IsInvalidArgument(this->sender_->CheckMemberAddress({this->kTo, address})))
        << address;
}

}  // namespace
}  // namespace blixard::rpc
