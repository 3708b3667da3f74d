// What a cluster daemon gets from EmbeddedService and EmbeddedAgent.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/synchronization/notification.h"
#include "absl/time/clock.h"
#include "agent/embedded_agent.h"
#include "rpc/client/replica_client.h"
#include "rpc/daemon/embedded_service.h"
#include "rpc/daemon/reserved_port.h"
#include "tests/raft/storage/volatile_directory.h"
#include "tests/rpc/operations/operations_cluster.h"

namespace blixard::rpc {
namespace {

using Code = absl::StatusCode;
using scheduler::PlacementReason;
using scheduler::PluginNode;
using scheduler::PluginRequest;
using testing::HasSubstr;

// Has only the required methods.
class MinimalHypervisor final : public agent::Hypervisor {
 public:
  absl::StatusOr<agent::Host> ReadHost() const override {
    return agent::Host{.vcpu_milli = 8000, .memory_mib = 8192};
  }
  absl::StatusOr<agent::ActiveGuests> ListActive() override {
    const std::lock_guard lock(mutex_);
    return guests_;
  }
  absl::StatusOr<agent::Guest> Inspect(const agent::Assignment& guest) override {
    return agent::Guest{.state = ListActive()->contains(guest.vm) ? agent::GuestState::kRunning
                                                                  : agent::GuestState::kStopped};
  }
  absl::Status Start(const agent::Assignment& guest) override {
    const std::lock_guard lock(mutex_);
    guests_[guest.vm] = ++starts_;
    return absl::OkStatus();
  }
  absl::Status Shutdown(agent::VmId vm) override { return Kill(vm); }
  absl::Status Kill(agent::VmId vm) override {
    const std::lock_guard lock(mutex_);
    guests_.erase(vm);
    return absl::OkStatus();
  }

 private:
  std::mutex mutex_;
  agent::ActiveGuests guests_;
  int64_t starts_ = 0;
};

// What callbacks have reported. Thread-safe.
class EventLog {
 public:
  void Add(std::string event) {
    const std::lock_guard lock(mutex_);
    events_.push_back(std::move(event));
  }
  std::vector<std::string> Get() {
    const std::lock_guard lock(mutex_);
    return events_;
  }
  bool Has(const std::string& event) { return std::ranges::contains(Get(), event); }

 private:
  std::mutex mutex_;
  std::vector<std::string> events_;
};

class EmbeddedClusterTest : public testing::Test {
 protected:
  void Start(size_t replicas) {
    for (size_t i = 0; i < replicas; ++i) {
      ports_.push_back(ReservedPort::Take().value());
      options_.peers[raft::ReplicaId{i + 1}] = ports_.back().address();
    }
    for (size_t i = 0; i < replicas; ++i) {
      options_.id = raft::ReplicaId{i + 1};
      options_.data_directory = absl::StrCat(directory_.path(), "/", i);
      services_.push_back(EmbeddedService::Start(options_, on_failure_).value());
    }
    client_.emplace(services_[0]->NewClient());
    ASSERT_TRUE(
        Eventually([&] { return client_->Try<v1::PauseFencingRequest>("resume: true").ok(); }));
  }

  void AddNode(const std::string& name, const std::string& more = "") {
    client_->Do<v1::RegisterNodeRequest>(
        "name: '" + name + "' capacity { vcpu_milli: 8000 memory_mib: 8192 } " + more);
  }
  static std::string Vm(const std::string& name) {
    return "name: '" + name + "' resources { vcpu_milli: 1000 memory_mib: 1 } ";
  }
  v1::Operation Current(const v1::OperationResponse& started) {
    return client_->Do<v1::GetOperationRequest>(absl::StrCat("id: ", started.operation().id()))
        .operation();
  }
  bool Says(const v1::OperationResponse& started, const std::string& reason) {
    return Eventually([&] { return Current(started).reason().find(reason) != std::string::npos; });
  }
  bool Runs(const std::string& name, const std::string& node) {
    return Eventually([&] {
      const v1::Vm vm = client_->Do<v1::GetVmRequest>("name: '" + name + "'").vm();
      return vm.node_name() == node && vm.status().observed() == v1::VM_STATE_RUNNING;
    });
  }
  std::unique_ptr<agent::EmbeddedAgent> StartAgent(const std::string& node,
                                                   agent::Hypervisor& hypervisor) {
    auto started = agent::EmbeddedAgent::Start(client_->placement(), hypervisor,
                                               {.node = node, .migration_address = node})
                       .value();
    EXPECT_TRUE(Eventually([&] {
      const auto got = client_->Try<v1::GetNodeRequest>("name: '" + node + "'");
      return got.ok() && got->node().status().incarnation() > 0;
    }));
    return started;
  }

