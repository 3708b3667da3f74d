// The allocation promise with default settings (docs/grpc_server.md#allocations): the average over
// a long run, with its snapshots and timers.
//
// One replica runs in this process, where every thread counts, and two others are blixardd.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <csignal>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <iostream>
#include <memory>
#include <semaphore>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "memory_optimization/allocation_report.h"
#include "memory_optimization/allocation_tracker.h"
#include "rpc/client/membership_client.h"
#include "rpc/client/placement_client.h"
#include "rpc/daemon/dev_cluster.h"
#include "rpc/daemon/embedded_service.h"
#include "tests/raft/storage/volatile_directory.h"
#include "tests/rpc/service/prepared_client.h"
#include "tests/rpc/service/service_cluster.h"

namespace blixard::rpc {
namespace {

constexpr size_t kMeasuredCalls = 200'000;
constexpr size_t kCallsInFlight = 64;
constexpr size_t kVmsPerWave = 1000;
// The target is 0.01, but timers and the number of log entries depend on the machine's load. One
// allocation per log entry would still exceed this.
constexpr double kMaxPerCall = 0.03;
// A third of the target for all replicas. In these shorter runs, one snapshot weighs more.
constexpr double kMaxPerForwardedCall = 0.33;
// Twice the documented duration of a run. Timers count in full for this long.
constexpr absl::Duration kCountedTime = absl::Seconds(40);

// The allocations of an idle replica in `time`. The lower of two samples excludes a late snapshot.
double EstimateTimerAllocations(absl::Duration time) {
  constexpr absl::Duration kTimerPeriod = absl::Seconds(3);
  // A documented run allocates at most 130 times per second in total. More is a regression.
  uint64_t fewest = 130 * absl::ToInt64Seconds(kTimerPeriod);
  for (int sample = 0; sample < 2; ++sample) {
    const uint64_t before = memory::CollectAllocationReport().totals.allocations;
    absl::SleepFor(kTimerPeriod);
    const uint64_t count = memory::CollectAllocationReport().totals.allocations - before;
    fewest = std::min(fewest, count);
  }
  return static_cast<double>(fewest) * absl::FDivDuration(time, kTimerPeriod);
}

// A wave creates VMs with 32 labels, and then deletes them.
class DefaultSettingsAllocationTest : public testing::Test {
 protected:
  void SetUp() override {
    EmbeddedServiceOptions options = {.id = raft::ReplicaId{1}, .reuse_port = true};
    for (const DevCluster::Member& member : cluster_->members()) {
      options.peers[raft::ReplicaId{member.id}] = addresses_.emplace_back(member.address);
    }
    v1::RegisterNodeRequest node;
    node.set_name("n1");
    node.mutable_capacity()->set_vcpu_milli(kVmsPerWave + 1);
    node.mutable_capacity()->set_memory_mib(kVmsPerWave + 1);
    ASSERT_TRUE(
        PlacementClient::Create({.endpoints = addresses_}).value()->RegisterNode(node).ok());
    cluster_->Signal(1, SIGTERM);
    ASSERT_TRUE(cluster_->Wait(1, absl::Minutes(1)).has_value());
    options.data_directory = cluster_->members()[0].data_directory;
    service_ = EmbeddedService::Start(options, nullptr).value();

    for (size_t i = 0; i < kVmsPerWave; ++i) {
      v1::CreateVmRequest& vm =
          creations_.emplace_back(VmNamed(absl::StrCat("virtual-machine-", i)));
      for (int label = 0; label < 32; ++label) {
        (*vm.mutable_labels())[absl::StrCat("example.com/label-", label)] =
            absl::StrCat("a-long-label-value-", label == 0 ? i : i % 7);
      }
      deletions_.emplace_back().set_name(vm.name());
    }
  }

  void Elect(uint64_t id) const {
    ASSERT_TRUE(Eventually([&] {
      MembershipClient(addresses_, absl::Seconds(10)).Transfer(id).IgnoreError();
      return service_->leader() == raft::ReplicaId{id};
    }));
    // A new leader refuses writes at first, and PreparedClient does not retry.
    ASSERT_TRUE(service_->NewClient()->CreateVm(VmNamed("first")).ok());
  }

