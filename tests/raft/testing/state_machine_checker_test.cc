// Each bug is planted in a state machine that passes without it, and must be found with every seed.
#include "raft/testing/state_machine_checker.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/time/clock.h"
#include "raft/runtime/pass_through_planner.h"
#include "raft/runtime/session_planner.h"
#include "raft/runtime/session_state_machine.h"
#include "raft/runtime/snapshot_bytes.h"
#include "raft/runtime/string_state_machine.h"
#include "scheduler/core/scheduler.h"
#include "tests/raft/testing/expect_checker.h"

namespace blixard::raft {
namespace {

using testing::HasSubstr;

enum class MapBug {
  kNone,
  kReadsClock,
  kReadsSeconds,
  kSavesInHashOrder,
  kOmitsField,
  kViewSeesLaterEntries,
  kRestoreKeepsOldKeys,
  kRestoreClearsFirst,
  kRestoreIgnoresError,
  kViewIgnoresError,
  kFreezeChangesState,
  kKeepsPayload,
  kSetsOutcomeTwice,
};

// "+KEY" stores the next revision under the key, and "-KEY" erases it.
class RevisionMap final : public StateMachine {
 public:
  explicit RevisionMap(MapBug bug) : bug_(bug) {}

  void Apply(EntryId, absl::string_view payload, OutcomeSink& outcomes) override {
    if (bug_ == MapBug::kFreezeChangesState && !std::exchange(was_frozen_, false)) ++revision_;
    PassThroughReader requests(payload);
    for (size_t position = 0; const auto request = requests.Next().value(); ++position) {
      outcomes.Set(position, Execute(*request));
    }
    if (bug_ == MapBug::kSetsOutcomeTwice) outcomes.Set(0, "again");
    if (bug_ == MapBug::kKeepsPayload) kept_ = payload.substr(4, 1);
  }

  std::unique_ptr<StateView> Freeze() override {
    was_frozen_ = true;
    return std::make_unique<View>(*this);
  }

  absl::Status Restore(SnapshotSource& source) override {
    if (bug_ == MapBug::kRestoreClearsFirst) revision_ = 0;
    const absl::StatusOr<std::string> bytes = ReadAll(source);
    if (!bytes.ok())
      return bug_ == MapBug::kRestoreIgnoresError ? absl::OkStatus() : bytes.status();
    if (bug_ != MapBug::kRestoreKeepsOldKeys) values_.clear();
    for (const absl::string_view line : absl::StrSplit(*bytes, '\n', absl::SkipEmpty())) {
      const std::pair<std::string, std::string> pair = absl::StrSplit(line, '=');
      (pair.first == "revision" ? revision_ : values_[pair.first]) = std::stoll(pair.second);
    }
    return absl::OkStatus();
  }

  absl::string_view kept() const { return kept_; }

 private:
  struct View final : StateView {
    explicit View(const RevisionMap& of) : map(of), bytes(of.Save()) {}
    absl::Status WriteTo(SnapshotSink& sink) override {
      const absl::Status status =
          sink.Write(map.bug_ == MapBug::kViewSeesLaterEntries ? map.Save() : bytes);
      return map.bug_ == MapBug::kViewIgnoresError ? absl::OkStatus() : status;
    }
    const RevisionMap& map;
    const std::string bytes;
  };

  std::string Execute(absl::string_view request) {
    const std::string key(request.substr(1));
    if (request[0] == '-') return absl::StrCat(values_.erase(key));
    if (bug_ == MapBug::kReadsClock) revision_ = absl::GetCurrentTimeNanos();
    if (bug_ == MapBug::kReadsSeconds) revision_ = absl::ToUnixSeconds(absl::Now());
    return absl::StrCat(values_[key] = ++revision_);
  }