  EventLog events_;
  std::atomic<bool> is_open_ = false;  // a daemon's own data
  const VolatileDirectory directory_;
  std::vector<ReservedPort> ports_;
  EmbeddedServiceOptions options_ = {.reuse_port = true};
  std::function<void(const absl::Status&)> on_failure_;
  std::vector<std::unique_ptr<EmbeddedService>> services_;
  std::optional<TextClient> client_;
};

TEST_F(EmbeddedClusterTest, ThrowingScoreFailsOnlyItsRequest) {
  options_.scores = {
      [](const scheduler::Fleet& fleet, scheduler::NodeId node, const scheduler::VmSpec&) {
        return std::stof(
            std::string(*fleet.attributes(scheduler::Fleet::RowOf(node)).FindLabel("price")));
      }};
  Start(3);
  AddNode("a", "traits { labels { key: 'price' value: 'none' } }");
  const std::string cause = "a custom score failed on node \"a\": it threw an exception: stof";
  const absl::Status created = client_->Try<v1::CreateVmRequest>(Vm("v")).status();
  EXPECT_EQ(created.code(), Code::kFailedPrecondition);
  EXPECT_THAT(created.ToString(), HasSubstr(cause));
  EXPECT_THAT(client_->Try<v1::ExplainVmRequest>("vm {" + Vm("v") + "}").status().ToString(),
              HasSubstr(cause));
  EXPECT_THAT(client_->Try<v1::SubmitVmsRequest>("vms {" + Vm("v") + "}").status().ToString(),
              HasSubstr(cause));
  const auto batch = client_->Do<v1::PlaceVmsRequest>("vms {" + Vm("v") + "}");
  EXPECT_EQ(batch.results().at(0).outcome(), v1::VM_OUTCOME_PLUGIN_FAILED);
  EXPECT_THAT(batch.plugin_error(), HasSubstr(cause));
  client_->Do<v1::RemoveNodeRequest>("name: 'a'");
  AddNode("b", "traits { labels { key: 'price' value: '-3' } }");
  EXPECT_EQ(client_->Do<v1::CreateVmRequest>(Vm("v")).placement().node_name(), "b");
}

TEST_F(EmbeddedClusterTest, PluginsSeeTheRequestAndAreNamed) {
  options_.plugins = {
      {.name = "licence",
       .filter =
           [this](const PluginRequest& request, const PluginNode&) {
             events_.Add(absl::StrCat(
                 request.tenant, " ", request.name, " ", request.FindLabel("app").value_or(""), " ",
                 request.source_node, request.reason == PlacementReason::kDrain ? " drain" : ""));
             return request.tenant != "red";
           },
       .score = [](const PluginRequest&,
                   const PluginNode& node) { return node.name() == "b" ? 0.0F : 9.0F; }}};
  Start(1);
  AddNode("a");
  AddNode("b");
  const std::string web = Vm("web") + "labels { key: 'app' value: 'shop' } ";
  EXPECT_EQ(client_->Do<v1::CreateVmRequest>(web + "tenant: 'blue'").placement().node_name(), "b");
  EXPECT_TRUE(events_.Has("blue web shop "));
  client_->Do<v1::DrainNodeRequest>("name: 'b'");
  EXPECT_TRUE(Eventually([&] { return events_.Has("blue web shop b drain"); }));

  const v1::NoFit refusal = client_->Do<v1::CreateVmRequest>(web + "tenant: 'red'").no_fit();
  EXPECT_EQ(refusal.filters().at(0).name(), "licence");
  const std::string slot = "tenant: 'red' count: 1 seconds: 9 slot {" + Vm("slot") + "}";
  EXPECT_THAT(client_->Try<v1::ReserveCapacityRequest>(slot).status().ToString(),
              HasSubstr("licence"));
  EXPECT_EQ(client_->Do<v1::ExplainVmRequest>("tenant: 'red' page_size: 1 vm {" + web + "}")
                .nodes()
                .at(0)
                .filter(),
            "licence");
  EXPECT_THAT(
      client_->Do<v1::ExplainVmRequest>("best: 1 vm {" + web + "}").best().at(0).DebugString(),
      HasSubstr("licence"));
}

TEST_F(EmbeddedClusterTest, RefreshWakesPendingVmsAndBlockedDrains) {
  options_.plugins = {
      {.name = "window",
       .filter = [this](const PluginRequest&,
                        const PluginNode& node) { return is_open_ || node.name() == "a"; },
       .cache_key = [](const PluginRequest&) { return ""; }}};
  Start(1);
  AddNode("a");
  AddNode("b");
  client_->Do<v1::CreateVmRequest>(Vm("old"));
  const auto drain = client_->Do<v1::DrainNodeRequest>("name: 'a'");
  const auto pending = client_->Do<v1::SubmitVmsRequest>("wait: true vms {" + Vm("new") + "}");
  EXPECT_TRUE(Says(drain, "rejected by filter \"window\""));
  EXPECT_TRUE(Says(pending, "rejected by filter \"window\""));
  is_open_ = true;
  services_[0]->RefreshPlugins();
  EXPECT_TRUE(Eventually([&] { return Current(pending).state() == v1::Operation::SUCCEEDED; }));
  EXPECT_TRUE(Eventually([&] {
    return client_->Try<v1::ConfirmStepRequest>("name: 'old'").ok() &&
           Current(drain).state() == v1::Operation::SUCCEEDED;
  }));
  EXPECT_EQ(client_->Do<v1::ExplainVmRequest>("vm {" + Vm("v") + "}").suitable(), 1U);
}

TEST_F(EmbeddedClusterTest, LeadershipCallbackFollowsAHandOver) {
  std::atomic<EmbeddedService*> leader = nullptr;
  options_.on_leadership = [&](EmbeddedService& service, const Leadership& leadership) {
    if (leadership.is_self) leader = &service;
    EmbeddedService* self = &service;
    if (!leadership.is_self) leader.compare_exchange_strong(self, nullptr);
  };
  Start(3);
  for (int round = 0; round < 2; ++round) {
    const auto find = [&] {
      return std::ranges::find(services_, leader.load(), &std::unique_ptr<EmbeddedService>::get);
    };
    EXPECT_TRUE(Eventually([&] { return find() != services_.end(); }));
    if (const auto found = find(); found != services_.end()) services_.erase(found);
  }
  services_.clear();
  EXPECT_EQ(leader, nullptr) << "a replica that stops reports that it no longer leads";
}

TEST_F(EmbeddedClusterTest, SlowChangeCallbackDelaysNoWriteAndMissesNothing) {
  absl::Notification resume;
  options_.on_changes = [&](EmbeddedService& service, const CommittedChanges& committed) {
    resume.WaitForNotification();
    EXPECT_FALSE(committed.is_gap);
    for (const v1::Change& change : committed.changes) {
      if (change.kind() == v1::Change::VM) events_.Add(change.vm_name());
    }
    service.NewClient()->ListNodes({}).IgnoreError();  // must not deadlock
    throw std::runtime_error("only logged");
  };
  Start(1);
  AddNode("a");
  std::vector<std::string> names;
  for (int i = 0; i < 50; ++i)
    EXPECT_TRUE(
        client_->placement().CreateVm(VmNamed(names.emplace_back(absl::StrCat("v", i)))).ok());
  resume.Notify();
  EXPECT_TRUE(Eventually([&] { return events_.Has(names.back()); }));
  EXPECT_EQ(events_.Get(), names);
  services_.clear();
}

TEST_F(EmbeddedClusterTest, LeaderIsPublishedBeforeItsCallback) {
  options_.on_leadership = [this](EmbeddedService& service, const Leadership& leadership) {
    if (leadership.is_self)
      events_.Add(service.leader() == leadership.leader ? "current" : "stale");
  };
  Start(1);
  ASSERT_TRUE(Eventually([&] { return !events_.Get().empty(); }));
  EXPECT_FALSE(events_.Has("stale"));
}

TEST_F(EmbeddedClusterTest, ChangeCallbackReachesTheIndexOfAListing) {
  std::atomic<uint64_t> reported = 0;
  options_.on_changes = [&](EmbeddedService&, const CommittedChanges& committed) {
    EXPECT_LT(reported.exchange(committed.applied_index), committed.applied_index);
  };
  Start(1);
  for (int vms = 1; vms <= 2; ++vms) {
    client_->Do<v1::SetQuotaRequest>(absl::StrCat("tenant: 'red' quota { vms: ", vms, " }"));
    const uint64_t listed = client_->Do<v1::ListNodesRequest>("").applied_index();
    EXPECT_TRUE(Eventually([&] { return reported >= listed; }));
  }
  services_.clear();
}

// Only a lower bound on the time, which a slow machine cannot break.
TEST_F(EmbeddedClusterTest, ChangeCallbackThatAlwaysWritesDoesNotSpin) {
  std::atomic<int> progress_calls = 0;
  options_.on_changes = [&](EmbeddedService& service, const CommittedChanges& committed) {
    if (committed.changes.empty()) ++progress_calls;
    TextClient(service.NewClient())
        .Try<v1::SetQuotaRequest>("tenant: 'red' quota { vms: 1 }")
        .IgnoreError();
  };
  Start(1);
  const auto start = std::chrono::steady_clock::now();
  const int before = progress_calls;
  EXPECT_TRUE(Eventually([&] { return progress_calls >= before + 8; }));
  EXPECT_GE(std::chrono::steady_clock::now() - start, std::chrono::milliseconds(600));
  services_.clear();
}

TEST_F(EmbeddedClusterTest, ChangeCallbackReportsASnapshotThatNoEntryFollows) {
  options_.snapshot_entries = 1;
  options_.retained_log_mib = 0;
  Start(3);
  services_.pop_back();
  for (int i = 0; i < 20; ++i) AddNode(absl::StrCat("n", i));
  const uint64_t listed = client_->Do<v1::ListNodesRequest>("").applied_index();
  options_.on_changes = [this, listed](EmbeddedService&, const CommittedChanges& committed) {
    if (committed.applied_index >= listed) events_.Add("current");
  };
  services_.push_back(EmbeddedService::Start(options_, nullptr).value());
  EXPECT_TRUE(Eventually([&] { return events_.Has("current"); }));
}

TEST_F(EmbeddedClusterTest, ReusedChangesEqualThoseOfAWatch) {
  options_.on_changes = [this](EmbeddedService&, const CommittedChanges& committed) {
    for (const v1::Change& change : committed.changes) events_.Add(change.ShortDebugString());
  };
  Start(1);
  AddNode("a");
  client_->Do<v1::CreateVmRequest>(Vm("v") + "tenant: 'red'");
  client_->Do<v1::DrainNodeRequest>("name: 'a'");
  client_->Do<v1::SubmitVmsRequest>("wait: true vms {" + Vm("w") + "}");
  AddNode("b");
  const uint64_t listed = client_->Do<v1::ListNodesRequest>("").applied_index();
  std::vector<std::string> watched;
  const auto add = [&](const v1::WatchResponse& response) {
    for (const v1::Change& change : response.changes())
      watched.push_back(change.ShortDebugString());
    return response.applied_index() < listed;
  };
  ASSERT_TRUE(
      client_->placement().Watch(FromText<v1::WatchRequest>("include_status: true"), add).ok());
  ASSERT_TRUE(Eventually([&] { return events_.Get().size() >= watched.size(); }));
  std::vector<std::string> reported = events_.Get();
  reported.resize(watched.size());
  EXPECT_EQ(reported, watched);
}

TEST_F(EmbeddedClusterTest, IsNotLiveAfterAFailure) {
  on_failure_ = [this](const absl::Status&) {
    events_.Add("failed");
    throw std::runtime_error("only logged");
  };
  Start(1);
  std::filesystem::rename(options_.data_directory, directory_.path() + "/moved");
  ASSERT_TRUE(Eventually([&] { return events_.Has("failed"); }));
  EXPECT_FALSE(services_[0]->IsLive());
}

TEST_F(EmbeddedClusterTest, ShutdownEndsTheCallsOfTheFenceCallback) {
  options_.fence = [this](const FenceRequest&) {
    events_.Add("fencing");
    absl::Status listed;
    while (listed.ok()) listed = client_->Try<v1::ListNodesRequest>("").status();
    EXPECT_EQ(listed.code(), Code::kUnavailable) << "the call must not wait for its timeout";
    return listed;
  };
  Start(1);
  client_->Do<v1::UpdateSettingsRequest>("settings { lease_seconds: 2 mass_failure_percent: 100 }");
  MinimalHypervisor host;
  auto failing = StartAgent("a", host);
  client_->Do<v1::CreateVmRequest>(Vm("v"));
  failing.reset();
  EXPECT_TRUE(Eventually([&] { return events_.Has("fencing"); }));
  services_.clear();
}

TEST_F(EmbeddedClusterTest, VmsRecoverOnlyAfterTheFenceCallbackSucceeds) {
  options_.fence = [this](const FenceRequest& request) {
    events_.Add(request.node);
    return is_open_ ? absl::OkStatus() : throw std::runtime_error("no power switch");
  };
  Start(1);
  client_->Do<v1::UpdateSettingsRequest>("settings { lease_seconds: 2 mass_failure_percent: 100 }");
  std::array<MinimalHypervisor, 2> hosts;
  auto failing = StartAgent("a", hosts[0]);
  client_->Do<v1::SubmitVmsRequest>("options { template_name: 'any' } vms {" + Vm("v") + "}");
  ASSERT_TRUE(Runs("v", "a"));
  const auto spare = StartAgent("b", hosts[1]);
  failing.reset();
  ASSERT_TRUE(Eventually([&] { return events_.Has("a"); }));
  EXPECT_TRUE(hosts[1].ListActive()->empty());
  is_open_ = true;
  EXPECT_TRUE(Runs("v", "b"));
  EXPECT_FALSE(events_.Has("b"));
}

TEST_F(EmbeddedClusterTest, MinimalHypervisorRunsAndDeletesVmsAndRefusesTheRest) {
  Start(1);
  std::array<MinimalHypervisor, 2> hosts;
  const auto a = StartAgent("a", hosts[0]);
  const std::string vm = "options { template_name: 'any' } vms {" + Vm("v") + "} ";
  EXPECT_THAT(client_->Do<v1::SubmitGuestsRequest>(vm + "user_data: 'secret'").no_fit(),
              HasSubstr("prepare"));
  client_->Do<v1::SubmitVmsRequest>(vm);
  ASSERT_TRUE(Runs("v", "a"));
  const auto b = StartAgent("b", hosts[1]);
  EXPECT_TRUE(Says(client_->Do<v1::MigrateVmRequest>("name: 'v'"), "does not support migration"));
  EXPECT_TRUE(Runs("v", "a"));
  client_->Do<v1::DeleteVmRequest>("name: 'v'");
  EXPECT_TRUE(Eventually([&] {
    return client_->Do<v1::GetNodeRequest>("name: 'a'").node().used().vcpu_milli() == 0;
  }));
  EXPECT_TRUE(hosts[0].ListActive()->empty());
}

TEST_F(EmbeddedClusterTest, AgentChecksItsOptionsAndStopsWithoutACluster) {
  const ReservedPort nobody = ReservedPort::Take().value();
  const auto client =
      PlacementClient::Create({.endpoints = {nobody.address()}, .call_timeout = absl::Hours(1)})
          .value();
  MinimalHypervisor host;
  EXPECT_EQ(agent::EmbeddedAgent::Start(*client, host, {}).status().code(), Code::kInvalidArgument);
  EXPECT_EQ(agent::EmbeddedAgent::Start(*client, host,
                                        {.node = "a", .stop_timeout = absl::InfiniteDuration()})
                .status()
                .code(),
            Code::kInvalidArgument);
  const auto started = agent::EmbeddedAgent::Start(*client, host, {.node = "a"});
  EXPECT_TRUE(started.ok());
  absl::SleepFor(absl::Milliseconds(200));  // until its calls are waiting
}

TEST_F(EmbeddedClusterTest, TakesTheSettingsOfBlixardd) {
  options_.hold_level = true;
  Start(1);
  AddNode("a");
  EXPECT_EQ(ReplicaClient(ports_[0].address(), absl::Minutes(1), {}).GetStatusNow()->raft_level(),
            0U);
  options_.log_level = "loud";
  EXPECT_THAT(services_[0]->Reconfigure(options_).ToString(), HasSubstr("log-level"));
  options_.log_level.clear();
  options_.election_ticks = 1;
  EXPECT_THAT(options_.Validate().ToString(), HasSubstr("election-ticks"));
}

}  // namespace
}  // namespace blixard::rpc
