#include "raft/runtime/session_state_machine.h"

#include <glog/logging.h>

#include <algorithm>
#include <bit>
#include <cstdint>
#include <optional>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/types/span.h"
#include "raft/core/checksum.h"
#include "raft/runtime/pass_through_planner.h"
#include "raft/runtime/sessions/entry_time.h"
#include "raft/runtime/snapshots/snapshot_access.h"

namespace blixard::raft {
namespace {

static_assert(std::endian::native == std::endian::little, "the length is copied as it is");

// An outcome is kept behind this mark; without it, the request was applied and no more is known.
constexpr char kHasOutcome = 1;

struct RememberedHeader {
  uint64_t max_bytes = 0;
  uint64_t time = 0;
  uint64_t rows = 0;
};

// The stream: the length of the encoded table in 8 bytes, the table, from raft's feature level 1 on
// a RememberedHeader and its rows, each behind its length in 4 bytes, then the stream of the state
// machine behind it.
class SessionView : public StateView {
 public:
  SessionView(std::string table, std::optional<RememberedImage> remembered, uint64_t max_bytes,
              std::unique_ptr<StateView> inner)
      : table_(std::move(table)),
        remembered_(std::move(remembered)),
        max_bytes_(max_bytes),
        inner_(std::move(inner)) {}

  absl::Status WriteTo(SnapshotSink& sink) override {
    const uint64_t length = table_.size();
    absl::Status status =
        sink.Write(absl::string_view(reinterpret_cast<const char*>(&length), sizeof(length)));
    if (status.ok()) status = sink.Write(table_);
    if (status.ok() && remembered_.has_value()) status = WriteRemembered(sink);
    return status.ok() ? inner_->WriteTo(sink) : status;
  }

 private:
  absl::Status WriteRemembered(SnapshotSink& sink) const {
    constexpr size_t kBlockBytes = 64 * 1024;
    const RememberedHeader header{
        .max_bytes = max_bytes_, .time = remembered_->now().value, .rows = remembered_->size()};
    std::string block(reinterpret_cast<const char*>(&header), sizeof(header));
    absl::Status status;
    remembered_->ForEach([&](absl::string_view row) {
      const uint32_t length = static_cast<uint32_t>(row.size());
      block.append(reinterpret_cast<const char*>(&length), sizeof(length));
      block.append(row.data(), row.size());
      if (block.size() < kBlockBytes) return true;
      status = sink.Write(block);
      block.clear();
      return status.ok();
    });
    return status.ok() ? sink.Write(block) : status;
  }

  const std::string table_;
  const std::optional<RememberedImage> remembered_;
  const uint64_t max_bytes_;
  const std::unique_ptr<StateView> inner_;
};

absl::Status ReadExactly(SnapshotSource& source, absl::Span<char> into) {
  while (!into.empty()) {
    const absl::StatusOr<size_t> read = source.Read(into);
    if (!read.ok()) return read.status();
    if (*read == 0) {
      return absl::DataLossError(
          absl::StrCat("session table: want ", into.size(), " more bytes, got the end"));
    }
    into.remove_prefix(*read);
  }
  return absl::OkStatus();
}

template <class Number>
absl::Status ReadNumber(SnapshotSource& source, Number& number) {
  return ReadExactly(source, absl::MakeSpan(reinterpret_cast<char*>(&number), sizeof(number)));
}

// Bytes behind their length, of type Length.
template <class Length>
absl::Status ReadSized(SnapshotSource& source, std::string& bytes) {
  Length length = 0;
  absl::Status status = ReadNumber(source, length);
  // Grows with what really arrives, so that a damaged length asks for no memory.
  constexpr uint64_t kChunkBytes = 64 * 1024;
  bytes.clear();
  while (status.ok() && bytes.size() < length) {
    const size_t had = bytes.size();
    const size_t chunk = std::min<uint64_t>(kChunkBytes, length - had);
    bytes.resize(had + chunk);
    status = ReadExactly(source, absl::MakeSpan(bytes).subspan(had));
  }
  return status;
}

// Into one that is new.
absl::Status ReadRemembered(SnapshotSource& source, uint64_t max_bytes, RememberedRequests& into) {
  RememberedHeader header;
  if (absl::Status status = ReadNumber(source, header); !status.ok()) return status;
  if (header.max_bytes != max_bytes) {
    return absl::FailedPreconditionError(absl::StrCat("max_remembered_bytes: want ", max_bytes,
                                                      " as configured, got ", header.max_bytes,
                                                      " in the snapshot"));
  }
  if (header.time > UINT32_MAX) {
    return absl::DataLossError(
        absl::StrCat("time of the log: want at most 2^32 seconds, got ", header.time));
  }
  into.AdvanceTo({header.time});
  std::string row;
  for (uint64_t i = 0; i < header.rows; ++i) {
    if (absl::Status status = ReadSized<uint32_t>(source, row); !status.ok()) return status;
    const absl::StatusOr<RememberedRequests::Row> restored = into.Restore(row);
    if (!restored.ok()) return restored.status();
  }
  return absl::OkStatus();
}

// 0 stands for a request that is not known.
uint32_t FingerprintOf(absl::string_view payload) {
  const uint32_t checksum = PayloadCrc32c(payload);
  return checksum == 0 ? 1 : checksum;
}

}  // namespace

// Hands the outcomes of new requests to the table and to whoever waits for them.
class SessionStateMachine::NewOutcomes : public OutcomeSink {
 public:
  NewOutcomes(SessionStateMachine& machine, OutcomeSink& outcomes)
      : machine_(machine), outcomes_(outcomes) {}