  std::string Save() const {
    std::vector<std::pair<std::string, int64_t>> pairs(values_.begin(), values_.end());
    if (bug_ != MapBug::kSavesInHashOrder) std::sort(pairs.begin(), pairs.end());
    if (bug_ != MapBug::kOmitsField) pairs.emplace_back("revision", revision_);
    return absl::StrJoin(pairs, "\n", absl::PairFormatter("="));
  }

  const MapBug bug_;
  std::unordered_map<std::string, int64_t> values_;
  int64_t revision_ = 0;
  bool was_frozen_ = true;
  absl::string_view kept_ = "+";
};

std::string MapRequest(memory::SplitMix& random, FeatureLevel) {
  const char* verb = random.Below(3) == 0 ? "-" : "+";
  return absl::StrCat(verb, "key-", random.Below(10));
}

// A small entry keeps the full batch, and so the test, short.
CheckerOptions MapOptions(MapBug bug) {
  return {.create = [bug] { return CheckedReplica{std::make_shared<RevisionMap>(bug)}; },
          .next_request = MapRequest,
          .config = {.max_request_bytes = 512, .max_batch_bytes = 1024}};
}

TEST(StateMachineCheckerTest, PassesACorrectMap) { ExpectPasses(MapOptions(MapBug::kNone)); }

TEST(StateMachineCheckerTest, FindsAClock) {
  ExpectFinds(MapOptions(MapBug::kReadsClock), "the outcome of \"\\+key-.\" differs");
}

TEST(StateMachineCheckerTest, FindsAClockOfWholeSecondsByDefault) {
  EXPECT_THAT(CheckStateMachine(MapOptions(MapBug::kReadsSeconds)).ToString(),
              HasSubstr("the outcome of"));
}

TEST(StateMachineCheckerTest, FindsHashMapOrder) {
  ExpectFinds(MapOptions(MapBug::kSavesInHashOrder), "state differs.*snapshot of entry");
}

TEST(StateMachineCheckerTest, FindsAFieldThatTheSnapshotOmits) {
  ExpectFinds(MapOptions(MapBug::kOmitsField), "the outcome of .* differs.*snapshot of entry");
}

TEST(StateMachineCheckerTest, FindsAViewThatSeesLaterEntries) {
  ExpectFinds(MapOptions(MapBug::kViewSeesLaterEntries), "the view differs.*wrote the view");
}

TEST(StateMachineCheckerTest, FindsARestoreThatKeepsOldState) {
  ExpectFinds(MapOptions(MapBug::kRestoreKeepsOldKeys), "restored state differs.*over its state");
}

TEST(StateMachineCheckerTest, FindsMishandledErrorsOfSnapshotStreams) {
  ExpectFinds(MapOptions(MapBug::kRestoreClearsFirst), "after a failed Restore differs");
  ExpectFinds(MapOptions(MapBug::kRestoreIgnoresError), "succeeded without the whole snapshot");
  ExpectFinds(MapOptions(MapBug::kViewIgnoresError), "ignored the error of its sink");
}

TEST(StateMachineCheckerTest, FindsAFreezeThatChangesTheState) {
  ExpectFinds(MapOptions(MapBug::kFreezeChangesState), "without a call of Freeze");
}

TEST(StateMachineCheckerTest, FindsAnOutcomeThatIsSetTwice) {
  ExpectFinds(MapOptions(MapBug::kSetsOutcomeTwice), "Apply set outcome 0 twice");
}

TEST(StateMachineCheckerTest, PayloadIsValidOnlyDuringApply) {
  CheckerOptions options = MapOptions(MapBug::kKeepsPayload);
  options.create = [] {
    const auto map = std::make_shared<RevisionMap>(MapBug::kKeepsPayload);
    return CheckedReplica{.state_machine = map, .invariant = [map](auto) {
                            const bool is_verb = map->kept() == "+" || map->kept() == "-";
                            return is_verb ? absl::OkStatus() : absl::InternalError("no verb");
                          }};
  };
  ExpectFinds(options, "the invariant fails: no verb");
}

// Counts its entries. Of all its snapshots, it restores only one wrongly.
class RarelyLosesAField final : public StateMachine {
 public:
  void Apply(EntryId, absl::string_view, OutcomeSink&) override { ++entries_; }
  std::unique_ptr<StateView> Freeze() override {
    return std::make_unique<EncodedView>(absl::StrCat(entries_));
  }
  absl::Status Restore(SnapshotSource& source) override {
    const absl::StatusOr<std::string> bytes = ReadAll(source);
    if (bytes.ok()) entries_ = *bytes == "50" ? 0 : std::stoull(*bytes);
    return bytes.status();
  }

