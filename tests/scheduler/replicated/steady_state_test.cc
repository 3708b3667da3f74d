// Planning and applying allocate nothing per command in steady state.
#include <gtest/gtest.h>

#include <array>
#include <chrono>
#include <memory>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "memory_optimization/allocation_tracker.h"
#include "memory_optimization/expect_allocations.h"
#include "scheduler/replicated/format/outcome.h"
#include "scheduler/replicated/format/spec_codec.h"
#include "scheduler/replicated/format/vm_batch.h"
#include "scheduler/replicated/leader/placement_planner.h"
#include "scheduler/replicated/machine/placement_state_machine.h"
#include "tests/scheduler/replicated/sample_commands.h"

namespace blixard::scheduler {
namespace {

// Counts what went well.
class CountingSink : public raft::OutcomeSink {
 public:
  void Set(size_t, absl::string_view outcome) override {
    // Behind the outcome of a batch stand those of its VMs.
    const Outcome whole = *DecodeOutcome(outcome.substr(0, kOutcomeBytes));
    ++(whole.code == OutcomeCode::kOk ? done_ : failed_);
  }

  uint64_t done() const { return done_; }
  uint64_t failed() const { return failed_; }

 private:
  uint64_t done_ = 0;
  uint64_t failed_ = 0;
};

constexpr size_t kBatch = 16;
constexpr uint64_t kNodes = 260;
constexpr size_t kLag = 4;  // entries planned and not yet applied

// One leader whose applying lags behind its planning. Requests are encoded into strings kept for
// the purpose.
class SteadyLeader {
 public:
  enum class Clients { kSilent, kWithTerms, kWithNeeds };

  explicit SteadyLeader(Clients clients = Clients::kWithTerms) : clients_(clients) {
    planner_.BeginTerm({1});
    for (uint64_t i = 0; i < kNodes; ++i) {
      requests_[i % kBatch] = RegisterNode(++sequence_, absl::StrCat("node-", i));
      Run({&requests_[i % kBatch], 1});
    }
  }

  // Rounds of a batch of creates and a batch of deletes of the same VMs.
  void Churn(int rounds) {
    for (int round = 0; round < rounds; ++round) {
      for (const RequestOp op : {RequestOp::kCreateVm, RequestOp::kDeleteVm}) {
        for (size_t i = 0; i < kBatch; ++i) Encode(op, names_[i], requests_[i]);
        Run(requests_);
      }
    }
  }

  // Creates VMs that stay.
  void Grow(absl::Span<const std::string> names) {
    for (const std::string& name : names) {
      Encode(RequestOp::kCreateVm, name, requests_.front());
      Run({&requests_.front(), 1});
    }
  }

  // Replaces the nodes by one whose memory `idle` books in full. Returns their measured load.
  LoadSummary Overbook(absl::Span<const std::string> idle) {
    for (uint64_t i = 0; i < kNodes; ++i) Run({RemoveNode(++sequence_, absl::StrCat("node-", i))});
    const auto memory_mib = static_cast<uint32_t>(idle.size()) * kVmSize.memory_mib;
    const NodeSpec node = {.name = "overbooked",
                           .capacity = {1'000'000, memory_mib, 1000},
                           .overcommit = {.memory = 2000}};
    std::string traits;
    std::string request;
    EncodeTraits(node, traits);
    EncodeRequest({.op = RequestOp::kAddNode,
                   .id = RequestOf(++sequence_),
                   .name = node.name,
                   .resources = node.capacity,
                   .body = traits},
                  &request);
    Run({request});
    Grow(idle);
    const Fleet& fleet = planner_.planned().ledger().fleet();
    const size_t row = Fleet::RowOf(fleet.Find(node.name));
    LoadSummary load = {.threshold = 1, .nodes = std::vector<LoadSummary::Node>(row + 1)};
    load.nodes[row] = load.Extrapolate(fleet, row);
    load.nodes[row].busy[1] = static_cast<float>(idle.size());
    load.nodes[row].has_memory_samples = true;
    for (uint64_t id = 1; id <= idle.size(); ++id) load.vms.push_back({.id = id, .load = {1, 1}});
    return load;
  }

  PlacementPlanner& planner() { return planner_; }
  StateSummary Summary() const { return machine_.Summary(); }
  const CountingSink& outcomes() const { return sink_; }

 private:
  void Encode(RequestOp op, const std::string& name, std::string& bytes) {
    bytes.clear();
    if (clients_ == Clients::kWithNeeds) return EncodeBatch(op, name, bytes);
    Request request = {.op = op, .id = RequestOf(++sequence_), .name = name, .resources = kVmSize};
    if (clients_ == Clients::kWithTerms) {
      request.terms = {.answered_through = {sequence_ - 100}, .repeat_seconds = 30};
    }
    EncodeRequest(request, &bytes);
  }

