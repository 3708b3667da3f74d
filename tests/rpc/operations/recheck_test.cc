#include "rpc/client/recheck.h"

#include <gtest/gtest.h>

#include <string>
#include <type_traits>

#include "rpc/client/preconditions.h"
#include "tests/rpc/operations/operations_cluster.h"

namespace blixard::rpc {
namespace {

class RecheckTest : public OperationsCluster {
 protected:
  void SetUp() override {
    StartEmpty();
    AddOwnedNode("x");
    operator_->Do<v1::CreateVmRequest>("name: 'x' resources { vcpu_milli: 1 memory_mib: 1 }");
  }

  // The request in `text` must change `object`.
  template <class Request>
  void ExpectHoldsUntilWritten(const std::string& text, auto object) {
    SCOPED_TRACE(Request::descriptor()->name());
    const v1::Precondition with_version = PreconditionOf(object);
    object.clear_version();  // as from an older server
    const auto expect = [&](absl::StatusCode code) {
      for (const v1::Precondition& expected : {with_version, PreconditionOf(object)}) {
        auto request = FromText<Request>(text);
        *request.mutable_precondition() = expected;
        EXPECT_EQ(internal::Recheck(operator_->placement(), request).code(), code);
        constexpr bool kIsPolicy = std::is_same_v<Request, v1::SetDisruptionBudgetRequest> ||
                                   std::is_same_v<Request, v1::SetTenantLimitsRequest>;
        EXPECT_EQ(request.has_precondition(), kIsPolicy || code != absl::StatusCode::kOk);
        if (kIsPolicy && code == absl::StatusCode::kOk) {
          EXPECT_EQ(request.precondition().version(), with_version.version());
        }
      }
    };
    expect(absl::StatusCode::kOk);
    operator_->Do<Request>(text + " precondition {" + PreconditionOf(object).DebugString() + "}");
    expect(absl::StatusCode::kAborted);
  }
};

TEST_F(RecheckTest, NoticesAChangeOfEachKindOfObject) {
  TextClient& client = *operator_;
  for (const std::string key : {"name: 'x'", "name: 'wz' tenant: 'x'", "name: 'x' tenant: 'x'"})
    client.Do<v1::CreateGroupRequest>(key + " rules { kind: APART }");
  client.Do<v1::SetPoolRequest>("name: 'x'");
  client.Do<v1::SetDisruptionBudgetRequest>("budget { group: 'x' max_unavailable: 1 }");
  client.Do<v1::SetTenantLimitsRequest>("limits { max_pending: 1 }");
  const auto policies = client.Do<v1::ListPoliciesRequest>("with_versions: true");

  ExpectHoldsUntilWritten<v1::PatchVmRequest>("name: 'x' labels { key: 'a' }", VmOf("x"));
  ExpectHoldsUntilWritten<v1::SetVmOptionsRequest>("name: 'x' options { priority: 1 }", VmOf("x"));
  ExpectHoldsUntilWritten<v1::UpdateNodeRequest>("name: 'x' cordoned: true", NodeOf("x"));
  ExpectHoldsUntilWritten<v1::PatchGroupRequest>("name: 'x' tenant: 'x' rules { kind: SPREAD }",
                                                 client.Do<v1::ListGroupsRequest>("").groups(2));
  ExpectHoldsUntilWritten<v1::SetQuotaRequest>(
      "tenant: 'x' quota { vms: 1 }", client.Do<v1::GetTenantRequest>("tenant: 'x'").tenant());
  ExpectHoldsUntilWritten<v1::SetPoolRequest>("name: 'x' capacity: 1",
                                              client.Do<v1::ListPoolsRequest>("").pools(0));
  ExpectHoldsUntilWritten<v1::SetDisruptionBudgetRequest>(
      "budget { group: 'x' max_unavailable: 2 }", policies.budgets(0));
  ExpectHoldsUntilWritten<v1::SetTenantLimitsRequest>("limits { max_pending: 2 }",
                                                      policies.limits(0));
  ExpectHoldsUntilWritten<v1::UpdateSettingsRequest>("settings { max_pending: 2 }",
                                                     client.Do<v1::GetSettingsRequest>(""));
}

TEST_F(RecheckTest, LeavesTheVersionOfAPatchToTheServer) {
  auto patch = FromText<v1::PatchVmRequest>("name: 'x'");
  *patch.mutable_precondition() = PreconditionOf(VmOf("x"));
  EXPECT_TRUE(internal::Recheck(operator_->placement(), patch).ok());
  EXPECT_EQ(patch.if_version(), VmOf("x").version());
}

}  // namespace
}  // namespace blixard::rpc
