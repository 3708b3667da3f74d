// CreateVm does not allocate in steady state, from the leader's socket to the logs and state
// machines of three replicas (docs/grpc_server.md#allocations).
//
// Every thread of the process counts, except the client's. Timers, snapshots, segment rollover and
// the growth of pools and tables do allocate, but not per request. Instead of exempting their call
// sites, the test repeats rounds of kCalls consecutive calls until one has no allocation at all.
// Code that allocates even once per kCalls calls therefore fails it. Slow timers wait for the end
// of a round, because on a busy machine no round would fit between two of them.
#include <dlfcn.h>
#include <gtest/gtest.h>

#include <cstddef>
#include <cstdint>
#include <iostream>
#include <map>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "memory_optimization/allocation_report.h"
#include "memory_optimization/allocation_switch.h"
#include "memory_optimization/allocation_tracker.h"
#include "memory_optimization/tracker/allocation_symbols.h"
#include "scheduler/replicated/store/change_feed.h"
#include "tests/rpc/service/prepared_client.h"
#include "tests/rpc/service/service_cluster.h"
#include "tests/rpc/service/timer_hold.h"

namespace blixard::rpc {
namespace {

constexpr size_t kCalls = 500;
constexpr size_t kInFlight = 8;
constexpr size_t kWarmUpInFlight = 64;
constexpr int kMaxRounds = 300;

// All strings are too long for the small-string optimization.
constexpr char kTenant[] = "tenant-with-a-long-name";
constexpr char kGroup[] = "group-with-a-long-name";
constexpr char kZoneKey[] = "topology.example.com/zone";

std::string Zone(uint64_t number) { return absl::StrCat("availability-zone-", number % 3); }

void SelectZones(v1::LabelExpression& selector, uint64_t zones) {
  selector.set_key(kZoneKey);
  for (uint64_t i = 0; i < zones; ++i) selector.add_values(Zone(i));
}

// g++ 12 warns falsely when the map makes a long key from a literal.
void SetLabel(google::protobuf::Map<std::string, std::string>& labels, const std::string& key,
              const std::string& value) {
  labels[key] = value;
}

// Of five requests, three have a group, a selector, three labels and their own lifetime. One has
// only a size, and one has other constraints.
v1::CreateVmRequest NumberedVm(uint64_t number) {
  v1::CreateVmRequest vm = VmNamed(absl::StrCat("virtual-machine-", number), kTenant);
  if (number % 5 == 1) return vm;
  v1::VmNeeds& needs = *vm.mutable_needs();
  needs.set_lifetime_s(static_cast<uint32_t>(3600 + number));
  SetLabel(*vm.mutable_labels(), "example.com/instance", vm.name());
  if (number % 5 == 3) {
    SelectZones(*needs.add_preferred()->mutable_expression(), 1);
    needs.add_tolerations()->set_key("example.com/maintenance");
    return vm;
  }
  needs.add_groups(kGroup);
  SelectZones(*needs.add_required(), 3);
  SetLabel(*vm.mutable_labels(), "example.com/component", "frontend-web-server");
  SetLabel(*vm.mutable_labels(), "example.com/environment", "production-europe");
  return vm;
}

using Stack = std::vector<uintptr_t>;
using CountsByStack = std::map<Stack, uint64_t>;

CountsByStack CollectCounts() {
  const memory::AllocationReport report = memory::CollectAllocationReport();
  EXPECT_EQ(report.without_note, 0U);
  CountsByStack counts;
  for (const memory::AllocationSite& site : report.sites) counts[site.frames] += site.allocations;
  return counts;
}

// The path of the program or shared library that contains `address`.
const char* BinaryOf(uintptr_t address) {
  Dl_info info = {};
  // NOLINTNEXTLINE(performance-no-int-to-ptr): the tracker stores return addresses as integers.
  return dladdr(reinterpret_cast<void*>(address), &info) == 0 ? "" : info.dli_fname;
}

std::string Describe(const CountsByStack& sites) {
  memory::internal::Symbols symbols;
  std::string text;
  for (const auto& [stack, count] : sites) {
    absl::StrAppend(&text, count, " allocations at ", stack.empty() ? "" : BinaryOf(stack.front()),
                    "\n");
    for (const uintptr_t frame : stack) absl::StrAppend(&text, "    ", symbols.Of(frame), "\n");
  }
  return text;
}

// The allocations of the three replicas in one round.
struct Round {
  uint64_t in_openssl = 0;
  uint64_t elsewhere = 0;
  CountsByStack sites = {};  // of `elsewhere`
};

class CreateVmAllocationTest : public ServiceCluster {
 protected:
  void StartWithTls() {
    Secure();
    SetTokenRole(absl::StrCat("tenant:", kTenant));
    options_.audit_log.clear();
    StartWithNodes(WithCertificate("setup", "operator"));
  }

  void StartWithNodes(const TlsFiles& tls) {
    // Frequent snapshots end the growth of the log during the warm-up.
    options_.snapshot_log_mib = 1;
    options_.retained_log_mib = 1;
    Start();
    PreparedClient client(ports_[leader_].address(), tls);
    for (uint64_t i = 0; i < 12; ++i) {
      v1::RegisterNodeRequest node;
      node.set_name(absl::StrCat("node-with-a-long-name-", i));
      node.mutable_capacity()->set_vcpu_milli(1000);
      node.mutable_capacity()->set_memory_mib(1000);
      SetLabel(*node.mutable_traits()->mutable_labels(), kZoneKey, Zone(i));
      client.Prepare("RegisterNode", node);
    }
    v1::SetGroupRequest group;
    group.set_name(kGroup);
    v1::GroupRule& rule = *group.add_rules();
    rule.set_kind(v1::GroupRule::SPREAD);
    rule.set_key(kZoneKey);
    client.Prepare("SetGroup", group);
    // The tenant and the group keep a VM between rounds.
    client.Prepare("CreateVm", NumberedVm(0));
    ASSERT_EQ(client.Run(1), 1U);
  }

