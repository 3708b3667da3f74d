#include "rpc/client/preconditions.h"

#include <gtest/gtest.h>

#include <string>

#include "tests/rpc/operations/operations_cluster.h"

namespace blixard::rpc {
namespace {

class PreconditionOfTest : public OperationsCluster {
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
    const auto write = [&](const v1::Precondition& expected) {
      return operator_->Code<Request>(text + " precondition {" + expected.DebugString() + "}");
    };
    const v1::Precondition read = PreconditionOf(object);
    object.clear_version();
    EXPECT_EQ(write(PreconditionOf(object)), absl::StatusCode::kAborted);
    EXPECT_EQ(write(read), absl::StatusCode::kOk);
    EXPECT_EQ(write(read), absl::StatusCode::kAborted);
  }
};

TEST_F(PreconditionOfTest, HoldsOnlyForAnUnchangedObjectWithAVersion) {
  TextClient& client = *operator_;
  for (const std::string key : {"name: 'x'", "name: 'wz' tenant: 'x'", "name: 'x' tenant: 'x'"})
    client.Do<v1::CreateGroupRequest>(key + " rules { kind: APART }");
  client.Do<v1::SetPoolRequest>("name: 'x'");
  client.Do<v1::SetDisruptionBudgetRequest>("budget { group: 'x' max_unavailable: 1 }");
  client.Do<v1::SetTenantLimitsRequest>("limits { max_pending: 1 }");
  const auto policies = client.Do<v1::ListPoliciesRequest>("");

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

}  // namespace
}  // namespace blixard::rpc
