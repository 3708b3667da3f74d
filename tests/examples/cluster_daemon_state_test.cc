// The state of examples/cluster_daemon, without Raft.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "examples/cluster_daemon/cluster.h"
#include "scheduler/core/codec.h"
#include "scheduler/core/scheduler.h"

namespace blixard::raft {
namespace {

using testing::HasSubstr;
using testing::StartsWith;

std::string Labels(int count) {
  std::string labels;
  for (int i = 0; i < count; ++i) absl::StrAppend(&labels, " label-", i, "=some-ordinary-value");
  return labels;
}

// A leader and a follower.
class ClusterDaemonStateTest : public testing::Test {
 protected:
  std::string Ask(const std::string& request, size_t max_bytes = 32 << 10) {
    const absl::string_view decision = leader_.Decide(request, Cluster::kMoveLevel, max_bytes);
    EXPECT_LE(decision.size(), max_bytes);
    const std::string response(follower_.Apply(decision, [](const std::string&) {}).value());
    EXPECT_EQ(leader_.Save(), follower_.Save()) << request;
    return response;
  }

  Cluster leader_, follower_;
};

TEST_F(ClusterDaemonStateTest, SelectorsAndGroupsConstrainPlacement) {
  for (const char* request :
       {"node a 8 16 zone=north rack=1", "node b 8 16 zone=south", "node a 8 16 zone=north rack=1",
        "anti-affinity db", "anti-affinity db"}) {
    EXPECT_EQ(Ask(request), request);
  }
  for (int attempt = 0; attempt < 2; ++attempt) {
    EXPECT_EQ(Ask("place db-1 acme 1 1 z=1 on:zone=south in:db a=2"),
              "vm 1 db-1 acme 1 1 b z=1 a=2");
    EXPECT_EQ(Ask("place db-2 acme 1 1 in:db on:zone=north on:rack=1"), "vm 2 db-2 acme 1 1 a");
  }
  EXPECT_THAT(Ask("place db-3 acme 1 1 in:db"), StartsWith("error: 0 of 2 nodes fit"));
  EXPECT_THAT(Ask("migrate 1 a"), StartsWith("error: "));
}

TEST_F(ClusterDaemonStateTest, OversizedPlacementIsRefusedAndUsesNeitherCapacityNorId) {
  Ask("node a 1 1");
  EXPECT_THAT(Ask("place web acme 1 1" + Labels(20), 512), StartsWith("error: decision: want"));
  EXPECT_EQ(Ask("place web acme 1 1", 512), "vm 1 web acme 1 1 a");
}

TEST_F(ClusterDaemonStateTest, BadRequestsChangeNothing) {
  for (const char* request : {"node a 8 16", "place web acme 1 1"}) Ask(request);
  const std::string before = leader_.Save();
  for (const std::string& request :
       std::vector<std::string>{"",
                                " ",
                                "stop web",
                                "node a 4 16",
                                "node b 0 16",
                                "node b 8",
                                "node b 8 16 32",
                                "node b\nc 8 16",
                                "place web acme 2 1",
                                "place web other 1 1",
                                "place db acme 0 1",
                                "place db acme -1 1",
                                "place db acme 4294968 1",
                                "place db acme 9 1",
                                "place db acme many 1",
                                "place db  1 1",
                                "place " + std::string(64, 'x') + " acme 1 1",
                                "remove 2",
                                "remove web",
                                "remove 1 1",
                                "vm 2 db acme 1 1 a",
                                "removed 1",
                                "node a 8 16 zone=north",
                                "node b 8 16 zone",
                                "node b 8 16 k=1 k=2",
                                "node b 8 16" + Labels(300),
                                "affinity",
                                "affinity a b",
                                "place web acme 1 1 app=web",
                                "place db acme 1 1 app",
                                "place db acme 1 1 =x",
                                "place db acme 1 1 app=\x1b",
                                "place db acme 1 1 in:missing",
                                "place db acme 1 1 on:zone=north",
                                "migrate 1",
                                "migrate 1 missing",
                                "migrate 2 a",
                                "finish 2 a",
                                "drain",
                                "drain missing",
                                "drain a b",
                                "recover missing",
                                "recover a b",
                                std::string(4096, 'x')}) {
    EXPECT_THAT(Ask(request), StartsWith("error: ")) << request;
  }
  EXPECT_EQ(leader_.Save(), before);
}

TEST_F(ClusterDaemonStateTest, SnapshotKeepsIdsOfRemovedVmsFromBeingReused) {
  for (const char* request : {"node a 8 16", "place web acme 1 1", "place db acme 1 1", "remove 2"})
    Ask(request);
  const std::string saved = leader_.Save();
  leader_ = Cluster();
  ASSERT_EQ(leader_.Load(saved), absl::OkStatus());
  EXPECT_EQ(Ask("place web acme 1 1"), "vm 1 web acme 1 1 a");
  EXPECT_EQ(Ask("place db acme 1 1"), "vm 3 db acme 1 1 a");
  for (size_t size = 0; size < saved.size(); ++size) {
    EXPECT_TRUE(absl::IsDataLoss(Cluster().Load(saved.substr(0, size)))) << size;
  }
}

TEST_F(ClusterDaemonStateTest, UnknownOrInapplicableDecisionIsAnError) {
  Ask("node a 8 16");
  const std::string placement(leader_.Decide("place web acme 1 1", 0, 512));
  for (const std::string& decision : {placement, std::string(), std::string("\x7f")}) {
    EXPECT_FALSE(Cluster().Apply(decision, [](const std::string&) {}).ok());
  }
}

TEST_F(ClusterDaemonStateTest, RepeatedDrainsAndRecoveriesBeginWhatFitsEachDecision) {
  for (const std::string verb : {"drain", "recover"}) {
    leader_ = follower_ = Cluster();
    Ask("node a 64 64");
    for (int id = 10; id < 30; ++id) Ask(absl::StrCat("place v", id, " acme 1 1"));
    Ask("node b 64 64");
    for (const char* progress : {"began 7 remaining 13", "began 8 remaining 5",
                                 "began 5 remaining 0", "began 0 remaining 0"}) {
      EXPECT_EQ(Ask(verb + " a", 1000), absl::StrCat(verb, " a ", progress, " blocked 0"));
    }
    EXPECT_THAT(follower_.List(""), HasSubstr(verb == "drain" ? " a>b\n" : " a>>b\n"));
    for (int id = 1; id <= 20; ++id) Ask(absl::StrCat("finish ", id, " b"));
    EXPECT_EQ(Ask("node a 64 64"), "node a 64 64") << "a late retry";
    EXPECT_THAT(Ask("place big acme 64 64"), StartsWith("error: 0 of 2")) << "a gets no VM";
    EXPECT_THAT(follower_.List(""), testing::Not(HasSubstr(" a\n")));
  }
}

TEST_F(ClusterDaemonStateTest, AStepThatFitsNoDecisionBlocksOnlyItself) {
  for (const char* request : {"node a 64 64", "affinity near"}) Ask(request);
  for (int i = 0; i < 20; ++i) Ask(absl::StrCat("place v", i, " acme 1 1 in:near"));
  for (const char* request : {"place alone acme 1 1", "node b 64 64"}) Ask(request);
  EXPECT_THAT(Ask("drain a", 1024), StartsWith("drain a began 1 "));
  EXPECT_EQ(Ask("drain a", 1024), "drain a began 0 remaining 0 blocked 1");
  EXPECT_EQ(Ask("drain a"), "drain a began 1 remaining 0 blocked 0");
}

TEST_F(ClusterDaemonStateTest, AnArrivingVmOrOneWithoutATargetBlocksADrain) {
  for (const char* request : {"node a 8 16", "place web acme 6 4", "node b 8 16", "migrate 1 b"})
    Ask(request);
  EXPECT_EQ(Ask("drain b"), "drain b began 0 remaining 0 blocked 1");
  Ask("finish 1 a");
  EXPECT_EQ(Ask("drain b"), "drain b began 0 remaining 0 blocked 0");
  EXPECT_EQ(Ask("drain a"), "drain a began 0 remaining 0 blocked 1");
}

TEST_F(ClusterDaemonStateTest, AVmThatIsTiedToAMovingOneBlocksADrain) {
  for (const char* request :
       {"node a 8 16", "affinity g", "place v1 t 2 4 in:g", "node b 64 128", "migrate 1 b"})
    Ask(request);
  ASSERT_EQ(Ask("place v2 t 2 4 in:g"), "vm 2 v2 t 2 4 a");
  EXPECT_EQ(Ask("drain a"), "drain a began 0 remaining 0 blocked 1");
}

TEST_F(ClusterDaemonStateTest, AnInterruptedMigrationBlocksARecoveryUntilItIsEnded) {
  for (const char* request : {"node a 8 16", "place web acme 2 4", "node b 8 16", "migrate 1 b"})
    Ask(request);
  EXPECT_EQ(Ask("recover a"), "recover a began 0 remaining 0 blocked 1");
  Ask("finish 1 a");
  EXPECT_THAT(Ask("drain a"), StartsWith("error: the node is dead"));
  EXPECT_EQ(Ask("recover a"), "recover a began 1 remaining 0 blocked 0");
}

// The kinds are those that the daemon wrote before it recorded the scheduler's changes.
TEST_F(ClusterDaemonStateTest, OldDecisionsAreAppliedAndNewOnesFollowThem) {
  const auto apply = [&](char kind, const auto& value) {
    std::string decision(1, kind);
    ASSERT_EQ(scheduler::Encode(value, decision), absl::OkStatus());
    decision += "\x01response";
    for (Cluster* cluster : {&leader_, &follower_})
      EXPECT_EQ(cluster->Apply(decision, [](const std::string&) {}).value(), "response");
  };
  const auto vm = [](uint64_t id, const std::string& target = "") {
    return scheduler::Scheduler::VmRecord{.request = {.vm = {.resources = {1000, 1024}},
                                                      .tenant = "acme",
                                                      .node = "a",
                                                      .id = id,
                                                      .name = absl::StrCat("v", id)},
                                          .target_node = target};
  };
  for (const char* node : {"a", "b", "a"})
    apply(2, scheduler::NodeSpec{.name = node, .capacity = {8000, 16384}});
  apply(3, scheduler::GroupSpec{.name = "db", .rules = {{}}});
  for (const uint64_t id : {1, 2, 3, 4}) apply(4, vm(id));
  apply(5, vm(4));
  for (const uint64_t id : {1, 2, 3}) apply(6, vm(id, "b"));
  apply(7, vm(1, "b"));
  apply(8, vm(2, "b"));
  EXPECT_EQ(follower_.List("acme"),
            "vm 1 v1 acme 1 1 b\nvm 2 v2 acme 1 1 a\nvm 3 v3 acme 1 1 a>b\n");
  EXPECT_EQ(Ask("finish 3 b"), "finish 3 b");
  EXPECT_THAT(Ask("place v4 acme 1 1 in:db"), StartsWith("vm 5 v4 "));
}

}  // namespace
}  // namespace blixard::raft
