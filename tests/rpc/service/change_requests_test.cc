#include "rpc/service/change_requests.h"

#include <gmock/gmock.h>
#include <google/protobuf/text_format.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "scheduler/replicated/format/spec_codec.h"
#include "scheduler/replicated/format/vm_batch.h"

namespace blixard::rpc {
namespace {

using ::testing::HasSubstr;

template <class Message>
absl::Status ConvertText(const std::string& text) {
  Message message;
  EXPECT_TRUE(google::protobuf::TextFormat::ParseFromString(text, &message)) << text;
  std::string body;
  scheduler::Request request;
  return Convert(message, body, request);
}

struct Case {
  std::string text;
  std::string error;  // a part of it; empty: it is fine
};

template <class Message>
void ExpectEach(const std::vector<Case>& cases) {
  for (const Case& c : cases) {
    const absl::Status status = ConvertText<Message>(c.text);
    if (c.error.empty()) {
      EXPECT_TRUE(status.ok()) << c.text << ": " << status;
    } else {
      EXPECT_EQ(status.code(), absl::StatusCode::kInvalidArgument) << c.text;
      EXPECT_THAT(std::string(status.message()), HasSubstr(c.error)) << c.text;
    }
  }
}

const std::string kSize = " resources { vcpu_milli: 1 memory_mib: 1 } ";

TEST(ChangeRequestsTest, ErrorsNameFieldExpectationAndValue) {
  const std::string node = "name: \"n\" capacity { vcpu_milli: 4 memory_mib: 4 } ";
  ExpectEach<v1::RegisterNodeRequest>(
      {{node + "traits { labels { key: \"zone\" value: \"a\" } }", ""},
       {node + "traits { labels { key: \"a b\" } }", "labels[0].key: want"},
       {node + "traits { gpus { model: \"T4\" } }", "devices[0].count: want"},
       {node + "traits { cells { vcpu_milli: 3 memory_mib: 4 } }",
        "cells: the NUMA cells must add up"},
       {node + "traits { others { name: \"\" } }", "others[0].name: want"}});
  ExpectEach<v1::CreateVmRequest>(
      {{"name: \"a\" labels { key: \"k\" value: \"v\" }" + kSize, ""},
       {"name: \"a\" labels { key: \"\" value: \"v\" }" + kSize, "labels[0].key: want"},
       {"name: \"a\" node: \"a b\"" + kSize, "node: want"},
       {"name: \"a\" runs: true" + kSize, "node: required to adopt a running VM"},
       {"name: \"a\" needs { policy: \"manual\" }" + kSize, "node: required by the policy"},
       {"name: \"a\" needs { policy: \"manual\" } node: \"n\"" + kSize, ""},
       {"name: \"a\" needs { policy: \"best\" }" + kSize,
        "unknown policy \"best\"; valid policies: balanced"},
       {"name: \"a\" needs { cells: 9 }" + kSize, "cells: want at most 8, got 9"},
       {"name: \"a\" needs { gpus { count: 2 share_milli: 500 } }" + kSize, "devices.share: want"},
       {"name: \"a\" needs { groups: \"a b\" }" + kSize, "groups[0]: want"},
       {"name: \"a\" needs { required { key: \"z\" } }" + kSize, "required[0]"}});
  ExpectEach<v1::UpdateNodeRequest>(
      {{"name: \"n\" capacity { vcpu_milli: 1 }", "capacity.memory_mib"},
       {"name: \"n\" cordoned: true", ""}});
  ExpectEach<v1::UpdateVmRequest>(
      {{"name: \"a\" resources { vcpu_milli: 1 }", "resources.memory_mib"}, {"name: \"a\"", ""}});
  ExpectEach<v1::SetGroupRequest>(
      {{"name: \"g\" rules { key: \"a b\" }", "rules[0]"}, {"name: \"g\"", ""}});
  ExpectEach<v1::SetQuotaRequest>(
      {{"tenant: \"\"", "tenant: want"}, {"tenant: \"a\" quota { vms: 1 }", ""}});
}

TEST(ChangeRequestsTest, OfABatchTheyNameTheVm) {
  ExpectEach<v1::PlaceVmsRequest>(
      {{"", "vms: want 1 to 1000, got 0"},
       {"vms { name: \"a\"" + kSize + "}", ""},
       {"vms { name: \"a\"" + kSize + "} vms { name: \"b\" }", "vms[1].resources.vcpu_milli: want"},
       {"vms { name: \"a\" } vms { name: \"b c\" } like {" + kSize + "}", "vms[1].name: want"},
       {"vms { name: \"a\" } like { }", "like.resources.vcpu_milli: want"},
       {"vms { name: \"a\" } like {" + kSize + "} at_least: 2",
        "at_least: want at most 1 (the number of VMs), got 2"}});
}

TEST(ChangeRequestsTest, VmsWithoutResourcesAreAsTheOneThatTheyAreLike) {
  v1::PlaceVmsRequest message;
  ASSERT_TRUE(google::protobuf::TextFormat::ParseFromString(
      "vms { name: \"a\" } vms { name: \"b\" resources { vcpu_milli: 2 memory_mib: 2 } }"
      "like { resources { vcpu_milli: 1 memory_mib: 1 } labels { key: \"k\" value: \"v\" } }",
      &message));
  std::string body;
  scheduler::Request request;
  ASSERT_TRUE(Convert(message, body, request).ok());
  scheduler::VmBatchReader batch;
  ASSERT_TRUE(batch.Open(request.body));
  const scheduler::NewVm first = *batch.Next();
  EXPECT_EQ(first.resources.vcpu_milli, 1u);
  EXPECT_FALSE(first.labels.empty());
  const scheduler::NewVm second = *batch.Next();
  EXPECT_EQ(second.resources.vcpu_milli, 2u);
  EXPECT_TRUE(second.labels.empty());
}

TEST(ChangeRequestsTest, FullBatchStoresEachDistinctSpecOnce) {
  constexpr size_t kDistinct = 700;
  v1::PlaceVmsRequest message;
  for (size_t i = 0; i < scheduler::kMaxBatchVms; ++i) {
    v1::NewVm& vm = *message.add_vms();
    vm.set_name(std::to_string(i));
    vm.mutable_resources()->set_vcpu_milli(1);
    vm.mutable_resources()->set_memory_mib(1);
    vm.mutable_needs()->set_lifetime_s(1 + i % kDistinct);
    (*vm.mutable_labels())["k"] = vm.name();
  }
  std::string body;
  scheduler::Request request;
  ASSERT_TRUE(Convert(message, body, request).ok());
  scheduler::VmBatchReader batch;
  ASSERT_TRUE(batch.Open(request.body));
  std::vector<const void*> needs;
  for (size_t i = 0; i < batch.size(); ++i) {
    const scheduler::NewVm vm = batch.Next().value();
    EXPECT_EQ(scheduler::DecodeNeeds(vm.needs)->lifetime_s, 1 + i % kDistinct);
    EXPECT_EQ(scheduler::DecodeLabels(vm.labels)->front().value, vm.name);
    needs.push_back(vm.needs.data());
    EXPECT_EQ(needs[i], needs[i % kDistinct]);
  }
}

// What the first release could ask for is asked for as it was then, so that a mixed cluster takes
// it.
TEST(ChangeRequestsTest, PlainVmsNeedNoFeatureLevel) {
  v1::CreateVmRequest message;
  ASSERT_TRUE(google::protobuf::TextFormat::ParseFromString(
      "name: \"a\" tenant: \"default\"" + kSize, &message));
  std::string body;
  scheduler::Request request;
  ASSERT_TRUE(Convert(message, body, request).ok());
  EXPECT_EQ(request.op, scheduler::RequestOp::kCreateVm);
  message.set_tenant("blue");
  ASSERT_TRUE(Convert(message, body, request).ok());
  EXPECT_EQ(request.op, scheduler::RequestOp::kPlaceVms);
}

}  // namespace
}  // namespace blixard::rpc
