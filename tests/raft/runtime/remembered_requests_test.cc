#include "raft/runtime/remembered_requests.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "memory_optimization/split_mix.h"

namespace blixard::raft {
namespace {

constexpr uint64_t kClient = 7;

RequestId Id(uint64_t client, uint64_t sequence) {
  return {.client = ClientId{client}, .sequence = {sequence}};
}

RepeatTerms Terms(uint64_t answered_through, uint32_t repeat_seconds) {
  return {.answered_through = {answered_through}, .repeat_seconds = repeat_seconds};
}

// The rows that are there, as a digest would have them.
class Rows : public RememberedRowWatcher {
 public:
  void OnAdded(absl::string_view row) override {
    EXPECT_TRUE(rows_.insert(std::string(row)).second) << "added twice";
  }
  void OnRemoved(absl::string_view row) override {
    EXPECT_EQ(rows_.erase(std::string(row)), 1u) << "removed, but never added";
  }
  const std::set<std::string>& rows() const { return rows_; }

 private:
  std::set<std::string> rows_;
};

std::vector<std::string> RowsOf(const RememberedImage& image) {
  std::vector<std::string> rows;
  image.ForEach([&rows](absl::string_view row) {
    rows.emplace_back(row);
    return true;
  });
  return rows;
}

class Table {
 public:
  void Remember(uint64_t sequence, const RepeatTerms& terms = {},
                const std::string& outcome = "done") {
    table_.Remember({.id = Id(kClient, sequence), .terms = terms, .fingerprint = sequence},
                    outcome);
  }
  std::optional<std::string> OutcomeOf(const RequestId& id) const {
    const RememberedRequests::Row row = table_.Find(id, table_.now());
    if (row == RememberedRequests::kNoRow) return std::nullopt;
    std::string outcome(table_.outcome_bytes(row), '\0');
    return std::string(table_.CopyOutcome(row, absl::MakeSpan(outcome)));
  }
  bool Knows(uint64_t sequence) const { return OutcomeOf(Id(kClient, sequence)).has_value(); }
  std::optional<uint64_t> AnsweredThrough(uint64_t client = kClient) const {
    const std::optional<ClientNote> note = table_.FindClient(ClientId{client}, table_.now());
    return note ? std::optional(note->answered_through.value) : std::nullopt;
  }

  RememberedRequests& operator*() { return table_; }
  RememberedRequests* operator->() { return &table_; }
  const Rows& rows() const { return *rows_; }

