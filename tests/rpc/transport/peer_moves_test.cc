// A peer known by its name comes back at another address. The process has an /etc/hosts of its own
// for that; skipped where it may not.
#include <gtest/gtest.h>
#include <sched.h>
#include <sys/mount.h>

#include <atomic>
#include <fstream>
#include <memory>
#include <string>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "raft/runtime/message_receiver.h"
#include "rpc/net/tcp_socket.h"
#include "rpc/transport/grpc_transport.h"

namespace blixard::rpc {
namespace {

constexpr raft::ClusterId kCluster{5};
constexpr raft::ReplicaId kOne{1}, kTwo{2};
constexpr absl::Duration kPatience = absl::Minutes(2);

// Before the first thread: others would keep the hosts of the machine.
bool HasOwnHosts(const std::string& file) {
  std::ofstream(file).flush();
  return unshare(CLONE_NEWNS) == 0 &&
         mount("none", "/", nullptr, MS_REC | MS_PRIVATE, nullptr) == 0 &&
         mount(file.c_str(), "/etc/hosts", nullptr, MS_BIND, nullptr) == 0;
}

struct Counts : raft::MessageReceiver {
  absl::Status CheckAddress(const raft::Message&) const override { return absl::OkStatus(); }
  void Receive(memory::Pooled<raft::Message>) override { ++messages; }
  void Deliver(memory::Pooled<raft::Message>) override { ++messages; }
  void CarryOut() override {}
  void ReceiveFrame(absl::string_view) override {}
  void ReportDropped() override {}
  void ReportUnreachable(raft::ReplicaId) override { ++unreachable; }

  std::atomic<int> messages{0};
  std::atomic<int> unreachable{0};
};

std::unique_ptr<GrpcTransport> Listen(raft::ReplicaId self, const std::string& address,
                                      raft::ReplicaId peer, const std::string& peer_address) {
  auto listening = GrpcTransport::Listen(
      {.cluster = kCluster, .self = self, .addresses = {{self, address}, {peer, peer_address}}});
  EXPECT_TRUE(listening.ok()) << listening.status();
  return *std::move(listening);
}

bool Reaches(GrpcTransport& from, const Counts& to) {
  raft::Message heartbeat;
  heartbeat.type = raft::MessageType::kHeartbeat;
  heartbeat.cluster = kCluster;
  heartbeat.from = kOne;
  heartbeat.to = kTwo;
  heartbeat.term = raft::Term{1};
  const int before = to.messages;
  for (const absl::Time end = absl::Now() + kPatience; absl::Now() < end;) {
    if (to.messages > before) return true;
    from.Send(heartbeat);
    from.Flush();
    absl::SleepFor(absl::Milliseconds(5));
  }
  return false;
}

TEST(PeerMovesTest, IsReachedAtItsNewAddressAfterFewAttempts) {
  const std::string hosts = ::testing::TempDir() + "/hosts";
  if (!HasOwnHosts(hosts)) GTEST_SKIP() << "no file system of its own is permitted here";
  const auto lead_to = [&](const std::string& host) {
    std::ofstream(hosts) << host << " moves.test\n";
  };
  const std::string own = TcpSocket::Listen("127.0.0.1:0")->LocalAddress();
  const std::string free = TcpSocket::Listen("127.77.0.2:0")->LocalAddress();
  const std::string port = free.substr(free.rfind(':'));

  lead_to("127.77.0.2");
  Counts one, two;
  const auto from = Listen(kOne, own, kTwo, "moves.test" + port);
  from->Serve(one);
  auto to = Listen(kTwo, "127.77.0.2" + port, kOne, own);
  to->Serve(two);
  ASSERT_TRUE(Reaches(*from, two));

  to.reset();
  lead_to("127.77.1.2");
  one.unreachable = 0;
  to = Listen(kTwo, "127.77.1.2" + port, kOne, own);
  to->Serve(two);
  ASSERT_TRUE(Reaches(*from, two));
  EXPECT_LT(one.unreachable, 60) << "ten a second: the old address was believed for long";
}

}  // namespace
}  // namespace blixard::rpc
