// What changes when a cluster moves to feature level 3.

#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <string>

#include "absl/strings/str_cat.h"
#include "tests/rpc/service/stepped_service.h"

namespace blixard::rpc {
namespace {

class UpgradeTest : public SteppedService, public testing::WithParamInterface<uint32_t> {
 protected:
  UpgradeTest() : SteppedService(GetParam()) {
    Must<v1::RegisterNodeRequest>("name: 'a' capacity {vcpu_milli: 99 memory_mib: 99}");
  }

  void ExpectNewRequestsToGet(const std::string& reason) {
    std::string labels;
    for (int i = 0; i < 65; ++i) labels += absl::StrCat("labels {key: 'k", i, "'}");
    int number = 0;
    for (const std::string traits :
         {labels.c_str(), "reserved {vcpu_milli: 2}", "disk_unknown: true", "tenants: 'blue'",
          "others {name: 'a/b' amount: 1}", "gpus {model: 'T4' count: 1} failed_gpus: 0"}) {
      SCOPED_TRACE(traits);
      EXPECT_EQ(Try<v1::RegisterNodeRequest>(
                    absl::StrCat("name: 'n", ++number,
                                 "' capacity {vcpu_milli: 9 memory_mib: 9} traits {", traits, "}")),
                reason);
      EXPECT_EQ(Try<v1::UpdateNodeRequest>("name: 'a' traits {" + traits + "}"), reason);
    }
    for (const char* vm : {"needs {alternatives {expressions {key: 'k1' op: EXISTS}}}",
                           "needs {others {name: 'a/b' amount: 1}}",
                           "needs {tolerations {key: 't' effect: NO_SCHEDULE}}",
                           "needs {gpus {count: 1}} node: 'a' runs: true gpus: 0"}) {
      EXPECT_EQ(Try<v1::CreateVmRequest>(Vm(absl::StrCat("v", ++number), vm)), reason) << vm;
    }
    EXPECT_EQ(Try<v1::SetQuotaRequest>("tenant: 'blue' quota {others {key: 'a/b' value: 1}}"),
              reason);
    EXPECT_EQ(Try<v1::PatchNodeRequest>("name: 'a'"), reason);
    EXPECT_EQ(Try<v1::CreateGroupRequest>("name: 'g' rules {}"), reason);
  }
};

TEST_P(UpgradeTest, NothingNewIsStoredBelowLevel3) {
  ExpectNewRequestsToGet("LEVEL_TOO_LOW");
  EXPECT_EQ(status_.error_message().find("the request needs feature level 3"), 0U);
  EXPECT_EQ(machine_.Summary().nodes, 1U);
  Raise(3);
  ExpectNewRequestsToGet("");
  EXPECT_EQ(Text(Read<v1::GetVmRequest>("name: 'v7'").vm().needs()),
            R"(alternatives { expressions { key: "k1" op: EXISTS } })");
  EXPECT_EQ(Text(Read<v1::GetVmRequest>("name: 'v9'").vm().needs()),
            R"(tolerations { key: "t" effect: NO_SCHEDULE })");
}

constexpr char kId[] = "request_id {client_id: 1 sequence: 1}";

TEST_P(UpgradeTest, ATenantsEarlierRequestIdStillMatches) {
  scoped_client_id_ = 1001;
  ASSERT_EQ(Create("v", kId).placement().vm_id(), 1U);
  Raise(3);
  EXPECT_EQ(Create("v", kId).placement().vm_id(), 1U);
  scoped_client_id_ = 1002;
  EXPECT_EQ(Create("v", absl::StrCat("tenant: 'red' ", kId)).placement().vm_id(), 2U);
}

TEST_P(UpgradeTest, ARequestWithoutTermsOutlivesTwoMinutes) {
  if (GetParam() > 0) Raise(3);  // the table of level 0 carries over
  ASSERT_EQ(Create("v", kId).placement().vm_id(), 1U);
  Raise(3);
  for (const char* other : {"w", "x", "y"}) {
    now_ += std::chrono::hours(2);
    Create(other);
  }
  EXPECT_EQ(Create("v", kId).placement().vm_id(), 1U);
}

INSTANTIATE_TEST_SUITE_P(FromLevel, UpgradeTest, testing::Values(0, 1, 2));

}  // namespace
}  // namespace blixard::rpc
