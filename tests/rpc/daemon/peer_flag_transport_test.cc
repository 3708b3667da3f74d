#include "rpc/daemon/peer_flag_transport.h"

#include <glog/logging.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstddef>
#include <string>
#include <vector>

namespace blixard::rpc {
namespace {

// Stands in for the wrapped transport, and collects the log.
class PeerFlagTransportTest : public ::testing::Test,
                              public raft::Transport,
                              public google::LogSink {
 protected:
  PeerFlagTransportTest() { google::AddLogSink(this); }
  ~PeerFlagTransportTest() override { google::RemoveLogSink(this); }

  void Send(const raft::Message& /*message*/) override {}
  void Flush() override {}
  void SetMembers(const raft::Configuration& members) override { effective_ = members; }
  using google::LogSink::send;
  void send(google::LogSeverity /*severity*/, const char* /*path*/, const char* /*file*/,
            int /*line*/, const google::LogMessageTime& /*time*/, const char* message,
            size_t size) override {
    lines_.emplace_back(message, size);
  }

  // The flags disagree on replica 2, and do not list replica 3.
  PeerFlagTransport Wrap(AddressPrecedence precedence) {
    return {*this, {{raft::ReplicaId{1}, "a:1"}, {raft::ReplicaId{2}, "new:2"}}, precedence};
  }

  raft::Configuration stored_ = {
      .voters = {raft::ReplicaId{1}, raft::ReplicaId{2}, raft::ReplicaId{3}},
      .addresses = {
          {raft::ReplicaId{1}, "a:1"}, {raft::ReplicaId{2}, "old:2"}, {raft::ReplicaId{3}, "c:3"}}};
  raft::Configuration effective_;
  std::vector<std::string> lines_;
};

TEST_F(PeerFlagTransportTest, IgnoredFlagIsLoggedOnce) {
  PeerFlagTransport transport = Wrap(AddressPrecedence::kLog);
  transport.SetMembers(stored_);
  transport.SetMembers(stored_);
  EXPECT_EQ(effective_, stored_);
  EXPECT_THAT(lines_, ::testing::ElementsAre(::testing::StartsWith("ignoring --peer 2=new:2")));
  // The flag is the outdated one after a move by `cluster add`.
  EXPECT_THAT(lines_, ::testing::Each(::testing::HasSubstr("update the flag")));
}

TEST_F(PeerFlagTransportTest, ForcedFlagReplacesOnlyTheAddressThatDiffers) {
  PeerFlagTransport transport = Wrap(AddressPrecedence::kFlags);
  transport.SetMembers(stored_);
  stored_.addresses[1].address = "new:2";
  EXPECT_EQ(effective_, stored_);
  transport.SetMembers(stored_);
  EXPECT_THAT(lines_, ::testing::ElementsAre(::testing::EndsWith("cluster add 2 new:2"),
                                             ::testing::HasSubstr("now matches")));
}

}  // namespace
}  // namespace blixard::rpc
