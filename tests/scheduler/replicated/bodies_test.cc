// Requests with a body, from the planner to what is applied and back.
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "scheduler/replicated/format/batch_results.h"
#include "scheduler/replicated/format/spec_codec.h"
#include "scheduler/replicated/format/updates.h"
#include "scheduler/replicated/format/vm_batch.h"
#include "scheduler/replicated/leader/placement_planner.h"
#include "scheduler/replicated/machine/placement_state_machine.h"
#include "tests/raft/runtime/memory_stream.h"

namespace blixard::scheduler {
namespace {

constexpr Resources kNode = {.vcpu_milli = 4000, .memory_mib = 4096};
constexpr Resources kVm = {.vcpu_milli = 1000, .memory_mib = 1024};

class BodiesTest : public testing::Test, public raft::OutcomeSink {
 protected:
  BodiesTest() {
    planner_.BeginTerm({1});
    for (const char* const zone : {"a", "b", "c"}) {
      std::string traits;
      EncodeTraits({.name = zone, .capacity = kNode, .labels = {{.key = "zone", .value = zone}}},
                   traits);
      EXPECT_EQ(
          Do({.op = RequestOp::kAddNode, .name = zone, .resources = kNode, .body = traits}).code,
          OutcomeCode::kOk);
    }
  }

  void Set(size_t, absl::string_view outcome) override { reply_ = std::string(outcome); }