  void Set(size_t position, absl::string_view outcome) override {
    CHECK_LT(position, machine_.new_.size());
    machine_.AnswerNew(machine_.new_[position], outcome, outcomes_);
  }

  void StopReplica(const absl::Status& error) override { outcomes_.StopReplica(error); }

 private:
  SessionStateMachine& machine_;
  OutcomeSink& outcomes_;
};

SessionStateMachine::SessionStateMachine(StateMachine& inner, const SessionTableOptions& options,
                                         uint64_t max_remembered_bytes)
    : inner_(inner), sessions_(options), max_remembered_bytes_(max_remembered_bytes) {}

void SessionStateMachine::SetLevel(const FeatureLevel& level) {
  if (level.raft > 0 && !remembered_.has_value()) {
    sessions_.Raise();
    remembered_.emplace();
    PublishTime();
  }
  inner_.SetLevel(level);
}

std::optional<LogTime> SessionStateMachine::log_time() const {
  const int64_t time = published_time_.load(std::memory_order_relaxed);
  return time < 0 ? std::nullopt : std::optional(LogTime{static_cast<uint64_t>(time)});
}

void SessionStateMachine::PublishTime() {
  const int64_t time =
      remembered_.has_value() ? static_cast<int64_t>(remembered_->now().value) : -1;
  published_time_.store(time, std::memory_order_relaxed);
}

void SessionStateMachine::Apply(EntryId id, absl::string_view payload, OutcomeSink& outcomes) {
  new_.clear();
  repeated_.clear();
  new_payload_.clear();
  if (remembered_.has_value()) {
    if (const std::optional<LogTime> time = TakeEntryTime(payload)) remembered_->AdvanceTo(*time);
    PublishTime();
  }
  PassThroughReader reader(payload);
  for (size_t position = 0;; ++position) {
    const absl::StatusOr<std::optional<absl::string_view>> request = reader.Next();
    if (!request.ok() || !request->has_value()) break;
    Admit(**request, position, id.index, outcomes);
  }
  if (!new_.empty()) {
    NewOutcomes sink(*this, outcomes);
    inner_.Apply(id, new_payload_, sink);
  }
  // An outcome that was not set is an empty one.
  for (Waiting& request : new_) {
    if (!request.answered) AnswerNew(request, {}, outcomes);
  }
  // Last, since what they repeat may stand in the same entry.
  for (const Waiting& request : repeated_) AnswerRepeated(request, outcomes);
}

void SessionStateMachine::Admit(absl::string_view request, size_t position, LogIndex at,
                                OutcomeSink& outcomes) {
  const absl::StatusOr<SessionRequest> decoded = DecodeSessionRequest(request);
  if (!decoded.ok()) {
    // No client reads the outcome of a replayed entry. Any client can commit such bytes, so they
    // must not stop the replica.
    LOG_IF(ERROR, !std::exchange(has_logged_malformed_, true))
        << "skipping a request without a session header at log index " << at.value
        << ", and any later ones. If the log was written without sessions, the state is "
           "incomplete: stop, and restart without them";
    return Answer(position, {.status = SessionStatus::kMalformed}, outcomes);
  }
  if (decoded->id.has_value()) return AdmitRequest(*decoded, position, at, outcomes);
  Answer(position, {.status = SessionStatus::kRegistered, .client = sessions_.Register(at)},
         outcomes);
}

void SessionStateMachine::AdmitRequest(const SessionRequest& request, size_t position, LogIndex at,
                                       OutcomeSink& outcomes) {
  if (request.terms != RepeatTerms{}) return AdmitWithTerms(request, position, outcomes);
  const bool raised = remembered_.has_value();
  switch (sessions_.Admit(*request.id, at)) {
    case SessionTable::Admission::kNew:
      if (raised) sessions_.SetFingerprint(*request.id, FingerprintOf(request.payload));
      new_.push_back({.id = *request.id, .position = position});
      return AppendPassThroughRequest(request.payload, new_payload_);
    case SessionTable::Admission::kRepeated:
      if (raised && sessions_.IsReused(*request.id, FingerprintOf(request.payload))) {
        return Refuse(SessionRefusal::kNotARequest, position, outcomes);
      }
      return repeated_.push_back({.id = *request.id, .position = position});
    case SessionTable::Admission::kExpired:
      return Answer(position, {.status = SessionStatus::kExpired}, outcomes);
    case SessionTable::Admission::kUnknownSession:
      return Answer(position, {.status = SessionStatus::kUnknownSession}, outcomes);
  }
}

void SessionStateMachine::AdmitWithTerms(const SessionRequest& request, size_t position,
                                         OutcomeSink& outcomes) {
  if (!remembered_.has_value()) {
    return Refuse(SessionRefusal::kNotARequest, position, outcomes);
  }
  const LogTime now = remembered_->now();
  const RequestId& id = *request.id;
  const std::optional<ClientNote> client = remembered_->FindClient(id.client, now);
  if (client.has_value() && id.sequence <= client->answered_through) {
    return Answer(position, {.status = SessionStatus::kExpired}, outcomes);
  }
  const uint32_t fingerprint = FingerprintOf(request.payload);
  const RememberedRequests::Row row = remembered_->Find(id, now);
  if (row != RememberedRequests::kNoRow) {
    if (remembered_->fingerprint(row) != fingerprint) {
      return Refuse(SessionRefusal::kReused, position, outcomes);
    }
    return repeated_.push_back({.id = id, .position = position, .with_terms = true});
  }
  if (remembered_->bytes() >= max_remembered_bytes_ && !remembered_->HasOver(now)) {
    return Refuse(SessionRefusal::kBusy, position, outcomes);
  }
  remembered_->Remember({.id = id, .terms = request.terms, .fingerprint = fingerprint}, {});
  new_.push_back({.id = id, .position = position, .with_terms = true});
  AppendPassThroughRequest(request.payload, new_payload_);
}

void SessionStateMachine::Refuse(SessionRefusal refusal, size_t position, OutcomeSink& outcomes) {
  Answer(position, {.status = SessionStatus::kMalformed, .refusal = refusal}, outcomes);
}

// Until the next call, or the next that is remembered.
std::optional<absl::string_view> SessionStateMachine::FindOutcome(const Waiting& request) {
  if (!request.with_terms) return sessions_.FindOutcome(request.id);
  const RememberedRequests::Row row = remembered_->Find(request.id, remembered_->now());
  if (row == RememberedRequests::kNoRow || remembered_->outcome_bytes(row) == 0) {
    return std::nullopt;
  }
  kept_outcome_.resize(remembered_->outcome_bytes(row));
  return remembered_->CopyOutcome(row, absl::MakeSpan(kept_outcome_)).substr(1);
}

void SessionStateMachine::AnswerNew(Waiting& request, absl::string_view outcome,
                                    OutcomeSink& outcomes) {
  CHECK(!request.answered) << "client " << request.id.client << " sequence " << request.id.sequence
                           << ": a second outcome";
  request.answered = true;
  if (!request.with_terms) {
    sessions_.Remember(request.id, outcome);
  } else if (outcome.size() <= sessions_.options().max_outcome_bytes) {
    kept_outcome_.assign(1, kHasOutcome);
    kept_outcome_.append(outcome.data(), outcome.size());
    remembered_->SetOutcome(request.id, kept_outcome_);
  }
  Answer(request.position, {.status = SessionStatus::kApplied, .outcome = outcome}, outcomes);
}

void SessionStateMachine::AnswerRepeated(const Waiting& request, OutcomeSink& outcomes) {
  const std::optional<absl::string_view> outcome = FindOutcome(request);
  const SessionStatus status =
      outcome.has_value() ? SessionStatus::kRepeated : SessionStatus::kForgotten;
  Answer(request.position, {.status = status, .outcome = outcome.value_or(absl::string_view())},
         outcomes);
}

void SessionStateMachine::Answer(size_t position, const SessionOutcome& outcome,
                                 OutcomeSink& outcomes) {
  EncodeSessionOutcome(outcome, answer_);
  outcomes.Set(position, answer_);
}

std::unique_ptr<StateView> SessionStateMachine::Freeze() {
  sessions_.SkipClients(SnapshotAccess::CountFormerClients());
  std::string table = sessions_.Encode();
  std::optional<RememberedImage> remembered;
  if (remembered_.has_value()) remembered = remembered_->Freeze();
  return std::make_unique<SessionView>(std::move(table), std::move(remembered),
                                       max_remembered_bytes_, inner_.Freeze());
}

absl::Status SessionStateMachine::Restore(SnapshotSource& source) {
  std::string bytes;
  if (absl::Status status = ReadSized<uint64_t>(source, bytes); !status.ok()) return status;
  absl::StatusOr<SessionTable> sessions = SessionTable::Decode(sessions_.options(), bytes);
  if (!sessions.ok()) return sessions.status();
  std::optional<RememberedRequests> remembered;
  if (sessions->raised()) {
    absl::Status status = ReadRemembered(source, max_remembered_bytes_, remembered.emplace());
    if (!status.ok()) return status;
  }
  if (absl::Status status = inner_.Restore(source); !status.ok()) return status;
  sessions_ = *std::move(sessions);
  remembered_ = std::move(remembered);
  PublishTime();
  return absl::OkStatus();
}

}  // namespace blixard::raft