 private:
  std::unique_ptr<Rows> rows_ = std::make_unique<Rows>();
  RememberedRequests table_{rows_.get()};
};

TEST(RememberedRequestsTest, KeepsOutcomesOfAnyLength) {
  Table table;
  for (const size_t bytes : {0, 1, 40, 41, 100, 101, 5000}) {
    table.Remember(bytes + 1, {}, std::string(bytes, 'x') + std::to_string(bytes));
  }
  for (const size_t bytes : {0, 1, 40, 41, 100, 101, 5000}) {
    EXPECT_EQ(table.OutcomeOf(Id(kClient, bytes + 1)),
              std::string(bytes, 'x') + std::to_string(bytes));
  }
  EXPECT_FALSE(table.Knows(3));
  EXPECT_EQ(table.OutcomeOf(Id(kClient + 1, 1)), std::nullopt);
}

TEST(RememberedRequestsTest, AClientThatSaysNothingMayRepeatForTwoMinutes) {
  Table table;
  table->AdvanceTo({1000});
  table.Remember(1);
  table->AdvanceTo({1000 + kSilentRepeatSeconds});
  EXPECT_TRUE(table.Knows(1));
  table->AdvanceTo({1000 + kSilentRepeatSeconds + 1});
  EXPECT_FALSE(table.Knows(1));
}

TEST(RememberedRequestsTest, AClientMayRepeatForAsLongAsItSays) {
  for (const uint32_t seconds : {1u, 5u, 30u, 31u, 600u, kMaxRepeatSeconds}) {
    SCOPED_TRACE(seconds);
    Table table;
    table.Remember(1, Terms(0, seconds));
    table->AdvanceTo({seconds + kLateCopySeconds});
    EXPECT_TRUE(table.Knows(1));
    table->AdvanceTo({2 * (seconds + kLateCopySeconds) + 15});
    EXPECT_FALSE(table.Knows(1)) << "it is kept for little longer";
  }
}

TEST(RememberedRequestsTest, WhatWasAnsweredIsForgottenAtOnceAndItsNumbersAreKnown) {
  Table table;
  for (uint64_t sequence = 1; sequence <= 5; ++sequence) table.Remember(sequence, Terms(0, 30));
  EXPECT_EQ(table->size(), 6u) << "five requests and their client";
  table.Remember(6, Terms(4, 30));
  EXPECT_EQ(table.AnsweredThrough(), 4u);
  EXPECT_FALSE(table.Knows(4));
  EXPECT_TRUE(table.Knows(5));
  EXPECT_EQ(table->size(), 3u);
  table.Remember(7, Terms(2, 30));
  EXPECT_EQ(table.AnsweredThrough(), 4u) << "what was said before holds";
}

TEST(RememberedRequestsTest, ManyAnswersAreForgottenInSteps) {
  Table table;
  for (uint64_t sequence = 1; sequence <= 1000; ++sequence) table.Remember(sequence, Terms(0, 30));
  for (uint64_t sequence = 1001; sequence <= 1020; ++sequence) {
    table.Remember(sequence, Terms(1000, 30));
  }
  EXPECT_EQ(table.AnsweredThrough(), 1000u);
  EXPECT_EQ(table->size(), 21u);
}

TEST(RememberedRequestsTest, AnAnswerToTheLargestNumbersOverflowsNothing) {
  Table table;
  table.Remember(1, Terms(0, 30));
  table.Remember(UINT64_MAX, Terms(UINT64_MAX - 1, 30));
  EXPECT_EQ(table.AnsweredThrough(), ClientNote::kLongestStep);
  EXPECT_TRUE(table.Knows(UINT64_MAX));
}

TEST(RememberedRequestsTest, AnOldClientBesideANewOneKeepsItsRequests) {
  Table table;
  table->Remember({.id = Id(8, 1)}, "old");
  for (uint64_t sequence = 1; sequence <= 500; ++sequence) {
    table.Remember(sequence, Terms(sequence - 1, 30));
  }
  EXPECT_EQ(table.OutcomeOf(Id(8, 1)), "old");
  EXPECT_EQ(table.AnsweredThrough(8), std::nullopt);
  EXPECT_EQ(table->size(), 3u) << "the new one costs no more for 500 requests than for one";
}

TEST(RememberedRequestsTest, WhatIsOverMakesRoomAFewAtATime) {
  Table table;
  for (uint64_t sequence = 1; sequence <= 100; ++sequence) table.Remember(sequence);
  EXPECT_FALSE(table->HasOver({kSilentRepeatSeconds}));
  table->AdvanceTo({kSilentRepeatSeconds + 1});
  EXPECT_TRUE(table->HasOver(table->now()));
  const size_t before = table->size();
  table.Remember(101);
  EXPECT_LT(table->size(), before);
  EXPECT_GT(table->size(), before - 10) << "no request pays for all";
  for (uint64_t sequence = 102; sequence <= 150; ++sequence) table.Remember(sequence);
  EXPECT_EQ(table->size(), 50u);
  EXPECT_FALSE(table->HasOver(table->now()));
}

TEST(RememberedRequestsTest, ARequestThatIsOverMayComeAnew) {
  Table table;
  for (uint64_t sequence = 1; sequence <= 20; ++sequence) table.Remember(sequence, {}, "first");
  table->AdvanceTo({kSilentRepeatSeconds + 1});
  table.Remember(20, {}, "second");
  EXPECT_EQ(table.OutcomeOf(Id(kClient, 20)), "second");
}

TEST(RememberedRequestsTest, AnOutcomeMayComeLater) {
  Table table;
  table.Remember(1, {}, "");
  const uint64_t bytes = table->bytes();
  table->SetOutcome(Id(kClient, 1), std::string(200, 'x'));
  EXPECT_EQ(table.OutcomeOf(Id(kClient, 1)), std::string(200, 'x'));
  EXPECT_GT(table->bytes(), bytes);
  table->SetOutcome(Id(kClient, 1), "y");
  EXPECT_EQ(table.OutcomeOf(Id(kClient, 1)), "y");
  EXPECT_EQ(table->bytes(), bytes);
  table->SetOutcome(Id(kClient, 2), "nobody's");
  EXPECT_EQ(table->size(), 1u);
}

TEST(RememberedRequestsDeathTest, ARequestThatIsRememberedIsNotRememberedAgain) {
  Table table;
  table.Remember(1);
  EXPECT_DEATH(table.Remember(1), "request 1 of client 7 is remembered");
}

// The rules in words: a request is known while its time runs and its client has not been answered.
class Model {
 public:
  struct Request {
    uint64_t until = 0;
    std::string outcome;
  };
  struct Client {
    uint64_t answered = 0;
    uint64_t until = 0;
    uint64_t longest = 0;
  };

