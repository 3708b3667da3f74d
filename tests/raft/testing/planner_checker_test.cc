// Each bug is planted in a planner that passes without it, and must be found with every seed.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdint>
#include <memory>
#include <set>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "raft/runtime/pass_through_planner.h"
#include "raft/runtime/snapshot_bytes.h"
#include "raft/testing/state_machine_checker.h"
#include "tests/raft/testing/expect_checker.h"
#include "tests/seed.h"

namespace blixard::raft {
namespace {

enum class TicketBug {
  kNone,
  kRemembersAfterEndTerm,
  kRemembersWithinTheSameTerm,
  kWritesMoreThanFits,
  kDecidesMoreThanItTakes,
  kMissesTheLevel,
  kTakesNothing,
  kWritesNothing,
};

// The leader gives each request the next number, and from level 2 on a "+" after it. The test fails
// if a call breaks the contracts. `seen` collects the cases that they allow.
class Tickets final : public StateMachine, public Planner {
 public:
  Tickets(TicketBug bug, std::set<std::string>& seen) : bug_(bug), seen_(seen) {}
  ~Tickets() override {
    EXPECT_FALSE(in_term_);
    EXPECT_EQ(view_token_.use_count(), 1);
  }

  void BeginTerm(Term term) override {
    EXPECT_FALSE(std::exchange(in_term_, true));
    EXPECT_GE(term, std::max(term_, last_.term));
    if (term == term_) seen_.insert("same term again");
    const bool remembers = bug_ == TicketBug::kRemembersAfterEndTerm ||
                           (bug_ == TicketBug::kRemembersWithinTheSameTerm && term == term_);
    planned_ = remembers ? std::max(planned_, applied_) : applied_;
    term_ = term;
    planned_level_ = level_;
    planned_index_ = last_.index;
  }
  void EndTerm() override {
    EXPECT_TRUE(std::exchange(in_term_, false));
    if (last_.term > term_) seen_.insert("late EndTerm");
  }
  void CancelPlan() override {
    EXPECT_TRUE(in_term_);
    seen_.insert("cancelled");
  }

  size_t Plan(LogIndex index, absl::Span<const absl::string_view> requests,
              memory::Buffer& payload) override {
    EXPECT_TRUE(in_term_ && last_.term <= term_ && !requests.empty() && payload.size() == 0);
    EXPECT_GT(index, std::exchange(planned_index_, index));
    if (planned_ > applied_) seen_.insert("plans in flight");
    if (bug_ == TicketBug::kTakesNothing) return 0;
    if (bug_ == TicketBug::kWritesNothing) return 1;
    if (bug_ != TicketBug::kMissesTheLevel) planned_level_ = level_;
    for (size_t taken = 0; taken < requests.size(); ++taken) {
      const std::string ticket = absl::StrCat(++planned_, planned_level_ >= 2 ? "+" : "");
      const bool fits = payload.size() + 4 + ticket.size() <= payload.capacity();
      if (!fits && bug_ != TicketBug::kWritesMoreThanFits) {
        if (bug_ != TicketBug::kDecidesMoreThanItTakes) --planned_;
        seen_.insert("full entry");
        return taken;
      }
      AppendPassThroughRequests({ticket}, payload);
    }
    return requests.size();
  }

  void Apply(EntryId id, absl::string_view payload, OutcomeSink& outcomes) override {
    EXPECT_TRUE(id.index > last_.index && id.term >= last_.term);
    last_ = id;
    PassThroughReader tickets(payload);
    for (size_t position = 0; const auto ticket = tickets.Next().value(); ++position) {
      applied_ = std::stoull(std::string(*ticket));
      outcomes.Set(position, *ticket);
    }
  }
  std::unique_ptr<StateView> Freeze() override {
    EXPECT_LE(view_token_.use_count(), 3);
    return std::make_unique<View>(absl::StrCat(applied_), view_token_);
  }
  absl::Status Restore(SnapshotSource& source) override {
    const absl::StatusOr<std::string> bytes = ReadAll(source);
    if (!bytes.ok()) return bytes.status();
    EXPECT_GE(std::stoull(*bytes), applied_);
    seen_.insert(applied_ == 0 ? "restart" : "restore");
    applied_ = std::stoull(*bytes);
    return absl::OkStatus();
  }
  uint32_t newest_level() const override { return 3; }
  void SetLevel(const FeatureLevel& level) override {
    EXPECT_TRUE(level.raft == 1 && level.state_machine >= level_ && level.state_machine <= 3);
    level_ = level.state_machine;
    if (level_ == 3) seen_.insert("newest level");
  }

