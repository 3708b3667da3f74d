// A replica whose state went astray, among real processes: it ends, whoever leads, and the others
// serve on.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <signal.h>

#include <fstream>
#include <iterator>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "memory_optimization/buffer_pool.h"
#include "raft/core/types.h"
#include "raft/runtime/local_transport.h"
#include "raft/runtime/replica.h"
#include "raft/runtime/replica_config.h"
#include "raft/runtime/replica_on_disk.h"
#include "raft/runtime/replica_request.h"
#include "raft/runtime/state_machine.h"
#include "rpc/client/membership_client.h"
#include "rpc/client/replica_client.h"
#include "rpc/proto/placement.pb.h"
#include "scheduler/replicated/format/command.h"
#include "scheduler/replicated/format/entry_codec.h"
#include "scheduler/replicated/format/records.pb.h"
#include "scheduler/replicated/machine/placement_state_machine.h"
#include "tests/integration/cluster_processes.h"

namespace blixard::rpc {
namespace {

using ::testing::HasSubstr;

constexpr absl::Duration kPatience = absl::Seconds(120);
constexpr absl::string_view kExtraVm = "nobody-asked-for-it";

template <class Holds>
void Await(absl::string_view what, Holds holds) {
  for (const absl::Time end = absl::Now() + kPatience; absl::Now() < end;) {
    if (holds()) return;
    absl::SleepFor(absl::Milliseconds(20));
  }
  FAIL() << "not within " << kPatience << ": " << what;
}

// A build with a fault: it makes a VM of which the log does not speak.
class FaultyStateMachine final : public scheduler::PlacementStateMachine {
 public:
  FaultyStateMachine() : PlacementStateMachine(scheduler::PlacementOptions{}) {}

  void Apply(raft::EntryId id, absl::string_view payload, raft::OutcomeSink& outcomes) override {
    if (Summary().nodes == 0 || HasExtraVm() || !scheduler::HoldsDecisions(payload)) {
      return PlacementStateMachine::Apply(id, payload, outcomes);
    }
    scheduler::stored::Decision extra;
    extra.set_op(static_cast<uint32_t>(scheduler::RequestOp::kCreateVm));
    extra.set_code(static_cast<uint32_t>(scheduler::OutcomeCode::kOk));
    extra.set_client_id(1);
    extra.set_sequence(1);
    extra.set_name(std::string(kExtraVm));
    scheduler::stored::Vm& vm = *extra.add_added_vms();
    vm.set_name(std::string(kExtraVm));
    vm.set_node(1);
    vm.set_node_registration(1);
    vm.set_vcpu_milli(1);
    vm.set_memory_mib(1);
    memory::Buffer more = memory::BufferPool::Default().Acquire(payload.size() + 256).value();
    more.Resize(payload.size());
    payload.copy(more.mutable_data(), payload.size());
    scheduler::AppendDecision(extra, more);
    PlacementStateMachine::Apply(id, more.view(), outcomes);
  }

