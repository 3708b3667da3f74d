// Over LocalTransport a group in steady state allocates nothing on any thread of a replica that
// meets a transport, a state machine or a listener.
#include "tests/raft/runtime/steady_group.h"

#include <gtest/gtest.h>

#include <barrier>

#include "memory_optimization/allocation_tracker.h"
#include "raft/runtime/blocking_calls.h"
#include "raft/runtime/local_transport.h"
#include "tests/raft/runtime/replica_group.h"

namespace blixard::raft {
namespace {

class LocalNetwork : public SteadyNetwork {
 public:
  Transport& TransportOf(ReplicaId) override { return network_; }
  void Serve(ReplicaId id, Replica& replica) override { network_.Connect(id, replica); }

 private:
  LocalTransport network_;
};

class SteadyGroupTest : public ::testing::Test {
 protected:
  LocalNetwork network_;
  SteadyGroup group_{network_};
};

TEST_F(SteadyGroupTest, ProposalsInSessionsAndTheirWayThroughFollowersAllocateNothing) {
  for (int i = 0; i < 150; ++i) group_.ProposeInSession();
  const Watch::Result result = group_.StrictestPhase([&] {
    for (int i = 0; i < 100; ++i) group_.ProposeInSession();
  });
  EXPECT_EQ(result.denied, 0u) << result.first_call_site;
  EXPECT_GE(result.threads, 4u) << "the caller's, and of each replica one";
  EXPECT_TRUE(group_.all_good());
}

TEST_F(SteadyGroupTest, ForwardedProposalsAllocateNothing) {
  for (int i = 0; i < 150; ++i) group_.ProposeInSession(2);
  const Watch::Result result = group_.StrictestPhase([&] {
    for (int i = 0; i < 100; ++i) group_.ProposeInSession(2);
  });
  EXPECT_EQ(result.denied, 0u) << result.first_call_site;
  EXPECT_GE(result.threads, 4u);
  EXPECT_TRUE(group_.all_good());
}

TEST_F(SteadyGroupTest, ReadsOnLeaderAndFollowerAllocateNothing) {
  for (int i = 0; i < 150; ++i) group_.Read(i % 3 + 1);
  const Watch::Result result = group_.StrictestPhase([&] {
    for (int i = 0; i < 300; ++i) group_.Read(i % 3 + 1);
  });
  EXPECT_EQ(result.denied, 0u) << result.first_call_site;
  EXPECT_GE(result.threads, 4u);
  EXPECT_TRUE(group_.all_good());
}

TEST_F(SteadyGroupTest, BlockingCallsAllocateNothing) {
  std::string request;  // of an unknown client, so that its outcome fits a short string
  EncodeSessionRequest({.id = RequestId{.client = ClientId{99}, .sequence = RequestSequence{1}},
                        .payload = kSteadyRequest},
                       request);
  const auto call = [&] {
    for (int i = 0; i < 100; ++i) {
      ASSERT_TRUE(ProposeAndWait(group_.replica(1), request).ok());
      ASSERT_TRUE(AwaitReadable(group_.replica(i % 3 + 1)).ok());
    }
  };
  call();
  const Watch::Result result = group_.StrictestPhase(call);
  EXPECT_EQ(result.denied, 0u) << result.first_call_site;
  EXPECT_GE(result.threads, 4u);
}

// Only the callers are counted, because this state machine allocates. Pools and queues grow until
// they reach their peak, so some phase is the first without an allocation.
TEST(SteadyCallersTest, ConcurrentCallersAndLargeRequestsAllocateNothing) {
  constexpr int kCallers = 8;
  ReplicaGroup group(
      {.size = 1, .configure = [](ReplicaConfig& config) { config.max_request_bytes = 8192; }});
  group.Start(1);
  Replica& leader = group.replica(group.Elect());
  const std::array<std::string, 3> requests = {"x", "y", std::string(5000, 'z')};
  std::atomic<uint64_t> allocations = 0;
  bool is_steady = false;
  std::barrier phase_end(kCallers, [&]() noexcept { is_steady = allocations.exchange(0) == 0; });
  std::vector<std::jthread> callers;
  while (callers.size() < kCallers) {
    callers.emplace_back([&] {
      for (int phase = 0; phase < 100 && !is_steady; ++phase) {
        memory::AllocationTracker tracker("blocking calls");
        for (const std::string& request : requests) {
          EXPECT_TRUE(ProposeAndWait(leader, request).ok());
          EXPECT_TRUE(AwaitReadable(leader).ok());
        }
        allocations += tracker.Finish().allocations;
        phase_end.arrive_and_wait();
      }
    });
  }
  callers.clear();
  EXPECT_TRUE(memory::AllocationTracker::Counting());
  EXPECT_TRUE(is_steady);
}

TEST_F(SteadyGroupTest, HeartbeatsOfAnIdleGroupAllocateNothing) {
  group_.Idle();
  const Watch::Result result = group_.StrictestPhase([&] { group_.Idle(); });
  EXPECT_EQ(result.denied, 0u) << result.first_call_site;
  EXPECT_GE(result.threads, 4u);
}

// The invalid neighbour: once per request is seen, in every phase.
TEST_F(SteadyGroupTest, OneAllocationPerRequestIsSeen) {
  for (int i = 0; i < 20; ++i) group_.ProposeInSession();
  group_.Waste();
  const Watch::Result result = group_.StrictestPhase([&] {
    for (int i = 0; i < 20; ++i) group_.ProposeInSession();
  });
  EXPECT_GE(result.denied, 20u);
  EXPECT_NE(result.first_call_site, "");
}

}  // namespace
}  // namespace blixard::raft