  Round BestRound(const TlsFiles& tls) {
    PreparedClient client(ports_[leader_].address(), tls);
    WarmUp(client);
    Round best = RunRound(client, kInFlight);
    int rounds = 1;
    uint64_t total = best.elsewhere;
    for (; rounds < kMaxRounds && best.elsewhere > 0; ++rounds) {
      Round round = RunRound(client, kInFlight);
      total += round.elsewhere;
      if (round.elsewhere < best.elsewhere) best = std::move(round);
    }
    std::cout << "best of " << rounds << " rounds of " << kCalls << " calls: " << best.in_openssl
              << " allocations in OpenSSL, " << best.elsewhere << " elsewhere; " << total
              << " elsewhere in all rounds\n";
    return best;
  }

 private:
  // The change feed grows until it has wrapped around.
  void WarmUp(PreparedClient& client) {
    if (sequence_ > 0) return;
    EXPECT_GT(RunRound(client, kWarmUpInFlight).elsewhere, 0U) << "the tracker must see growth";
    v1::CreateVmRequest vm = VmNamed("warm-up", kTenant);
    v1::DeleteVmRequest deletion;
    deletion.set_name(vm.name());
    deletion.set_tenant(kTenant);
    while (sequence_ < scheduler::kKeptChanges) {
      const uint64_t answered = sequence_;
      for (size_t i = 0; i < kCalls; ++i) {
        *vm.mutable_request_id() = NextId(answered);
        client.Prepare("CreateVm", vm);
        *deletion.mutable_request_id() = NextId(answered);
        client.Prepare("DeleteVm", deletion);
      }
      client.Run(kCalls);
    }
  }

  // Deletes its VMs after the measurement, so that the state stops growing.
  Round RunRound(PreparedClient& client, size_t in_flight) {
    const uint64_t answered = sequence_;
    std::vector<v1::DeleteVmRequest> deletions(kCalls);
    for (v1::DeleteVmRequest& deletion : deletions) {
      v1::CreateVmRequest vm = NumberedVm(sequence_ + 1);
      *vm.mutable_request_id() = NextId(answered);
      client.Prepare("CreateVm", vm);
      deletion.set_name(vm.name());
      deletion.set_tenant(vm.tenant());
    }
    Round round = Measure(client, in_flight);
    for (v1::DeleteVmRequest& deletion : deletions) {
      *deletion.mutable_request_id() = NextId(answered);
      client.Prepare("DeleteVm", deletion);
    }
    client.Run(in_flight);
    AwaitFollowers();
    return round;
  }

  Round Measure(PreparedClient& client, size_t in_flight) {
    const TimerHold hold;
    CountsByStack before = CollectCounts();
    EXPECT_TRUE(
        SetAllocationTracking(memory::AllocationTracking::kAllSites, {.max_frames = 12}).ok());
    memory::AllocationTracker tracker("client");
    const size_t placed = client.Run(in_flight);
    AwaitFollowers();
    const uint64_t by_client = tracker.Finish().allocations;
    EXPECT_TRUE(SetAllocationTracking(memory::AllocationTracking::kCounts).ok());
    EXPECT_EQ(placed, kCalls);
    Round round;
    for (const auto& [stack, total] : CollectCounts()) {
      const uint64_t count = total - before[stack];
      if (count == 0) continue;
      if (!stack.empty() && absl::StrContains(BinaryOf(stack.front()), "libcrypto")) {
        round.in_openssl += count;
      } else {
        round.elsewhere += count;
        round.sites[stack] = count;
      }
    }
    EXPECT_GE(round.in_openssl, by_client) << "the client allocates only in OpenSSL";
    round.in_openssl -= by_client;
    return round;
  }

  void AwaitFollowers() const {
    const raft::LogIndex applied = servers_[leader_]->applied_index();
    for (const auto& server : servers_) {
      while (server->applied_index() < applied) std::this_thread::yield();
    }
  }

  v1::RequestId NextId(uint64_t answered) {
    v1::RequestId id;
    id.set_client_id(7);
    id.set_sequence(++sequence_);
    id.set_answered_through(answered);
    id.set_repeat_seconds(30);
    return id;
  }

  uint64_t sequence_ = 0;
};

TEST_F(CreateVmAllocationTest, NoReplicaAllocates) {
  StartWithNodes({});
  const Round round = BestRound({});
  EXPECT_EQ(round.elsewhere + round.in_openssl, 0U) << Describe(round.sites);
}

TEST_F(CreateVmAllocationTest, OnlyOpenSslAllocatesUnderTls) {
  StartWithTls();
  const Round certificate =
      BestRound(WithCertificate("client-with-a-long-name", absl::StrCat("tenant:", kTenant)));
  EXPECT_EQ(certificate.elsewhere, 0U) << Describe(certificate.sites);
  const Round token = BestRound(WithToken());
  EXPECT_EQ(token.elsewhere, 0U) << Describe(token.sites);
}

}  // namespace
}  // namespace blixard::rpc
