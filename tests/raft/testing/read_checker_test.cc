// Bugs that change neither an outcome nor a snapshot, and bugs that only some seeds reach.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "raft/runtime/pass_through_planner.h"
#include "raft/runtime/snapshot_bytes.h"
#include "raft/testing/state_machine_checker.h"
#include "tests/raft/testing/expect_checker.h"

namespace blixard::raft {
namespace {

enum class GuestBug { kNone, kCounterIsNotSaved, kIndexOutlivesRestore, kPlannerCountsRefusals };

// "+NAME" adds a guest, and "-NAME" removes one. The leader turns a repeated arrival into
// "refused".
class GuestList final : public StateMachine, public Planner {
 public:
  explicit GuestList(GuestBug bug) : bug_(bug) {}

  std::string Read() const { return applied_.Read(); }
  std::string ReadPlanned() const { return planned_.Read(); }

  void BeginTerm(Term /*term*/) override { planned_ = applied_; }
  void EndTerm() override { planned_ = {}; }
  size_t Plan(LogIndex /*index*/, absl::Span<const absl::string_view> requests,
              memory::Buffer& payload) override {
    const std::string request(requests[0]);
    const bool is_refused = request[0] == '+' && planned_.guests.contains(request.substr(1));
    if (is_refused && bug_ == GuestBug::kPlannerCountsRefusals) ++planned_.arrivals;
    const std::string decision = is_refused ? "refused" : request;
    planned_.Book(decision);
    return AppendPassThroughRequests({decision}, payload);
  }

  void Apply(EntryId /*id*/, absl::string_view payload, OutcomeSink& /*outcomes*/) override {
    applied_.Book(std::string(PassThroughReader(payload).Next().value().value_or("")));
  }
  std::unique_ptr<StateView> Freeze() override {
    const uint64_t arrivals = bug_ == GuestBug::kCounterIsNotSaved ? 0 : applied_.arrivals;
    return std::make_unique<EncodedView>(
        absl::StrCat(arrivals, " ", absl::StrJoin(applied_.guests, " ")));
  }
  absl::Status Restore(SnapshotSource& source) override {
    const absl::StatusOr<std::string> saved = ReadAll(source);
    if (!saved.ok()) return saved.status();
    const std::vector<std::string> words = absl::StrSplit(*saved, ' ', absl::SkipEmpty());
    applied_.arrivals = std::stoull(words[0]);
    applied_.guests = {words.begin() + 1, words.end()};
    if (bug_ != GuestBug::kIndexOutlivesRestore) applied_.index.clear();
    applied_.index.insert(words.begin() + 1, words.end());
    return absl::OkStatus();
  }

 private:
  struct State {
    void Book(const std::string& decision) {
      const std::string name = decision.substr(1);
      if (decision[0] == '+') ++arrivals;
      for (std::set<std::string>* names : {&guests, &index}) {
        if (decision[0] == '+') names->insert(name);
        if (decision[0] == '-') names->erase(name);
      }
    }
    std::string Read() const {
      return absl::StrCat(arrivals, " came: ", absl::StrJoin(index, " "));
    }

    std::set<std::string> guests;
    std::set<std::string> index;  // only queries use these two
    uint64_t arrivals = 0;
  };