  Outcome Do(Request request) {
    request.id = {.client_id = 7, .sequence = ++sequence_};
    return Repeat(request);
  }
  Outcome Repeat(const Request& request) {
    std::string bytes;
    EncodeRequest(request, &bytes);
    const absl::string_view view = bytes;
    memory::Buffer payload = memory::BufferPool::Default().Acquire(65'536).value();
    EXPECT_EQ(planner_.Plan({++index_}, {&view, 1}, payload), 1u);
    machine_.Apply({.term = {1}, .index = {index_}}, payload.view(), *this);
    return DecodeOutcome(absl::string_view(reply_).substr(0, kOutcomeBytes)).value();
  }
  BatchResults results() const {
    return BatchResults(absl::string_view(reply_).substr(kOutcomeBytes));
  }
  std::vector<OutcomeCode> codes() const {
    std::vector<OutcomeCode> codes;
    for (size_t i = 0; i < results().size(); ++i) codes.push_back(results().at(i).code);
    return codes;
  }

  struct Batch {
    std::vector<std::string> names;
    size_t at_least = 0;
    VmNeeds needs = {.vm = {.resources = kVm}};
    std::string node = "";
    bool runs = false;
    std::string tenant = "";
  };
  Request Place(const Batch& batch) {
    needs_.clear();
    body_.clear();
    tenant_ = batch.tenant;
    EncodeNeeds(batch.needs, needs_);
    VmBatchWriter writer(batch.names.size(), batch.at_least, body_);
    for (const std::string& name : batch.names) {
      writer.Add({.name = name,
                  .resources = batch.needs.vm.resources,
                  .needs = needs_,
                  .node = batch.node,
                  .runs = batch.runs});
    }
    return {.op = RequestOp::kPlaceVms, .tenant = tenant_, .body = body_};
  }
  Outcome AddGroup(const std::string& name, std::vector<GroupRule> rules) {
    body_.clear();
    EncodeRules(rules, body_);
    return Do({.op = RequestOp::kSetGroup, .name = name, .body = body_});
  }
  uint64_t vms() const { return machine_.Summary().vms; }

  PlacementStateMachine machine_{PlacementOptions{}};
  PlacementPlanner planner_{machine_};
  uint64_t index_ = 0;
  uint64_t sequence_ = 0;
  std::string reply_;
  std::string needs_;  // of the latest batch, which points to them
  std::string body_;
  std::string tenant_;
};

constexpr OutcomeCode kOk = OutcomeCode::kOk;
constexpr OutcomeCode kNoFit = OutcomeCode::kNoFit;

TEST_F(BodiesTest, AGangHasAllItsPlacesOrNone) {
  ASSERT_EQ(AddGroup("db", {{.kind = GroupRuleKind::kApart, .key = "zone"}}).code, kOk);
  const VmNeeds needs = {.vm = {.resources = kVm}, .groups = {"db"}};
  Do(Place({.names = {"1", "2", "3", "4"}, .at_least = 4, .needs = needs}));
  EXPECT_EQ(codes(), std::vector<OutcomeCode>(4, kNoFit));
  EXPECT_EQ(results().reasons().reasons[static_cast<size_t>(Misfit::kGroup)], 3u);
  EXPECT_EQ(vms(), 0u);
  Do(Place({.names = {"1", "2", "3", "4"}, .at_least = 3, .needs = needs}));
  EXPECT_EQ(codes(), (std::vector<OutcomeCode>{kOk, kOk, kOk, kNoFit}));
  EXPECT_EQ(vms(), 3u);
}

TEST_F(BodiesTest, ARepeatedBatchGetsTheSameAnswer) {
  Request request = Place({.names = {"1", "2", "1"}});
  request.id = {.client_id = 9, .sequence = 1};
  Repeat(request);
  EXPECT_EQ(codes(), (std::vector<OutcomeCode>{kOk, kOk, OutcomeCode::kAlreadyExists}));
  const VmResult second = results().at(1);
  Repeat(request);
  EXPECT_EQ(results().at(1), second);
  EXPECT_EQ(results().at(2).code, kNoFit) << "why it had no place is not remembered";
  EXPECT_EQ(vms(), 2u);
  EXPECT_EQ(Do({.op = RequestOp::kDeleteVm, .name = "2"}).code, kOk);
  const Request again = [&] {
    Request same = Place({.names = {"1", "2", "1"}});
    same.id = request.id;
    return same;
  }();
  Repeat(again);
  EXPECT_EQ(results().at(1).vm, second.vm);
  EXPECT_EQ(results().at(1).node, kNoNode) << "it is gone since";
  EXPECT_EQ(vms(), 1u);
}

// What is remembered of it is larger than of any other request.
TEST_F(BodiesTest, ASnapshotHoldsTheLargestBatch) {
  Batch batch = {.names = {}, .needs = {.vm = {.resources = {.vcpu_milli = 1, .memory_mib = 1}}}};
  for (size_t i = 0; i < kMaxBatchVms; ++i) batch.names.push_back(absl::StrCat("vm-", i));
  EXPECT_EQ(Do(Place(batch)).code, kOk);
  raft::MemorySink sink;
  ASSERT_TRUE(machine_.Freeze()->WriteTo(sink).ok());
  PlacementStateMachine other{PlacementOptions{}};
  raft::MemorySource source(sink.bytes());
  ASSERT_TRUE(other.Restore(source).ok());
  EXPECT_EQ(other.Summary().digest, machine_.Summary().digest);
}

TEST_F(BodiesTest, AVmThatRunsIsTakenOverBeyondWhatThereIs) {
  const VmNeeds large = {.vm = {.resources = {.vcpu_milli = 9000, .memory_mib = 1024}},
                         .lifetime_s = 9};
  Do(Place({.names = {"old"}, .needs = large, .node = "b", .runs = true}));
  EXPECT_EQ(codes(), std::vector<OutcomeCode>{kOk});
  Do(Place({.names = {"new"}, .node = "b"}));
  EXPECT_EQ(codes(), std::vector<OutcomeCode>{kNoFit});
  Do(Place({.names = {"other"}, .node = "nowhere", .runs = true}));
  EXPECT_EQ(codes(), std::vector<OutcomeCode>{OutcomeCode::kNotFound});
  const VmNeeds with_gpu = {.vm = {.resources = kVm, .devices = {.count = 1}}};
  Do(Place({.names = {"gpu"}, .needs = with_gpu, .node = "b", .runs = true}));
  EXPECT_EQ(codes(), std::vector<OutcomeCode>{OutcomeCode::kUnsuitable});
  EXPECT_EQ(Do({.op = RequestOp::kDeleteVm, .name = "old"}).code, kOk);
  Do(Place({.names = {"new"}, .node = "b"}));
  EXPECT_EQ(codes(), std::vector<OutcomeCode>{kOk});
}

TEST_F(BodiesTest, QuotasHoldForEachTenant) {
  std::string quota;
  EncodeQuota({.amounts = {.vms = 2,
                           .vcpu_milli = kNoLimit,
                           .memory_mib = kNoLimit,
                           .disk_gib = kNoLimit,
                           .device_thousandths = kNoLimit}},
              quota);
  EXPECT_EQ(Do({.op = RequestOp::kSetQuota, .name = "blue", .body = quota}).code, kOk);
  Do(Place({.names = {"1", "2", "3"}, .tenant = "blue"}));
  EXPECT_EQ(codes(), (std::vector<OutcomeCode>{kOk, kOk, OutcomeCode::kQuota}));
  Do(Place({.names = {"1", "2", "3"}}));
  EXPECT_EQ(codes(), std::vector<OutcomeCode>(3, kOk)) << "names are unique within a tenant";
  EXPECT_EQ(Do({.op = RequestOp::kRemoveVm, .name = "1", .tenant = "blue"}).code, kOk);
  Do(Place({.names = {"3"}, .tenant = "blue"}));
  EXPECT_EQ(codes(), std::vector<OutcomeCode>{kOk});
  // Old clients ask for the default tenant.
  EXPECT_EQ(Do({.op = RequestOp::kSetQuota, .name = "default", .body = quota}).code, kOk);
  EXPECT_EQ(Do({.op = RequestOp::kCreateVm, .name = "4", .resources = kVm}).code,
            OutcomeCode::kQuota);
}

TEST_F(BodiesTest, AVmChangesWhereItFits) {
  Do(Place({.names = {"1", "2"}, .node = "a"}));
  const auto resize = [&](uint32_t vcpu_milli) {
    body_.clear();
    EncodeVmUpdate({.resources = Resources{.vcpu_milli = vcpu_milli, .memory_mib = 1024}}, body_);
    return Do({.op = RequestOp::kChangeVm, .name = "1", .body = body_});
  };
  EXPECT_EQ(resize(3000).code, kOk);
  const Outcome refused = resize(3001);
  EXPECT_EQ(refused.code, kNoFit);
  EXPECT_EQ(refused.no_fit.lack_vcpu, 1u);
  EXPECT_EQ(machine_.FindVm("1").vm->resources.vcpu_milli, 3000u);
}

TEST_F(BodiesTest, ANodeWithVmsMayGainGpus) {
  Do(Place({.names = {"1"}, .node = "a"}));
  const auto set_gpus = [&](uint32_t count) {
    std::string traits;
    EncodeTraits({.name = "a", .capacity = kNode, .devices = {{.model = "T4", .count = count}}},
                 traits);
    body_.clear();
    EncodeNodeUpdate({.traits = traits}, body_);
    return Do({.op = RequestOp::kUpdateNode, .name = "a", .body = body_}).code;
  };
  EXPECT_EQ(set_gpus(1), kOk);
}

}  // namespace
}  // namespace blixard::scheduler
