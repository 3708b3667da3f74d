#include "tests/stored_data/embedders.h"

#include <glog/logging.h>
#include <gtest/gtest.h>

#include <functional>
#include <iomanip>
#include <optional>
#include <sstream>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/time/clock.h"
#include "raft/runtime/blocking_calls.h"
#include "raft/runtime/pass_through_planner.h"
#include "raft/runtime/snapshot_bytes.h"

namespace blixard::stored_data {
namespace {

// Returns 0 for an empty string.
uint64_t NumberIn(absl::string_view text) {
  uint64_t number = 0;
  CHECK(text.empty() || absl::SimpleAtoi(text, &number)) << text;
  return number;
}

void RepeatUntilOk(const std::function<absl::Status()>& attempt) {
  const absl::Time deadline = absl::Now() + absl::Minutes(2);
  for (absl::Status status = attempt(); !status.ok(); status = attempt()) {
    CHECK(absl::Now() < deadline) << status;
    absl::SleepFor(absl::Milliseconds(10));
  }
}

void AwaitCommittedEntries(raft::Replica& replica) {
  RepeatUntilOk([&] { return raft::AwaitReadable(replica, absl::Seconds(5)); });
}

// A busy machine can make a leader lose its office. It then takes it back.
absl::StatusOr<std::string> ProposeAsLeader(raft::Replica& replica, absl::string_view request) {
  absl::StatusOr<std::string> outcome;
  RepeatUntilOk([&] {
    AwaitCommittedEntries(replica);
    outcome = raft::ProposeAndWait(replica, request, absl::Minutes(2));
    if (!absl::IsFailedPrecondition(outcome.status())) return absl::OkStatus();
    raft::TakeLeadershipAndWait(replica).IgnoreError();
    return outcome.status();
  });
  return outcome;
}

}  // namespace

std::string TextMachine::text() const {
  const std::lock_guard lock(mutex_);
  return text_;
}

std::string TextMachine::CarryOut(absl::string_view request) {
  const std::lock_guard lock(mutex_);
  return Change(request, text_);
}

absl::Status TextMachine::Load(absl::string_view state) {
  const std::lock_guard lock(mutex_);
  text_ = std::string(state);
  return absl::OkStatus();
}

std::string Appender::Change(absl::string_view request, std::string& text) const {
  absl::StrAppend(&text, request);
  return text;
}

std::string Dictionary::Change(absl::string_view request, std::string& text) const {
  std::map<std::string, std::string> values;
  if (!text.empty()) values = absl::StrSplit(text, absl::ByAnyChar(" ="));
  const auto [key, value] = std::pair<std::string, std::string>(absl::StrSplit(request, '='));
  const auto former = values.extract(key);
  if (!value.empty()) values.emplace(key, value);
  text = absl::StrJoin(values, " ", absl::PairFormatter("="));
  return former.empty() ? "" : former.mapped();
}

std::string Journal::Change(absl::string_view request, std::string& text) const {
  std::vector<absl::string_view> latest = absl::StrSplit(text, ' ');
  const std::string count = absl::StrCat(NumberIn(latest.front()) + 1);
  latest.erase(latest.begin(), latest.begin() + (latest.size() > 5 ? 2 : 1));
  latest.push_back(request.substr(0, 20));
  text = absl::StrCat(count, " ", absl::StrJoin(latest, " "));
  return count;
}

std::string Adder::Change(absl::string_view request, std::string& text) const {
  text = absl::StrCat(NumberIn(text) + NumberIn(request));
  return request == "100" ? std::string(100, '9') : text;
}

std::string ByteCounter::Change(absl::string_view request, std::string& text) const {
  text = absl::StrCat(NumberIn(text) + request.size());
  return text;
}

std::string RequestCounter::Change(absl::string_view /*request*/, std::string& text) const {
  text = absl::StrCat(NumberIn(text) + 1);
  return text;
}

TextDatabase::TextDatabase(const std::string& file) {
  if (file.empty()) return;
  std::istringstream in(file);
  CHECK(in >> last_.term.value >> last_.index.value >> std::quoted(text_));
  raft::LogIndex index{};
  while (in >> index.value) CHECK(in >> std::quoted(outcomes_[index]));
}

std::string TextDatabase::text() const {
  const std::lock_guard lock(mutex_);
  return text_;
}

absl::StatusOr<raft::EntryId> TextDatabase::ReadLastEntry() {
  const std::lock_guard lock(mutex_);
  return last_;
}

absl::Status TextDatabase::Execute(raft::EntryId id, absl::string_view payload,
                                   raft::OutcomeRecord& outcomes) {
  const std::lock_guard lock(mutex_);
  raft::PassThroughReader reader(payload);
  size_t position = 0;
  while (const std::optional<absl::string_view> request = reader.Next().value()) {
    absl::StrAppend(&text_, request->substr(0, request->find(' ')));
    outcomes.Set(position++, text_);
  }
  last_ = id;
  outcomes_[id.index] = std::string(outcomes.bytes());
  return absl::OkStatus();
}

absl::StatusOr<std::string> TextDatabase::ReadOutcomes(raft::LogIndex index) {
  const std::lock_guard lock(mutex_);
  const auto found = outcomes_.find(index);
  if (found == outcomes_.end()) return absl::NotFoundError("no outcomes");
  return found->second;
}

absl::Status TextDatabase::Sync(raft::LogIndex prune_through) {
  const std::lock_guard lock(mutex_);
  std::erase_if(outcomes_, [&](const auto& row) { return row.first <= prune_through; });
  return absl::OkStatus();
}

std::unique_ptr<raft::StateView> TextDatabase::FreezeDatabase() {
  return std::make_unique<raft::EncodedView>(text());
}

absl::Status TextDatabase::RestoreDatabase(raft::EntryId last, raft::SnapshotSource& source) {
  absl::StatusOr<std::string> restored = raft::ReadAll(source);
  if (!restored.ok()) return restored.status();
  const std::lock_guard lock(mutex_);
  text_ = *std::move(restored);
  last_ = last;
  outcomes_.clear();
  return absl::OkStatus();
}

LocalGroup::~LocalGroup() {
  for (const auto& [id, replica] : replicas_) transport_.Disconnect(id);
}

void LocalGroup::Start(const raft::ReplicaConfig& config, const std::string& directory,
                       raft::StateMachine& state_machine, raft::Planner* planner) {
  auto started = raft::ReplicaOnDisk::Start(
      config, {.directory = directory, .segment_bytes = 128 << 10},
      {.transport = transport_, .state_machine = state_machine, .planner = planner}, FailTest);
  CHECK_EQ(started.status(), absl::OkStatus()) << directory;
  transport_.Connect(config.id, (*started)->replica());
  replicas_[config.id] = *std::move(started);
}

raft::Replica& LocalGroup::Elect(uint64_t id) {
  RepeatUntilOk([&] { return raft::TakeLeadershipAndWait(replica(id)); });
  return replica(id);
}

void LocalGroup::CatchUp() {
  for (const auto& [id, on_disk] : replicas_) AwaitCommittedEntries(on_disk->replica());
}

void FailTest(const absl::Status& status) { ADD_FAILURE() << status; }

std::string Write(raft::Replica& leader, absl::string_view request) {
  const absl::StatusOr<std::string> outcome = ProposeAsLeader(leader, request);
  return outcome.ok() ? *outcome : outcome.status().ToString();
}

std::string WriteInSession(raft::Replica& leader, const raft::SessionRequest& request) {
  std::string encoded;
  raft::EncodeSessionRequest(request, encoded);
  const absl::StatusOr<std::string> bytes = ProposeAsLeader(leader, encoded);
  if (!bytes.ok()) return bytes.status().ToString();
  const raft::SessionOutcome outcome = raft::DecodeSessionOutcome(*bytes).value();
  switch (outcome.status) {
    case raft::SessionStatus::kApplied:
      return absl::StrCat("applied ", outcome.outcome);
    case raft::SessionStatus::kRepeated:
      return absl::StrCat("repeated ", outcome.outcome);
    case raft::SessionStatus::kRegistered:
      return absl::StrCat("registered ", static_cast<uint64_t>(outcome.client));
    case raft::SessionStatus::kForgotten:
      return "forgotten";
    case raft::SessionStatus::kExpired:
      return "expired";
    case raft::SessionStatus::kUnknownSession:
      return "unknown session";
    case raft::SessionStatus::kMalformed:
      break;
  }
  return "malformed";
}

}  // namespace blixard::stored_data
