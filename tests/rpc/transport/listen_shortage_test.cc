// Transports that begin to listen where descriptors or threads are missing.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <netdb.h>

#include <string>

#include "absl/status/status.h"
#include "absl/time/clock.h"
#include "rpc/net/name_lookup.h"
#include "rpc/net/socket_address.h"
#include "rpc/transport/grpc_transport.h"
#include "rpc/transport/tcp_transport.h"
#include "tests/raft/runtime/scarce_threads.h"
#include "tests/rpc/net/scarce_descriptors.h"

namespace blixard::rpc {
namespace {

using raft::ScarceThreads;
using ::testing::HasSubstr;

constexpr raft::ReplicaId kSelf{1};

absl::Status ListenTcp() {
  return TcpTransport::Listen(
             {.cluster = raft::ClusterId{1}, .self = kSelf, .addresses = {{kSelf, "127.0.0.1:0"}}})
      .status();
}

absl::Status ListenGrpc() {
  return GrpcTransport::Listen(
             {.cluster = raft::ClusterId{1}, .self = kSelf, .addresses = {{kSelf, "127.0.0.1:0"}}})
      .status();
}

// How many of them `listen` needs: with fewer it says that they are missing.
template <class Scarce, class Listen>
int Needs(Listen listen, const std::string& error) {
  for (int left = 0; left < 100; ++left) {
    const Scarce few(left);
    const absl::Status status = listen();
    if (status.ok()) return left;
    EXPECT_TRUE(absl::IsResourceExhausted(status)) << left << " left: " << status;
    EXPECT_THAT(std::string(status.message()), HasSubstr(error));
  }
  return -1;
}

TEST(ListenShortageTest, WithoutDescriptorsItIsAnError) {
  EXPECT_EQ(Needs<ScarceDescriptors>(ListenTcp, "Too many open files"), 3);
  EXPECT_GE(Needs<ScarceDescriptors>(ListenGrpc, "Too many open files"), 3);
}

TEST(ListenShortageTest, WithoutThreadsItIsAnError) {
  EXPECT_EQ(Needs<ScarceThreads>(ListenTcp, "transport of replica 1: want memory and threads"), 1);
  EXPECT_GE(Needs<ScarceThreads>(ListenGrpc, "want memory and threads"), 2);
}

TEST(ListenShortageTest, NameIsLookedUpWhenThereIsAThreadAgain) {
  NameLookup lookup(
      [](const std::string&) { return FindAddresses("127.0.0.1:1", AI_NUMERICHOST); });
  {
    const ScarceThreads none(0);
    const auto answer = lookup.AnswerTo(*lookup.Ask("name.test:1"));
    ASSERT_TRUE(answer.has_value());
    EXPECT_TRUE(absl::IsResourceExhausted(answer->status())) << answer->status();
  }
  const auto question = lookup.Ask("name.test:1");
  while (!lookup.AnswerTo(*question).has_value()) absl::SleepFor(absl::Milliseconds(1));
  EXPECT_TRUE(lookup.AnswerTo(*question)->ok());
}

}  // namespace
}  // namespace blixard::rpc
