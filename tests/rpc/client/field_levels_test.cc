#include "rpc/client/field_levels.h"

#include <gmock/gmock.h>
#include <google/protobuf/descriptor.pb.h>
#include <google/protobuf/text_format.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <set>
#include <string>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "rpc/proto/backup.pb.h"
#include "rpc/proto/cluster.pb.h"
#include "rpc/proto/membership.pb.h"
#include "rpc/proto/operations.pb.h"

namespace blixard::rpc {
namespace {

// How many fields each message of a request had when it was first released. Only those need no
// level, so never raise the number of a released message.
constexpr char kOriginalFields[] = R"(
AddMemberRequest=2 AdoptGuestRequest=6 ApplyPlanRequest=4 CancelOperationRequest=4 CellResource=2
CheckCapacityRequest=2 ClusterSettings=8 ConfirmMaintenanceRequest=6 ConfirmStepRequest=8
CountVmsRequest=5 CreateGroupRequest=4 CreateVmRequest=3 DeleteGroupRequest=3 DeletePoolRequest=3
DeleteVmRequest=2 DiskReport=3 DisruptionBudget=3 DrainNodeRequest=3 DrainNodesRequest=4
ExplainVmRequest=6 FenceNodeRequest=4 FenceNodesRequest.Node=2 FenceNodesRequest=3
ForgetDisksRequest=4 GetBalancerRequest=0 GetFeatureLevelRequest=1 GetHeartbeatRequest=1
GetNodeRequest=2 GetOperationRequest=3 GetSettingsRequest=1 GetStatusRequest=0 GetTenantRequest=2
GetUserDataRequest=2 GetVmRequest=2 GpuWish=3 Gpus=2 GroupRule=4 GuestOptions=2 GuestReport=4
GuestStatus=8 HeartbeatRequest=2 HostStatus.Template=4 HostStatus=5 InheritOwnersRequest=4
JoinNodeRequest=3 LabelExpression=3 LabelSelector=1 Labels=1 ListAssignmentsRequest=4
ListDisksRequest=5 ListEventsRequest=10 ListGroupsRequest=3 ListMembersRequest=0
ListNodeLoadsRequest=1 ListNodesRequest=3 ListOperationsRequest=5 ListPendingVmsRequest=4
ListPoliciesRequest=2 ListPoolsRequest=3 ListProblemsRequest=1 ListStepsRequest=3
ListTenantsRequest=3 ListViolationsRequest=5 ListVmLoadsRequest=3 ListVmsRequest=3 LoadSamples=5
MigrateVmRequest=6 NamedAmount=2 NewNode=3 NewVm=6 NodeTraits=7 NumaCell=2 Overcommit=3
PatchGroupRequest=7 PatchNodeRequest=23 PatchTenantRequest=6 PatchVmRequest=24 PauseFencingRequest=4
PauseMaintenanceRequest=4 PlaceVmsRequest=5 PlanRebalanceRequest=4 Precondition=6 Preference=2
PromoteMemberRequest=1 RebindNodeRequest=4 RegisterHostRequest.HugePages.Size=2
RegisterHostRequest.HugePages=1 RegisterHostRequest=5 RegisterNodeRequest=3 ReleaseDisksRequest=4
ReleaseRestoredRequestsRequest=2 RemoveMemberRequest=1 RemoveNodeRequest=2 ReportGuestLoadRequest=4
ReportGuestsRequest=7 ReportLoadRequest=2 RequestId=2 ReserveCapacityRequest=6 Resources=3
ResourcesPatch=3 RestartVmRequest=4 SaveBackupRequest=1 SetCpuFeaturesRequest=6
SetDisruptionBudgetRequest=3 SetGroupRequest=3 SetGuestOptionsRequest=5 SetPoolRequest=8
SetQuotaRequest=3 SetTenantLimitsRequest=3 SetVmOptionsRequest=5 SetVmStateRequest=5
SetVmTemplateRequest=5 StartMaintenanceRequest=7 SubmitGuestsRequest=12 SubmitVmsRequest=10 Taint=3
TenantAmounts=6 TenantLimits=3 Toleration=3 TransferLeadershipRequest=1 TryVmsRequest=4
UnblockVmRequest=4 UnfenceNodeRequest=3 UnknownGuest=6 UpdateNodeRequest=5 UpdateSettingsRequest=3
UpdateVmRequest=5 VmNeeds=9 VmOptions=5 WatchRequest=3
)";

void CountUnmarkedFields(const google::protobuf::Descriptor& type, std::set<std::string>& counts) {
  int unmarked = 0;
  for (int i = 0; i < type.field_count(); ++i) {
    const google::protobuf::FieldDescriptor& field = *type.field(i);
    if (field.options().GetExtension(v1::since_level) == 0) ++unmarked;
    if (field.message_type() != nullptr && !field.is_map())
      CountUnmarkedFields(*field.message_type(), counts);
  }
  counts.insert(absl::StrCat(absl::StripPrefix(type.full_name(), "blixard.v1."), "=", unmarked));
}

template <class Request>
uint32_t LevelOfText(const std::string& text) {
  Request request;
  EXPECT_TRUE(google::protobuf::TextFormat::ParseFromString(text, &request)) << text;
  return LevelOfFields(request);
}

TEST(FieldLevelsTest, EveryFieldThatWasAddedToARequestHasALevel) {
  std::set<std::string> counts;
  for (const auto* const file :
       {v1::Vm::descriptor()->file(), v1::Operation::descriptor()->file(),
        v1::NotLeader::descriptor()->file(), v1::ListMembersRequest::descriptor()->file(),
        v1::SaveBackupRequest::descriptor()->file()}) {
    for (int i = 0; i < file->service_count(); ++i) {
      for (int j = 0; j < file->service(i)->method_count(); ++j)
        CountUnmarkedFields(*file->service(i)->method(j)->input_type(), counts);
    }
  }
  const std::set<std::string> original =
      absl::StrSplit(kOriginalFields, absl::ByAnyChar(" \n"), absl::SkipEmpty());
  EXPECT_THAT(counts, ::testing::ContainerEq(original))
      << "Give a new field the option since_level. Add a new message to kOriginalFields.";
}

TEST(FieldLevelsTest, HighestLevelAtAnyDepthCounts) {
  EXPECT_EQ(LevelOfText<v1::TryVmsRequest>(
                "batch {vms {} vms {needs {tolerations {effect: NO_SCHEDULE}}}}"),
            3U);
  EXPECT_EQ(LevelOfText<v1::CreateVmRequest>("needs {local_disks: true} cells: 0"), 5U);
  EXPECT_EQ(LevelOfText<v1::StartMaintenanceRequest>("skip_finished: true"), 6U);
}

TEST(FieldLevelsTest, OptionalFieldCountsWithAnyValue) {
  EXPECT_EQ(LevelOfText<v1::UpdateSettingsRequest>("settings {mac_prefix: 0}"), 5U);
  EXPECT_EQ(LevelOfText<v1::MigrateVmRequest>("disks_moved: true"), 5U);
  EXPECT_EQ(LevelOfText<v1::MigrateVmRequest>("disks_moved: false"), 0U);
}

TEST(FieldLevelsTest, EmptyMessagesAndIgnorableFieldsDoNotCount) {
  EXPECT_EQ(LevelOfText<v1::RegisterNodeRequest>("traits {reserved {}}"), 1U);
  EXPECT_EQ(LevelOfText<v1::RegisterNodeRequest>("traits {reserved {disk_gib: 1}}"), 3U);
  EXPECT_EQ(LevelOfText<v1::JoinNodeRequest>("boot_id: 7"), 0U);
  EXPECT_EQ(LevelOfText<v1::CreateVmRequest>("needs {}"), 0U);
}

TEST(FieldLevelsTest, WriteNeedsTheOldestClusterLevelAndReadOnlyThatOfItsFields) {
  EXPECT_EQ(LevelOfRequest(v1::DeleteVmRequest()), kOldestClusterLevel);
  EXPECT_EQ(LevelOfRequest(v1::UpdateSettingsRequest()), kOldestClusterLevel);
  v1::GetVmRequest read;
  EXPECT_EQ(LevelOfRequest(read), 0U);
  read.set_tenant("a");
  EXPECT_EQ(LevelOfRequest(read), 1U);
}

TEST(FieldLevelsTest, ReplacingWriteKeepsTheFieldsAboveItsLevel) {
  constexpr uint32_t kOfLevel1 = 1U << v1::NodeTraits::kLabelsFieldNumber;
  constexpr uint32_t kOfLevel3 = 1U << v1::NodeTraits::kTenantsFieldNumber;
  constexpr uint32_t kOfLevel5 = 1U << v1::NodeTraits::kGpuCellsFieldNumber;
  constexpr uint32_t kSamples = kOfLevel1 | kOfLevel3 | kOfLevel5;
  EXPECT_EQ(ComputeKeptFields(*v1::UpdateNodeRequest::descriptor()) & kSamples,
            kOfLevel3 | kOfLevel5);
  EXPECT_EQ(ComputeKeptFields(*v1::PatchNodeRequest::descriptor()) & kSamples, kOfLevel5);
  EXPECT_EQ(ComputeKeptFields(*v1::RegisterNodeRequest::descriptor()), 0U);
}

}  // namespace
}  // namespace blixard::rpc
