// The in-process client, in a cluster that demands mutual TLS of everybody else.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstddef>
#include <memory>
#include <string>
#include <thread>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/synchronization/blocking_counter.h"
#include "absl/synchronization/notification.h"
#include "absl/time/clock.h"
#include "rpc/client/membership_client.h"
#include "tests/rpc/operations/operations_cluster.h"

namespace blixard::rpc {
namespace {

using Code = absl::StatusCode;

class LocalClientTest : public OperationsCluster {
 protected:
  void SetUp() override {
    options_.no_forwarding = true;  // does not apply
    StartEmpty();
    AddOwnedNode("a");
  }
};

TEST_F(LocalClientTest, EveryReplicaServesEveryKindOfCall) {
  for (size_t i = 0; i < 3; ++i) {
    SCOPED_TRACE(i == leader_ ? "leader" : "follower");
    TextClient client(servers_[i]->NewClient({}));
    const std::string name = absl::StrCat("name: 'v", i, "' ");
    const std::string vm = name + "resources { vcpu_milli: 1 memory_mib: 1 }";
    EXPECT_EQ(client.Do<v1::CreateVmRequest>(vm).placement().node_name(), "a");
    EXPECT_EQ(client.Code<v1::CreateVmRequest>(vm), Code::kAlreadyExists);
    EXPECT_EQ(client.Code<v1::CreateVmRequest>("name: '?'"), Code::kInvalidArgument);
    EXPECT_TRUE(
        client.Do<v1::CreateVmRequest>("name: 'huge' resources { vcpu_milli: 9000 memory_mib: 1 }")
            .has_no_fit());
    EXPECT_EQ(client.Do<v1::GetVmRequest>(name).vm().node_name(), "a");
    EXPECT_EQ(client.Do<v1::ExplainVmRequest>("vm { " + name + "}").suitable(), 1U);
    client.Do<v1::SetVmStateRequest>(name + "desired: VM_STATE_STOPPED");
    EXPECT_EQ(client.Do<v1::CheckCapacityRequest>("").domains(), 1U);
    EXPECT_EQ(client.placement().Ask(BatchNamed(absl::StrCat("batch", i))).value().results_size(),
              1);
  }
  operator_.reset();
  EXPECT_THAT(StopAndReadAudit("SetVmState"), testing::SizeIs(testing::Ge(3)));
}

TEST_F(LocalClientTest, WritesRunOnceAcrossALeaderChange) {
  constexpr int kVms = 2000;
  const std::unique_ptr<PlacementClient> client = servers_[leader_]->NewClient(
      {.attempt_timeout = absl::Minutes(1), .call_timeout = absl::Minutes(2)});
  absl::BlockingCounter open(kVms);
  const std::jthread transfer([to = follower() + 1, options = As("operator")] {
    EXPECT_EQ(
        MembershipClient(options.endpoints, absl::Minutes(1), options.tls).Transfer(to).value_or(0),
        to);
  });
  for (int i = 0; i < kVms; ++i) {
    client->CreateVm(VmNamed(absl::StrCat("v", i)),
                     [&](const absl::StatusOr<v1::CreateVmResponse>& response) {
                       EXPECT_EQ(response.status(), absl::OkStatus());
                       open.DecrementCount();
                     });
    if (i % 20 == 0) absl::SleepFor(absl::Milliseconds(5));
  }
  open.Wait();
  EXPECT_EQ(NodeOf("a").used().vcpu_milli(), kVms);
}

TEST_F(LocalClientTest, BurstWaitsInTheClientAndEndsWithTheReplica) {
  constexpr int kBurst = 12'000;  // about three times the limit of calls per client
  const std::unique_ptr<PlacementClient> client = servers_[leader_]->NewClient(
      {.attempt_timeout = absl::Minutes(1), .call_timeout = absl::Minutes(1)});
  for (const bool stops : {false, true}) {
    absl::Notification is_sent;
    absl::BlockingCounter open(kBurst);
    for (int i = 0; i < kBurst; ++i) {
      client->CreateVm(VmNamed(absl::StrCat("v", stops, i)), [&](const auto& response) {
        is_sent.WaitForNotification();
        EXPECT_TRUE(response.ok() || (stops && absl::IsUnavailable(response.status())));
        open.DecrementCount();
      });
    }
    is_sent.Notify();
    if (stops) servers_[leader_].reset();
    open.Wait();
    EXPECT_TRUE(stops || client->counters().retries == 0);
  }
}

TEST_F(LocalClientTest, WatchReportsChangesAndEndsWithTheReplica) {
  const std::unique_ptr<PlacementClient> client =
      servers_[follower()]->NewClient({.call_timeout = absl::Seconds(2)});
  absl::Notification has_seen;
  const std::jthread watcher([&] {
    const absl::Status end = client->Watch({}, [&](const v1::WatchResponse& response) {
      for (const v1::Change& change : response.changes()) {
        if (change.node_name() == "b") has_seen.Notify();
      }
      return true;
    });
    EXPECT_EQ(end.code(), Code::kUnavailable);
  });
  AddOwnedNode("b");
  has_seen.WaitForNotification();
  servers_[follower()].reset();
  EXPECT_EQ(client->CreateVm(VmNamed("late")).status().code(), Code::kUnavailable);
}

TEST_F(LocalClientTest, CallsTimeOutOrAreCancelledWithoutAQuorum) {
  const size_t survivor = follower();
  for (size_t i = 0; i < 3; ++i) {
    if (i != survivor) servers_[i].reset();
  }
  const auto hasty = servers_[survivor]->NewClient({.call_timeout = absl::Milliseconds(300)});
  EXPECT_EQ(hasty->CreateVm(VmNamed("v")).status().code(), Code::kDeadlineExceeded);
  const auto patient = servers_[survivor]->NewClient({.call_timeout = absl::Hours(1)});
  OperationsClient calls(*patient);
  const std::jthread caller([&] {
    EXPECT_EQ(calls.Ask(FromText<v1::DrainNodeRequest>("name: 'a'")).status().code(),
              Code::kCancelled);
  });
  absl::SleepFor(absl::Milliseconds(100));
  calls.Cancel();
}

}  // namespace
}  // namespace blixard::rpc