 private:
  uint64_t entries_ = 0;
};

TEST(StateMachineCheckerTest, FindsAFieldThatOnlyOneSnapshotLoses) {
  CheckerOptions options = MapOptions(MapBug::kNone);
  options.create = [] { return CheckedReplica{std::make_shared<RarelyLosesAField>()}; };
  ExpectFinds(options, "the restored state differs.*snapshot of entry");
}

// Every copy but the first, which is the reference, answers wrongly from one entry on.
class LateDivergence final : public StateMachine {
 public:
  LateDivergence(bool diverges, uint64_t& first) : diverges_(diverges), first_(first) {}
  void Apply(EntryId id, absl::string_view, OutcomeSink& outcomes) override {
    const bool is_wrong = diverges_ && id.index.value > 100;
    if (is_wrong && first_ == 0) first_ = id.index.value;
    outcomes.Set(0, is_wrong ? "wrong\x1b" : "right");
  }
  std::unique_ptr<StateView> Freeze() override { return std::make_unique<EncodedView>(""); }
  absl::Status Restore(SnapshotSource&) override { return absl::OkStatus(); }

 private:
  const bool diverges_;
  uint64_t& first_;
};

TEST(StateMachineCheckerTest, FailureNamesSeedEntryAndTreatmentAndRepeats) {
  uint64_t first = 0;
  const auto check = [&] {
    int copies = 0;
    return CheckStateMachine(
        {.create =
             [&] { return CheckedReplica{std::make_shared<LateDivergence>(copies++ > 0, first)}; },
         .next_request = [](auto&, auto) { return "ask"; },
         .seed = 77});
  };
  const absl::Status status = check();
  EXPECT_THAT(std::string(status.message()),
              testing::MatchesRegex(absl::StrCat(
                  "seed 77, entry ", first,
                  ", replica [123]: the outcome of \"ask\" differs at byte 0: \"wrong.x1b\", but "
                  "the reference replica has \"right\"\nreplica [123] (re)?started .*")));
  EXPECT_EQ(check(), status);
}

TEST(StateMachineCheckerTest, RefusesInvalidOptions) {
  std::vector<CheckerOptions> invalid(6, MapOptions(MapBug::kNone));
  invalid[0].create = nullptr;
  invalid[1].next_request = nullptr;
  invalid[2].create = [] { return CheckedReplica(); };
  invalid[3].next_request = [](auto&, auto) { return ""; };
  invalid[4].next_request = [](auto&, auto) { return std::string(513, '+'); };
  invalid[5].config.max_batch_bytes = 1000;
  for (const CheckerOptions& options : invalid) {
    EXPECT_EQ(CheckStateMachine(options).code(), absl::StatusCode::kInvalidArgument);
  }
}

// A request is "ID VCPUS GIB", and replaces the VM of that ID. Its snapshot is complete.
class PlacesInApply final : public StringStateMachine {
 public:
  PlacesInApply() { Load("").IgnoreError(); }

 private:
  std::string CarryOut(absl::string_view request) override {
    const scheduler::PlaceRequest vm = Parse(request);
    if (const auto old = scheduler_.FindById(vm.id)) scheduler_.Remove(*old);
    vms_.erase(vm.id);
    const absl::StatusOr<scheduler::PlacedVm> placed = scheduler_.Place(vm);
    if (!placed.ok()) return "no node";
    return vms_[vm.id] = absl::StrCat(request, " ", scheduler_.fleet().name(placed->node()));
  }

