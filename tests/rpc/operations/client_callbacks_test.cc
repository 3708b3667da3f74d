// What in-process and remote clients both promise about callbacks, watches and request IDs.

#include <gtest/gtest.h>

#include <atomic>
#include <functional>
#include <memory>
#include <stdexcept>
#include <stop_token>
#include <thread>
#include <utility>

#include "absl/status/status.h"
#include "absl/synchronization/notification.h"
#include "absl/time/time.h"
#include "rpc/daemon/embedded_service.h"
#include "rpc/daemon/reserved_port.h"
#include "tests/raft/storage/volatile_directory.h"
#include "tests/rpc/operations/operations_cluster.h"

namespace blixard::rpc {
namespace {

// The parameter says whether the clients are remote.
class ClientCallbacksTest : public testing::TestWithParam<bool> {
 protected:
  void SetUp() override {
    TextClient(service_->NewClient())
        .Do<v1::RegisterNodeRequest>("name: 'a' capacity { vcpu_milli: 8000 memory_mib: 8192 }");
  }

  std::unique_ptr<PlacementClient> NewClient(ClientOptions options = {}) const {
    options.endpoints = {port_.address()};
    return GetParam() ? PlacementClient::Create(options).value() : service_->NewClient(options);
  }

  const VolatileDirectory directory_;
  const ReservedPort port_ = ReservedPort::Take().value();
  std::unique_ptr<EmbeddedService> service_ =
      EmbeddedService::Start({.id = raft::ReplicaId{1},
                              .peers = {{raft::ReplicaId{1}, port_.address()}},
                              .data_directory = directory_.path(),
                              .reuse_port = true,
                              .tick_ms = 10},
                             nullptr)
          .value();
};

TEST_P(ClientCallbacksTest, CallbackOfAFailedCallRunsOutsideIt) {
  const auto expired = NewClient({.call_timeout = absl::ZeroDuration()});
  const auto orphaned = NewClient({.call_timeout = absl::Milliseconds(100)});
  service_.reset();
  for (PlacementClient* client : {expired.get(), orphaned.get()}) {
    client->ListNodes({}, [caller = std::this_thread::get_id()](const auto& nodes) {
      EXPECT_FALSE(nodes.ok());
      EXPECT_NE(std::this_thread::get_id(), caller);
    });
  }
}

TEST_P(ClientCallbacksTest, BlockedCallbackDelaysOnlyLaterCallbacksOfItsClient) {
  absl::Notification blocks;
  absl::Notification resume;
  const auto client = NewClient();
  client->ListNodes({}, [&](const auto&) {
    blocks.Notify();
    resume.WaitForNotification();
  });
  blocks.WaitForNotification();
  client->ListNodes({}, [&](const auto&) { EXPECT_TRUE(resume.HasBeenNotified()); });
  EXPECT_TRUE(client->CreateVm(VmNamed("v")).ok());
  NewClient()->ListNodes({}, [&](const auto&) { resume.Notify(); });
}

TEST_P(ClientCallbacksTest, CallbackMayMakeABlockingCallAndThrow) {
  std::atomic<int> listed = 0;
  const auto client = NewClient();
  for (int i = 0; i < 2; ++i) {
    client->ListVms({}, [&](const auto&) {
      listed += client->ListNodes({}).value().nodes_size();
      throw std::runtime_error("only logged");
    });
  }
  EXPECT_TRUE(Eventually([&] { return listed == 2; }));
}

TEST_P(ClientCallbacksTest, CallbackMayHoldTheLastReference) {
  std::atomic<bool> has_ended = false;
  std::shared_ptr<PlacementClient> owner = NewClient();
  PlacementClient& client = *owner;
  client.ListNodes({}, [&, owner = std::move(owner)](const auto&) {
    owner->ListNodes({}, [&](const auto& nodes) { has_ended = nodes.ok(); });
  });
  EXPECT_TRUE(Eventually([&] { return has_ended.load(); }));
}

TEST_P(ClientCallbacksTest, DestructorWaitsForAChainOfCallbacks) {
  auto owner = NewClient();
  int ended = 0;
  const std::function<void()> next = [&, client = owner.get()] {
    client->ListNodes({}, [&](const auto&) {
      if (++ended < 20) next();
    });
  };
  next();
  owner.reset();
  EXPECT_EQ(ended, 20);
}

TEST_P(ClientCallbacksTest, DestructorEndsAQuietWatch) {
  auto owner = NewClient();
  std::atomic<bool> has_begun = false;
  const std::jthread watcher([&, client = owner.get()] {
    EXPECT_TRUE(
        absl::IsCancelled(client->Watch({}, [&](const auto&) { return has_begun = true; })));
  });
  EXPECT_TRUE(Eventually([&] { return has_begun.load(); }));
  owner.reset();
}

TEST_P(ClientCallbacksTest, StopTokenEndsOnlyItsWatch) {
  const auto client = NewClient();
  for (int round = 0; round < 2; ++round) {
    std::atomic<bool> has_begun = false;
    const std::jthread watcher([&](const std::stop_token& stop) {
      const auto visit = [&](const auto&) { return has_begun = true; };
      EXPECT_TRUE(absl::IsCancelled(client->WatchUntil(stop, {}, visit)));
    });
    EXPECT_TRUE(Eventually([&] { return has_begun.load(); }));
  }
}

TEST_P(ClientCallbacksTest, WatchMayDestroyItsClient) {
  auto client = NewClient();
  const absl::Status end = client->Watch({}, [&](const auto&) {
    client.reset();
    return true;
  });
  EXPECT_TRUE(absl::IsCancelled(end)) << end;
}

TEST_P(ClientCallbacksTest, ClientsWithTheSameOptionsShareNoRequestId) {
  ASSERT_TRUE(NewClient()->CreateVm(VmNamed("v")).ok());
  TextClient(NewClient()).Do<v1::DeleteVmRequest>("name: 'v'");
  ASSERT_TRUE(NewClient()->CreateVm(VmNamed("v")).ok());
  EXPECT_EQ(NewClient()->ListVms({}).value().vms_size(), 1);
}

INSTANTIATE_TEST_SUITE_P(Clients, ClientCallbacksTest, testing::Bool(),
                         [](const auto& test) { return test.param ? "Remote" : "InProcess"; });

}  // namespace
}  // namespace blixard::rpc