  absl::Status Verify(absl::Span<const AppliedRequest> history) const {
    if (applied_ != history.size()) return absl::InternalError("a number was skipped");
    if (history.empty() || history.back().level.state_machine < 2) return absl::OkStatus();
    return history.back().outcome.ends_with("+") ? absl::OkStatus()
                                                 : absl::InternalError("an old format");
  }

 private:
  struct View final : StateView {
    View(std::string saved, std::shared_ptr<int> token)
        : bytes(std::move(saved)), counted(std::move(token)) {}
    absl::Status WriteTo(SnapshotSink& sink) override { return sink.Write(bytes); }
    const std::string bytes;
    const std::shared_ptr<int> counted;
  };

  const TicketBug bug_;
  std::set<std::string>& seen_;
  const std::shared_ptr<int> view_token_ = std::make_shared<int>();
  uint64_t applied_ = 0, planned_ = 0;
  uint32_t level_ = 0, planned_level_ = 0;
  EntryId last_;
  LogIndex planned_index_;
  Term term_;
  bool in_term_ = false;
};

class PlannerCheckerTest : public testing::Test {
 protected:
  CheckerOptions Options(TicketBug bug, const ReplicaConfig& config = kSmallEntries) {
    const auto create = [this, bug] {
      const auto tickets = std::make_shared<Tickets>(bug, seen_);
      return CheckedReplica{tickets, tickets,
                            [tickets](auto history) { return tickets->Verify(history); }};
    };
    return {.create = create, .next_request = [](auto&, auto) { return "next"; }, .config = config};
  }

  inline static const ReplicaConfig kSmallEntries = {.max_request_bytes = 512,
                                                     .max_batch_bytes = 1024};
  inline static const ReplicaConfig kAsync = {
      .max_request_bytes = 512, .max_batch_bytes = 1024, .async_planning = true};
  std::set<std::string> seen_;
};

TEST_F(PlannerCheckerTest, KeepsTheContractsAndUsesWhatTheyAllow) {
  ExpectPasses(Options(TicketBug::kNone));
  EXPECT_THAT(seen_, testing::ElementsAre("full entry", "newest level", "plans in flight",
                                          "restart", "restore"));
  ExpectPasses(Options(TicketBug::kNone, kAsync));
  EXPECT_THAT(seen_, testing::IsSupersetOf({"cancelled", "late EndTerm", "same term again"}));
}

TEST_F(PlannerCheckerTest, FindsADecisionThatIsRememberedAfterEndTerm) {
  ExpectFinds(Options(TicketBug::kRemembersAfterEndTerm),
              "a number was skipped.*before it planned the entry, replica.*lost its entries");
}

TEST_F(PlannerCheckerTest, DiscardsPlansWithinATermOnlyWithAsyncPlanning) {
  ExpectPasses(Options(TicketBug::kRemembersWithinTheSameTerm));
  ExpectFinds(Options(TicketBug::kRemembersWithinTheSameTerm, kAsync), "a number was skipped");
}

TEST_F(PlannerCheckerTest, FindsADecisionBeyondThoseThatWereTaken) {
  ExpectFinds(Options(TicketBug::kDecidesMoreThanItTakes), "a number was skipped");
}

TEST_F(PlannerCheckerTest, FindsAPlannerThatMissesARaisedLevel) {
  ExpectFinds(Options(TicketBug::kMissesTheLevel), "an old format");
}

TEST_F(PlannerCheckerTest, FindsAPlanThatAReplicaCouldNotAppend) {
  ExpectFinds(Options(TicketBug::kTakesNothing), "Plan took 0 of");
  ExpectFinds(Options(TicketBug::kWritesNothing), "wrote 0 bytes");
}

TEST_F(PlannerCheckerTest, PlannerThatWritesMoreThanFitsCrashesAfterTheSeedWasPrinted) {
  CheckerOptions options = Options(TicketBug::kWritesMoreThanFits, ReplicaConfig());
  for (options.seed = TestSeed(); options.seed < TestSeed() + uint64_t{5}; ++options.seed) {
    EXPECT_DEATH(CheckStateMachine(options).IgnoreError(),
                 absl::StrCat("with seed ", options.seed, "\n.*does not fit"));
  }
}

}  // namespace
}  // namespace blixard::raft