  std::string Save() override {
    std::string lines;
    for (const auto& [id, line] : vms_) absl::StrAppend(&lines, line, "\n");
    return lines;
  }

  absl::Status Load(absl::string_view lines) override {
    scheduler_ = scheduler::Scheduler();
    vms_.clear();
    absl::Status status;
    for (int i = 0; i < 12; ++i) {
      const scheduler::NodeSpec node = {.name = absl::StrCat("n", i), .capacity = {24'000, 98'304}};
      status.Update(scheduler_.AddNode(node).status());
    }
    for (const absl::string_view line : absl::StrSplit(lines, '\n', absl::SkipEmpty())) {
      const scheduler::PlaceRequest vm = Parse(line);
      status.Update(scheduler_.Restore({.request = vm}).status());
      vms_[vm.id] = std::string(line);
    }
    return status;
  }

  static scheduler::PlaceRequest Parse(absl::string_view line) {
    const std::vector<std::string> words = absl::StrSplit(line, ' ');
    const auto number = [&](size_t i) { return static_cast<uint32_t>(std::stoul(words[i])); };
    return {.vm = {.resources = {number(1) * 1000, number(2) * 1024}},
            .node = words.size() > 3 ? words[3] : "",
            .id = number(0)};
  }

  scheduler::Scheduler scheduler_;
  std::map<uint64_t, std::string> vms_;
};

TEST(StateMachineCheckerTest, FindsPlaceInsideApply) {
  CheckerOptions options = MapOptions(MapBug::kNone);
  options.create = [] { return CheckedReplica{std::make_shared<PlacesInApply>()}; };
  options.next_request = [](memory::SplitMix& random, FeatureLevel) {
    const uint64_t vcpus = 1 << random.Below(4);
    const uint64_t gib = vcpus << random.Below(4);
    return absl::StrCat(1 + random.Below(50), " ", vcpus, " ", gib);
  };
  ExpectFinds(options, "the outcome of .* differs.*snapshot of entry");
}

struct MapWithSessions {
  RevisionMap map{MapBug::kNone};
  SessionStateMachine sessions{map, {.max_sessions = 8, .window = 4, .outcome_bytes = 4096}};
  LogClock::TimePoint now{};
  SessionPlanner planner{sessions, [this] { return now += std::chrono::seconds(1); }};
};

// Registrations, new requests, retries and reused numbers, with and without terms.
std::string SessionRequestBytes(memory::SplitMix& random, FeatureLevel level) {
  const std::string payload = MapRequest(random, level);
  const uint64_t kind = random.Below(16);
  SessionRequest request;
  if (kind > 0) {
    const uint64_t first = kind < 8 ? 1 : static_cast<uint64_t>(kFirstUnregisteredClient);
    request = {.id = RequestId{ClientId{first + random.Below(12)}, {1 + random.Below(20)}},
               .payload = payload,
               .terms = {.repeat_seconds = kind < 8 ? 0U : 20U}};
  }
  std::string bytes;
  EncodeSessionRequest(request, bytes);
  return bytes;
}

TEST(StateMachineCheckerTest, PassesSessionStateMachine) {
  std::set<SessionStatus> seen;
  const auto note_status = [&](absl::Span<const AppliedRequest> history) {
    if (!history.empty()) seen.insert(DecodeSessionOutcome(history.back().outcome).value().status);
    return absl::OkStatus();
  };
  const auto create = [&] {
    const auto parts = std::make_shared<MapWithSessions>();
    return CheckedReplica{{parts, &parts->sessions}, {parts, &parts->planner}, note_status};
  };
  ExpectPasses({.create = create, .next_request = SessionRequestBytes});
  using enum SessionStatus;
  EXPECT_THAT(seen, testing::IsSupersetOf({kApplied, kRepeated, kUnknownSession, kRegistered}));
}

}  // namespace
}  // namespace blixard::raft