  static uint64_t Kept(const RepeatTerms& terms) {
    const uint64_t wanted = terms.repeat_seconds == 0 ? 120 : terms.repeat_seconds + 10;
    uint64_t kept = 15;
    while (kept < wanted) kept *= 2;
    return kept;
  }

  void Remember(uint64_t now, const RequestId& id, const RepeatTerms& terms, std::string outcome) {
    const uint64_t client = static_cast<uint64_t>(id.client);
    if (terms.repeat_seconds > 0) {
      const uint64_t answered = terms.answered_through.value;
      const auto found = clients.find(client);
      if (found == clients.end() || found->second.until < now) {
        clients[client] = {.answered = answered, .longest = Kept(terms)};
      } else {
        Client& known = found->second;
        known.longest = std::max(known.longest, Kept(terms));
        for (int step = 0; step < 64 && known.answered < answered; ++step) {
          requests.erase({client, ++known.answered});
        }
      }
      clients[client].until = now + clients[client].longest;
    }
    requests[{client, id.sequence.value}] = {now + Kept(terms), std::move(outcome)};
  }

  std::map<std::pair<uint64_t, uint64_t>, Request> requests;
  std::map<uint64_t, Client> clients;
};

// Random clients, old and new ones, and time that now stands and now leaps.
class Walk {
 public:
  explicit Walk(uint64_t seed) : random_(seed), table_(std::make_unique<Table>()) {}

  void Step() {
    if (random_.Below(10) == 0) now_ += random_.Below(10) == 0 ? random_.Below(300) : 5;
    (*table_)->AdvanceTo({now_});
    const uint64_t client = 1 + random_.Below(5);
    const uint64_t sequence = 1 + random_.Below(40) + steps_++ / 8;
    const RequestId id = Id(client, sequence);
    Compare(id);
    if (!table_->OutcomeOf(id).has_value()) {
      const RepeatTerms terms = client <= 2 ? RepeatTerms{}
                                            : Terms(random_.Below(sequence),
                                                    static_cast<uint32_t>(1 + random_.Below(90)));
      const std::string outcome(random_.Below(150), static_cast<char>('a' + random_.Below(26)));
      (*table_)->Remember({.id = id, .terms = terms, .fingerprint = sequence}, outcome);
      model_.Remember(now_, id, terms, outcome);
    }
    if (random_.Below(50) == 0) ThroughASnapshot();
  }

  void CompareAll() {
    for (const auto& [id, request] : model_.requests) Compare(Id(id.first, id.second));
    for (uint64_t client = 1; client <= 5; ++client) {
      const auto found = model_.clients.find(client);
      const bool known = found != model_.clients.end() && found->second.until >= now_;
      EXPECT_EQ(table_->AnsweredThrough(client),
                known ? std::optional(found->second.answered) : std::nullopt);
    }
    const std::vector<std::string> rows = RowsOf((*table_)->Freeze());
    EXPECT_EQ(std::set<std::string>(rows.begin(), rows.end()), table_->rows().rows());
    EXPECT_EQ(rows.size(), (*table_)->size());
  }

 private:
  void Compare(const RequestId& id) {
    const auto found = model_.requests.find({static_cast<uint64_t>(id.client), id.sequence.value});
    const bool known = found != model_.requests.end() && found->second.until >= now_;
    ASSERT_EQ(table_->OutcomeOf(id), known ? std::optional(found->second.outcome) : std::nullopt)
        << "client " << id.client << " sequence " << id.sequence << " at " << now_;
  }