  bool HasExtraVm() const { return FindVm(kExtraVm).vm.has_value(); }
};

class OddReplicaTest : public ClusterProcesses {
 protected:
  void SetUp() override {
    ClusterProcesses::SetUp();
    if (HasFatalFailure()) return;
    v1::RegisterNodeRequest node;
    node.set_name("n1");
    node.mutable_capacity()->set_vcpu_milli(1'000'000);
    node.mutable_capacity()->set_memory_mib(1'000'000);
    node.mutable_capacity()->set_disk_gib(1'000);
    ASSERT_TRUE(client_->RegisterNode(node).ok());
    // MakeOdd applies only up to a replica's stored commit index, which can trail its log by one
    // append. Waiting for every replica after each VM puts the VMs into separate appends.
    for (int i = 0; i < 5; ++i) ExpectServe({1, 2, 3});
  }

  void CreateVm() {
    v1::CreateVmRequest create;
    create.set_name(absl::StrCat("vm-", ++vms_));
    create.mutable_resources()->set_vcpu_milli(1);
    create.mutable_resources()->set_memory_mib(1);
    const auto created = client_->CreateVm(create);
    ASSERT_TRUE(created.ok()) << created.status();
    EXPECT_TRUE(created->has_placement());
  }

  void Stop(uint64_t id) {
    cluster_->Signal(id, SIGTERM);
    EXPECT_EQ(cluster_->Wait(id, kPatience), 0) << "replica " << id;
  }

  // Has the faulty build apply the log of a replica that is stopped, and leave a snapshot.
  void MakeOdd(uint64_t id) {
    FaultyStateMachine state;
    raft::LocalTransport nobody;
    raft::ReplicaConfig config{.cluster = raft::ClusterId{1}, .id = raft::ReplicaId{id}};
    config.voters = {raft::ReplicaId{1}, raft::ReplicaId{2}, raft::ReplicaId{3}};
    const auto on_disk = raft::ReplicaOnDisk::Start(
        config, {.directory = cluster_->members()[id - 1].data_directory},
        {.transport = nobody, .state_machine = state},
        [](const absl::Status& failure) { ADD_FAILURE() << failure; });
    ASSERT_TRUE(on_disk.ok()) << on_disk.status();
    raft::Replica& replica = (*on_disk)->replica();
    Await("the faulty build applies what is committed", [&] { return state.HasExtraVm(); });
    replica.Request({.kind = raft::ReplicaRequest::Kind::kTakeSnapshot});
    Await("a snapshot", [&] { return replica.Status().counters.snapshots.taken > 0; });
    replica.Stop();
  }

  std::string LogOf(uint64_t id) const {
    std::ifstream file(cluster_->members()[id - 1].data_directory + "/log");
    return {std::istreambuf_iterator<char>(file), {}};
  }

  bool Runs(uint64_t id) { return !cluster_->Wait(id, absl::ZeroDuration()).has_value(); }

  // It says what differs, and what is to be done.
  void ExpectEndsByItself(uint64_t id) {
    EXPECT_EQ(cluster_->Wait(id, kPatience), 1);
    const std::string log = LogOf(id);
    EXPECT_THAT(log, HasSubstr(absl::StrCat("replica ", id, " differs from the majority (")));
    EXPECT_THAT(log, HasSubstr("in nodes, VMs, requests"));
    EXPECT_THAT(log, HasSubstr(absl::StrCat("move ", cluster_->members()[id - 1].data_directory,
                                            " aside and replace the replica")));
  }

  void ExpectServe(const std::vector<uint64_t>& healthy) {
    CreateVm();
    for (uint64_t id : healthy) {
      Await(absl::StrCat("replica ", id, " has every VM"), [&] {
        const auto status = ReplicaClient(addresses()[id - 1], absl::Seconds(5)).GetStatus();
        return status.ok() && status->vms() == vms_;
      });
      EXPECT_TRUE(Runs(id));
    }
  }

  void ExpectServeAlsoAfterRestarts(const std::vector<uint64_t>& healthy) {
    ExpectServe(healthy);
    for (uint64_t id : healthy) Kill(id);
    for (uint64_t id : healthy) Restart(id);
    ExpectServe(healthy);
  }

  uint64_t vms_ = 0;  // that were asked for
};

TEST_F(OddReplicaTest, AnOddFollowerEndsAtEveryStartAndTheOthersServeOn) {
  const uint64_t odd = AwaitLeader() % 3 + 1;
  Stop(odd);
  ASSERT_NO_FATAL_FAILURE(MakeOdd(odd));
  Restart(odd);
  ExpectEndsByItself(odd);
  const std::vector<uint64_t> healthy = {odd % 3 + 1, (odd + 1) % 3 + 1};
  ExpectServeAlsoAfterRestarts(healthy);
  Restart(odd);
  EXPECT_EQ(cluster_->Wait(odd, kPatience), 1);
  ExpectServe(healthy);
}

TEST_F(OddReplicaTest, AnOddLeaderEndsOnceAMajorityAgreesAndTheOthersServeOn) {
  const uint64_t odd = 3;
  Stop(odd);
  ASSERT_NO_FATAL_FAILURE(MakeOdd(odd));
  Stop(2);
  Restart(odd);
  // Of two that differ nobody can say who is right: both go on, and say so.
  const auto lead = [&] {
    MembershipClient members({addresses()[0], addresses()[odd - 1]}, kPatience);
    Await("the odd replica leads", [&] {
      const absl::StatusOr<uint64_t> leader = members.Transfer(odd);
      return leader.ok() && *leader == odd;
    });
  };
  lead();
  CreateVm();
  for (uint64_t id : {uint64_t{1}, odd}) {
    Await(absl::StrCat("replica ", id, " tells of the difference"), [&] {
      const std::string log = LogOf(id);
      return log.find("no majority agrees: 1 versus 3") != std::string::npos;
    });
  }
  EXPECT_TRUE(Runs(1));
  EXPECT_TRUE(Runs(odd));
  lead();
  Restart(2);
  ExpectEndsByItself(odd);
  ExpectServeAlsoAfterRestarts({1, 2});
}

}  // namespace
}  // namespace blixard::rpc