  // Returns the allocations per call, after a warm-up of as many. `wave` returns those of its
  // allocations that do not count.
  static double Measure(const char* name, size_t calls, const auto& wave) {
    double per_call = 0;
    absl::Time start;
    for (int run = 0; run < 2; ++run) {
      start = absl::Now();
      uint64_t before = memory::CollectAllocationReport().totals.allocations;
      for (size_t done = 0; done < calls; done += 2 * kVmsPerWave) before += wave();
      per_call =
          static_cast<double>(memory::CollectAllocationReport().totals.allocations - before) /
          static_cast<double>(calls);
    }
    std::cout << name << ": " << per_call << " allocations per call\n";
    const absl::Duration delay = absl::Now() - start - kCountedTime;
    if (per_call >= kMaxPerCall && delay > absl::ZeroDuration()) {
      per_call -= EstimateTimerAllocations(delay) / static_cast<double>(calls);
      std::cout << name << ": " << per_call << " without the timers of the last " << delay << "\n";
    }
    return per_call;
  }

  double MeasureSocket(const char* name, size_t calls, uint64_t id) {
    PreparedClient client(addresses_[id - 1], {});
    return Measure(name, calls, [&] {
      memory::AllocationTracker own("client");
      Prepare(client, "CreateVm", creations_);
      EXPECT_EQ(client.Run(kCallsInFlight), kVmsPerWave);
      Prepare(client, "DeleteVm", deletions_);
      client.Run(kCallsInFlight);
      return own.Finish().allocations;
    });
  }

  // The calling thread counts too.
  double MeasureInProcess(const char* name, size_t calls) {
    const std::unique_ptr<PlacementClient> client = service_->NewClient();
    const auto done = [this](const auto& response) {
      EXPECT_TRUE(response.ok());
      free_calls_.release();
    };
    return Measure(name, calls, [&] {
      SendAll(creations_, [&](const auto& request) { client->CreateVm(request, done); });
      SendAll(deletions_, [&](const auto& request) { client->DeleteVm(request, done); });
      return 0;
    });
  }

 private:
  void Prepare(PreparedClient& client, absl::string_view method, auto& requests) {
    const uint64_t answered = sequence_;
    for (auto& request : requests) {
      v1::RequestId& id = *request.mutable_request_id();
      id.set_client_id(7);
      id.set_sequence(++sequence_);
      id.set_answered_through(answered);
      id.set_repeat_seconds(30);
      client.Prepare(method, request);
    }
  }

  void SendAll(const auto& requests, const auto& send) {
    for (const auto& request : requests) {
      free_calls_.acquire();
      send(request);
    }
    for (size_t i = 0; i < kCallsInFlight; ++i) free_calls_.acquire();
    free_calls_.release(kCallsInFlight);
  }

  const VolatileDirectory directory_;
  const std::unique_ptr<DevCluster> cluster_ =
      DevCluster::Start({.data_directory = directory_.path(), .program = "rpc/daemon/blixardd"},
                        nullptr)
          .value();
  std::vector<std::string> addresses_;
  std::unique_ptr<EmbeddedService> service_;
  std::vector<v1::CreateVmRequest> creations_;
  std::vector<v1::DeleteVmRequest> deletions_;
  std::counting_semaphore<> free_calls_{kCallsInFlight};
  uint64_t sequence_ = 0;
};

TEST_F(DefaultSettingsAllocationTest, Leader) {
  Elect(1);
  EXPECT_LT(MeasureSocket("leader", kMeasuredCalls, 1), kMaxPerCall);
  EXPECT_LT(MeasureSocket("leader of forwarded calls", kMeasuredCalls / 20, 2),
            kMaxPerForwardedCall);
}

TEST_F(DefaultSettingsAllocationTest, LeaderAndItsInProcessClient) {
  Elect(1);
  EXPECT_LT(MeasureInProcess("leader and in-process client", kMeasuredCalls), kMaxPerCall);
}

TEST_F(DefaultSettingsAllocationTest, Follower) {
  Elect(2);
  EXPECT_LT(MeasureSocket("follower", kMeasuredCalls, 2), kMaxPerCall);
  EXPECT_LT(MeasureSocket("forwarding follower", kMeasuredCalls / 20, 1), kMaxPerForwardedCall);
}

}  // namespace
}  // namespace blixard::rpc