  // What is read back goes on in place of what was written.
  void ThroughASnapshot() {
    const std::vector<std::string> rows = RowsOf((*table_)->Freeze());
    auto restored = std::make_unique<Table>();
    (*restored)->AdvanceTo({now_});
    for (const std::string& row : rows) {
      const auto status = (*restored)->Restore(row);
      ASSERT_TRUE(status.ok()) << status.status();
    }
    ASSERT_EQ(RowsOf((*restored)->Freeze()), rows);
    ASSERT_EQ((*restored)->bytes(), (*table_)->bytes());
    table_ = std::move(restored);
  }

  memory::SplitMix random_;
  std::unique_ptr<Table> table_;
  Model model_;
  uint64_t now_ = 0;
  uint64_t steps_ = 0;
};

TEST(RememberedRequestsTest, DoesWhatItsModelDoesThroughSnapshotsToo) {
  for (uint64_t seed = 1; seed <= 60; ++seed) {
    SCOPED_TRACE(testing::Message() << "seed " << seed);
    Walk walk(seed);
    for (int step = 0; step < 1000 && !testing::Test::HasFailure(); ++step) walk.Step();
    walk.CompareAll();
    ASSERT_FALSE(testing::Test::HasFailure());
  }
}

TEST(RememberedRequestsTest, AnImageKeepsItsMoment) {
  Table table;
  for (uint64_t sequence = 1; sequence <= 2000; ++sequence) {
    table.Remember(sequence, {}, std::string(sequence % 100, 'x'));
  }
  const RememberedImage image = table->Freeze();
  const std::vector<std::string> before = RowsOf(image);
  ASSERT_EQ(before.size(), 2000u);
  table->AdvanceTo({1000});
  for (uint64_t sequence = 3001; sequence <= 5000; ++sequence) {
    table.Remember(sequence, Terms(sequence - 1, 30), "other");
  }
  EXPECT_EQ(RowsOf(image), before);
}

TEST(RememberedRequestsTest, RowsThatNoImageHasAreRefused) {
  Table table;
  table->AdvanceTo({100});
  table.Remember(1, Terms(0, 30), "a");
  table->AdvanceTo({200});
  table.Remember(2, Terms(1, 30), "b");
  table.Remember(3, {}, "c");
  const std::vector<std::string> rows = RowsOf(table->Freeze());
  ASSERT_EQ(rows.size(), 3u);
  const auto restore = [](uint64_t now, const std::vector<std::string>& rows) {
    RememberedRequests restored;
    restored.AdvanceTo({now});
    absl::Status status;
    for (const std::string& row : rows) status.Update(restored.Restore(row).status());
    return status;
  };
  EXPECT_TRUE(restore(200, rows).ok());
  EXPECT_TRUE(absl::IsDataLoss(restore(199, rows))) << "rows of a later time";
  EXPECT_TRUE(absl::IsDataLoss(restore(200, {rows[2], rows[0]}))) << "another order";
  EXPECT_TRUE(absl::IsDataLoss(restore(200, {rows[0], rows[0]}))) << "a row twice";
  for (size_t size = 0; size < 29; ++size) {
    EXPECT_TRUE(absl::IsDataLoss(restore(200, {rows[0].substr(0, size)}))) << size << " bytes";
  }
}

TEST(RememberedRequestsTest, ARetainedRequestGoesOnlyWhenItIsBothOldAndDisplaced) {
  RememberedRequests table;
  uint64_t last = 0;
  const auto remember = [&] {
    table.Remember({.id = Id(kClient, ++last), .is_retained = true}, "");
  };
  const auto has = [&](uint64_t sequence) {
    return table.Find(Id(kClient, sequence), table.now()) != RememberedRequests::kNoRow;
  };
  while (last < kRetainedRequests + 2) remember();
  table.AdvanceTo({kSilentRepeatSeconds});
  remember();
  EXPECT_TRUE(has(1));
  EXPECT_EQ(table.CountLingering(table.now()), 0U);

  table.AdvanceTo({100'000});
  remember();
  EXPECT_FALSE(has(3));
  EXPECT_TRUE(has(last - kRetainedRequests + 1));
  EXPECT_EQ(table.CountLingering(table.now()), table.size() - 1);
}

}  // namespace
}  // namespace blixard::raft
