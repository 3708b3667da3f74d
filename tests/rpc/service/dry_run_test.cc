#include <gtest/gtest.h>

#include <cstddef>
#include <cstdint>
#include <string>

#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "memory_optimization/split_mix.h"
#include "scheduler/core/fleet.h"
#include "scheduler/model/policies.h"
#include "tests/rpc/service/service_cluster.h"

namespace blixard::rpc {
namespace {

using DryRunTest = ServiceCluster;

template <class Request, class Response>
Response Call(v1::Placement::Stub& stub,
              grpc::Status (v1::Placement::Stub::*method)(grpc::ClientContext*, const Request&,
                                                          Response*),
              const Request& request) {
  grpc::ClientContext context;
  Response response;
  const grpc::Status status = (stub.*method)(&context, request, &response);
  EXPECT_TRUE(status.ok()) << status.error_message();
  return response;
}

TEST_F(DryRunTest, TheLeaderNamesTheNodeThatTheRequestGets) {
  using Api = v1::Placement::Stub;
  options_.scores = {[](const scheduler::Fleet&, scheduler::NodeId node, const scheduler::VmSpec&) {
    return static_cast<uint32_t>(node) % 3 == 0 ? 1.0F : 0.0F;
  }};
  Start();
  const auto stub = Stub(leader_);
  memory::SplitMix random(1);
  const auto draw = [&](uint32_t unit, uint32_t most) {
    return unit * static_cast<uint32_t>(1 + random.Below(most));
  };
  for (int i = 0; i < 30; ++i) {
    v1::RegisterNodeRequest node;
    node.set_name(absl::StrCat("host-", i));
    node.mutable_capacity()->set_vcpu_milli(draw(16'000, 3));
    node.mutable_capacity()->set_memory_mib(draw(65'536, 4));
    Call(*stub, &Api::RegisterNode, node);
  }
  for (size_t i = 0; i < 100; ++i) {
    const absl::string_view policy =
        i % 2 == 0 ? "" : scheduler::kPolicies[i % scheduler::kPolicies.size()].name;
    if (policy == scheduler::kManualPolicy) continue;
    v1::CreateVmRequest create = VmNamed(absl::StrCat("vm-", i));
    create.mutable_resources()->set_vcpu_milli(draw(3000, 3));
    create.mutable_resources()->set_memory_mib(draw(12'000, 2));
    if (!policy.empty()) create.mutable_needs()->set_policy(std::string(policy));
    v1::ExplainVmRequest explain;
    explain.set_best(1);
    explain.mutable_vm()->set_name(create.name());
    *explain.mutable_vm()->mutable_resources() = create.resources();
    *explain.mutable_vm()->mutable_needs() = create.needs();
    v1::TryVmsRequest dry_run;
    *dry_run.mutable_batch()->add_vms() = explain.vm();

    const auto explained = Call(*stub, &Api::ExplainVm, explain);
    const auto tried = Call(*stub, &Api::TryVms, dry_run);
    ASSERT_TRUE(explained.best_size() == 1 && tried.vms_size() == 1) << i;
    EXPECT_EQ(tried.vms(0).node_name(), explained.best(0).node_name()) << i;
    EXPECT_EQ(Call(*stub, &Api::CreateVm, create).placement().node_id(),
              explained.best(0).node_id())
        << i;
  }
}

}  // namespace
}  // namespace blixard::rpc