  const GuestBug bug_;
  State applied_;
  State planned_;
};

enum class Reads { kNone, kApplied, kPlanned, kBoth };

CheckerOptions GuestOptions(GuestBug bug, Reads reads) {
  const auto create = [bug, reads] {
    const auto list = std::make_shared<GuestList>(bug);
    CheckedReplica replica = {.state_machine = list, .planner = list};
    if (reads == Reads::kApplied || reads == Reads::kBoth) {
      replica.read = [list] { return list->Read(); };
    }
    if (reads == Reads::kPlanned || reads == Reads::kBoth) {
      replica.read_planned = [list] { return list->ReadPlanned(); };
    }
    return replica;
  };
  const auto next_request = [](memory::SplitMix& random, FeatureLevel /*level*/) {
    const char* const sign = random.Below(2) == 0 ? "+" : "-";
    return absl::StrCat(sign, "g", random.Below(5));
  };
  return {.create = create,
          .next_request = next_request,
          .config = {.max_request_bytes = 512, .max_batch_bytes = 1024},
          .replay_delay = absl::ZeroDuration()};
}

TEST(ReadCheckerTest, PassesACorrectMachineAlsoWhenPlansAreDiscarded) {
  CheckerOptions options = GuestOptions(GuestBug::kNone, Reads::kBoth);
  ExpectPasses(options);
  options.config.async_planning = true;
  ExpectPasses(options);
}

TEST(ReadCheckerTest, OnlyReadFindsAFieldThatIsNotSaved) {
  ExpectPasses(GuestOptions(GuestBug::kCounterIsNotSaved, Reads::kNone));
  ExpectFinds(GuestOptions(GuestBug::kCounterIsNotSaved, Reads::kApplied),
              "its read differs at byte 0: \"0 came: .*restored the snapshot");
}

TEST(ReadCheckerTest, OnlyReadFindsAnIndexThatOutlivesARestore) {
  ExpectPasses(GuestOptions(GuestBug::kIndexOutlivesRestore, Reads::kNone));
  ExpectFinds(GuestOptions(GuestBug::kIndexOutlivesRestore, Reads::kApplied),
              "its read differs.*restored the snapshot");
}

TEST(ReadCheckerTest, OnlyReadPlannedFindsAPlannerThatChangesMoreThanItsEntry) {
  ExpectPasses(GuestOptions(GuestBug::kPlannerCountsRefusals, Reads::kApplied));
  ExpectFinds(GuestOptions(GuestBug::kPlannerCountsRefusals, Reads::kBoth),
              "the leader's read_planned differs.*before it planned the entry, replica");
}

TEST(ReadCheckerTest, RefusesReadPlannedWithoutRead) {
  EXPECT_EQ(CheckStateMachine(GuestOptions(GuestBug::kNone, Reads::kPlanned)),
            absl::InvalidArgumentError("with read_planned, a replica needs read"));
}

TEST(CheckerRunsTest, RefusesNoRuns) {
  CheckerOptions options = GuestOptions(GuestBug::kNone, Reads::kNone);
  options.runs = 0;
  EXPECT_EQ(CheckStateMachine(options), absl::InvalidArgumentError("runs: want > 0, got 0"));
}

TEST(CheckerRunsTest, MakesTenRunsByDefaultEachWithTheNextSeed) {
  CheckerOptions options = GuestOptions(GuestBug::kNone, Reads::kNone);
  std::vector<uint64_t> drawn;
  options.next_request = [&drawn](memory::SplitMix& random, FeatureLevel /*level*/) {
    return absl::StrCat("+g", drawn.emplace_back(random.Next()) % 5);
  };
  CheckerOptions single = options;
  single.runs = 1;
  for (single.seed = 7; single.seed < 17; ++single.seed) {
    ASSERT_EQ(CheckStateMachine(single), absl::OkStatus());
  }
  const std::vector<uint64_t> one_by_one = std::exchange(drawn, {});
  options.seed = 7;
  ASSERT_EQ(CheckStateMachine(options), absl::OkStatus());
  EXPECT_EQ(drawn, one_by_one);
}

TEST(CheckerRunsTest, StopsAtTheFirstFailureAndNamesItsSeed) {
  CheckerOptions options = GuestOptions(GuestBug::kNone, Reads::kNone);
  int created = 0;
  options.create = [&created, create = options.create] {
    ++created;
    return create();
  };
  options.runs = 1;
  ASSERT_EQ(CheckStateMachine(options), absl::OkStatus());
  const int in_first_run = std::exchange(created, 0);
  options.create = [&created, in_first_run] {
    const bool is_first_run = ++created <= in_first_run;
    const GuestBug bug = is_first_run ? GuestBug::kNone : GuestBug::kCounterIsNotSaved;
    return GuestOptions(bug, Reads::kApplied).create();
  };
  options.runs = 10;
  EXPECT_THAT(std::string(CheckStateMachine(options).message()), testing::StartsWith("seed 2, "));
}

}  // namespace
}  // namespace blixard::raft