  // A VM of a tenant that wants a label, one NUMA cell and no node of its tenant's other VMs.
  void EncodeBatch(RequestOp op, const std::string& name, std::string& bytes) {
    static const std::string needs = [] {
      std::string encoded;
      EncodeNeeds({.vm = {.resources = kVmSize,
                          .cells = 1,
                          .required = {{.key = "zone", .op = LabelOperator::kDoesNotExist}},
                          .policy = "spread_across_failure_domains"}},
                  encoded);
      return encoded;
    }();
    Request request = {.op = RequestOp::kRemoveVm,
                       .id = RequestOf(++sequence_),
                       .name = name,
                       .tenant = "a-tenant-with-a-long-name"};
    if (op == RequestOp::kCreateVm) {
      body_.clear();
      VmBatchWriter(1, 1, body_).Add({.name = name, .resources = kVmSize, .needs = needs});
      request.op = RequestOp::kPlaceVms;
      request.name = {};
      request.body = body_;
    }
    EncodeRequest(request, &bytes);
  }

  void Run(absl::Span<const std::string> requests) {
    std::array<absl::string_view, kBatch> views;
    for (size_t i = 0; i < requests.size(); ++i) views[i] = requests[i];
    now_ += std::chrono::seconds(1);
    memory::Buffer& payload = payloads_[planned_ % kLag];
    if (planned_ >= kLag) {
      machine_.Apply({.term = {1}, .index = {planned_ - kLag + 1}}, payload.view(), sink_);
    }
    payload = memory::BufferPool::Default().Acquire(16'384).value();
    planner_.Plan({++planned_}, absl::MakeSpan(views).first(requests.size()), payload);
  }

  static std::vector<std::string> Names() {
    std::vector<std::string> names;
    for (size_t i = 0; i < kBatch; ++i) {
      names.push_back(absl::StrCat("churn-", std::string(47, 'x'), 1000 + i));
    }
    return names;
  }

  PlacementStateMachine machine_{
      {.limits = {.remembered_requests = 256}, .checkpoint_interval = 8, .kept_changes = 512}};
  const Clients clients_;
  raft::LogClock::TimePoint now_;
  PlacementPlanner planner_{machine_, {.clock = [this] { return now_; }}};
  CountingSink sink_;
  std::string body_;
  std::vector<std::string> names_ = Names();
  std::vector<std::string> requests_ = std::vector<std::string>(kBatch);
  std::array<memory::Buffer, kLag> payloads_;
  uint64_t sequence_ = 0;
  uint64_t planned_ = 0;
};

TEST(SteadyStateTest, ChurnAllocatesNothing) {
  SteadyLeader leader;
  leader.Churn(50);
  EXPECT_ALLOCATIONS(0, { leader.Churn(500); });
  EXPECT_GT(leader.outcomes().done(), 500u * 2 * kBatch);
  EXPECT_EQ(leader.outcomes().failed(), 0u);
}

TEST(SteadyStateTest, NorDoesItWhenRequestsAreRememberedByTime) {
  for (const SteadyLeader::Clients clients :
       {SteadyLeader::Clients::kSilent, SteadyLeader::Clients::kWithTerms,
        SteadyLeader::Clients::kWithNeeds}) {
    SteadyLeader leader(clients);
    const std::vector<std::string> stays = {"stays"};  // and its tenant with it
    leader.Grow(stays);
    leader.Churn(100);
    // Without terms, the deduplication table grows until it has all the retained requests.
    if (clients != SteadyLeader::Clients::kWithTerms) {
      leader.Churn(raft::kRetainedRequests / (2 * kBatch));
    }
    EXPECT_ALLOCATIONS(0, { leader.Churn(500); });
    EXPECT_GT(leader.outcomes().done(), 500u * 2 * kBatch);
    EXPECT_EQ(leader.outcomes().failed(), 0u);
  }
}

TEST(SteadyStateTest, TheMemoryLimitAllocatesNothingAfterANewSummary) {
  SteadyLeader leader(SteadyLeader::Clients::kWithTerms);
  std::vector<std::string> idle;
  while (idle.size() < 2 * kBatch) idle.push_back(absl::StrCat(std::string(47, 'z'), idle.size()));
  const LoadSummary load = leader.Overbook(idle);
  const std::array loads = {std::make_shared<LoadSummary>(load),
                            std::make_shared<LoadSummary>(load)};
  const auto churn = [&] {
    for (size_t round = 0; round < 100; ++round) {
      leader.planner().SetLoad(loads[round % 2]);
      leader.Churn(1);
    }
  };
  churn();
  EXPECT_ALLOCATIONS(0, { churn(); });
  EXPECT_FALSE(leader.planner().planned().engine().unused_memory.empty());
  EXPECT_EQ(leader.outcomes().failed(), 0u);
}

TEST(SteadyStateTest, AStandingVmCostsNoAllocationOfItsOwn) {
  SteadyLeader leader;
  leader.Churn(50);
  std::vector<std::string> names;
  for (int i = 0; i < 1000; ++i) {
    names.push_back(absl::StrCat("stays-", std::string(47, 'y'), 1000 + i));
  }
  // What doubles on the way from 16 to 1,000 VMs: the name index 6 times, the slot set 6 times, and
  // what the planner has in flight, which grows by the names of two rounds.
  memory::AllocationTracker tracker("growth");
  leader.Grow(names);
  EXPECT_LE(tracker.Finish().allocations, 20u);
  EXPECT_EQ(leader.outcomes().failed(), 0u);
  EXPECT_GE(leader.Summary().vms, 1000u - kLag);
}

}  // namespace
}  // namespace blixard::scheduler
