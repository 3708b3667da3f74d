#include "rpc/net/listening.h"

#include <gtest/gtest.h>
#include <netdb.h>
#include <sched.h>

#include <map>
#include <optional>
#include <string>
#include <thread>

#include "absl/status/status.h"
#include "rpc/net/socket_address.h"

namespace blixard::rpc {
namespace {

constexpr raft::ReplicaId kOne{1}, kTwo{2};
const std::map<raft::ReplicaId, std::string> kTwoMachines = {{kOne, "vm-1:7001"},
                                                             {kTwo, "vm-2:7001"}};

// Every name leads there.
NameLookup::Find To(const std::string& address) {
  return [address](const std::string&) { return FindAddresses(address, AI_NUMERICHOST); };
}

TEST(WhereToListenTest, OwnNameThatLeadsToLoopbackIsEveryAddressForPeersElsewhere) {
  EXPECT_EQ(WhereToListen("vm-1:7001", kTwoMachines, To("127.0.1.1:7001")), "[::]:7001");
  EXPECT_EQ(WhereToListen("vm-1:7001", kTwoMachines, To("[::1]:7001")), "[::]:7001");
  EXPECT_EQ(WhereToListen("vm-1:7001", kTwoMachines, To("10.0.0.1:7001")), "vm-1:7001");
}

TEST(WhereToListenTest, ReplicasOfOneMachineStayOnItsLoopback) {
  const std::map<raft::ReplicaId, std::string> replicas = {{kOne, "vm-1:7001"},
                                                           {kTwo, "VM-1:7002"}};
  EXPECT_EQ(WhereToListen("vm-1:7001", replicas, To("127.0.1.1:7001")), "vm-1:7001");
}

TEST(WhereToListenTest, WhoSaysLoopbackMeansIt) {
  for (const std::string own :
       {"localhost:7001", "a.localhost:7001", "127.0.0.1:7001", "[::1]:7001"}) {
    EXPECT_EQ(WhereToListen(own, kTwoMachines, To("127.0.0.1:7001")), own);
  }
}

// A new network namespace has no address, not even on loopback.
TEST(TcpSocketListenTest, AddressThatIsNotLocalIsAFailedPrecondition) {
  std::optional<absl::Status> status;
  std::thread([&] {
    if (unshare(CLONE_NEWNET) == 0) status = TcpSocket::Listen("[::1]:0").status();
  }).join();
  if (!status.has_value() || absl::IsUnimplemented(*status))
    GTEST_SKIP() << "needs a network namespace and IPv6";
  EXPECT_EQ(status->code(), absl::StatusCode::kFailedPrecondition) << *status;
}

TEST(ListenOnAllTest, EveryAddressIncludesIpv4) {
  for (const std::string everywhere : {"0.0.0.0:0", "[::]:0"}) {
    const auto listening = ListenOnAll(everywhere, TcpSocket::Port::kOwn);
    ASSERT_TRUE(listening.ok()) << listening.status();
    ASSERT_EQ(listening->size(), 1u);
    const std::string bound = listening->front().LocalAddress();
    const std::string ipv4 = "127.0.0.1" + bound.substr(bound.rfind(':'));
    const auto client = TcpSocket::Connect(FindAddresses(ipv4, AI_NUMERICHOST)->front());
    while (!listening->front().Accept().is_open()) {
      ASSERT_TRUE(client->PendingError().ok()) << "nobody listens at " << ipv4;
    }
  }
}

TEST(ListenOnAllTest, AnAddressOfAnotherMachineIsRefused) {
  EXPECT_FALSE(ListenOnAll("192.0.2.1:1", TcpSocket::Port::kOwn).ok());
  EXPECT_TRUE(absl::IsInvalidArgument(ListenOnAll("host", TcpSocket::Port::kOwn).status()));
}

}  // namespace
}  // namespace blixard::rpc
