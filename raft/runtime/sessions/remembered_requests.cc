#include "raft/runtime/remembered_requests.h"

#include <glog/logging.h>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "memory_optimization/byte_reader.h"
#include "memory_optimization/byte_writer.h"
#include "memory_optimization/split_mix.h"

namespace blixard::raft {
namespace {

using internal::kRetainedQueue;
using internal::OutcomeRest;
using internal::RememberedRow;

constexpr uint32_t kNoRest = RowIndex::kNone;

// A request brings two rows at most, so this much in return makes room in the end.
constexpr int kForgottenPerRequest = 4;

// One encoding for snapshot and digest: 128 + period (1), since (4), client, sequence and
// fingerprint (8 each), and the outcome up to the end. The first byte tells these rows from what
// else a digest may be over.
constexpr size_t kEncodedHead = 1 + 4 + 3 * 8;
constexpr uint8_t kRowMark = 0x80;

uint32_t Hash(uint64_t client, uint64_t sequence) {
  return static_cast<uint32_t>(memory::SplitMix(client ^ memory::SplitMix(sequence).Next()).Next());
}

// Hands the outcome over piece by piece.
template <class Visit>
void ForEachPiece(const RememberedRow& row, const SharedPages<OutcomeRest>& rests,
                  const Visit& visit) {
  size_t left = row.outcome_bytes;
  const size_t in_front = std::min(left, row.front.size());
  visit(row.front.data(), in_front);
  left -= in_front;
  for (uint32_t at = row.rest; left > 0; at = rests[at].next) {
    const size_t piece = std::min(left, rests[at].bytes.size());
    visit(rests[at].bytes.data(), piece);
    left -= piece;
  }
}

absl::string_view Encode(const RememberedRow& row, const SharedPages<OutcomeRest>& rests,
                         std::string& into) {
  into.resize(kEncodedHead + row.outcome_bytes);
  memory::ByteWriter out(absl::MakeSpan(into));
  out.Put(static_cast<uint8_t>(kRowMark + row.keep.period));
  out.Put(row.keep.since);
  out.Put(row.client);
  out.Put(row.sequence);
  out.Put(row.fingerprint);
  ForEachPiece(row, rests,
               [&out](const char* piece, size_t bytes) { out.PutView({piece, bytes}); });
  return into;
}

bool IsRecent(uint64_t since, LogTime now) { return now.value <= since + kSilentRepeatSeconds; }

absl::Status Bad(absl::string_view field, absl::string_view want, uint64_t got) {
  return absl::DataLossError(
      absl::StrCat("remembered request: ", field, ": want ", want, ", got ", got));
}

}  // namespace

void RememberedImage::ForEach(absl::FunctionRef<bool(absl::string_view row)> visit) const {
  std::string encoded;
  for (uint32_t at : oldest_) {
    for (; at != RememberedRequests::kNoRow; at = rows_[at].newer) {
      if (!visit(Encode(rows_[at], rests_, encoded))) return;
    }
  }
}

RememberedRequests::RememberedRequests(RememberedRowWatcher* watcher) : watcher_(watcher) {}

uint32_t RememberedRequests::HashOf(Row row) const {
  return Hash(rows_.rows[row].client, rows_.rows[row].sequence);
}

RememberedRequests::Row RememberedRequests::FindRow(const RequestId& id) const {
  const uint64_t client = static_cast<uint64_t>(id.client);
  return index_.Find(Hash(client, id.sequence.value), [&](Row candidate) {
    const RememberedRow& row = rows_.rows[candidate];
    return row.client == client && row.sequence == id.sequence.value;
  });
}

RememberedRequests::Row RememberedRequests::Find(const RequestId& id, LogTime now) const {
  const Row row = FindRow(id);
  if (row == kNoRow) return kNoRow;
  // A retained request counts until it is removed, so that none can expire and then reappear.
  const KeepingTime& keep = rows_.rows[row].keep;
  return keep.period != kRetainedQueue && keep.IsOver(now) ? kNoRow : row;
}

// `row` is the oldest of its queue, or kNoRow.
bool RememberedRequests::CanForget(Row row, LogTime now) const {
  if (row == kNoRow) return false;
  const KeepingTime& keep = rows_.rows[row].keep;
  if (keep.period != kRetainedQueue) return keep.IsOver(now);
  return retained_ > kRetainedRequests && !IsRecent(keep.since, now);
}

void RememberedRequests::CountRetained(const KeepingTime& keep, int change) {
  if (keep.period != kRetainedQueue) return;
  retained_ += change;
  RetainedInSecond& second = recent_[keep.since % recent_.size()];
  if (second.since < keep.since) second = {.since = keep.since};
  if (second.since == keep.since) second.requests += change;
}

size_t RememberedRequests::CountLingering(LogTime now) const {
  size_t lingering = retained_;
  for (const RetainedInSecond& second : recent_) {
    if (IsRecent(second.since, now)) lingering -= second.requests;
  }
  return lingering;
}

std::optional<ClientNote> RememberedRequests::FindClient(ClientId client, LogTime now) const {
  if (clients_ == 0) return std::nullopt;
  const Row row = FindRow({.client = client, .sequence = {}});
  return row == kNoRow ? std::nullopt : NoteIn(row, now);
}

// Nothing when it is over.
std::optional<ClientNote> RememberedRequests::NoteIn(Row row, LogTime now) const {
  const RememberedRow& client = rows_.rows[row];
  if (client.keep.IsOver(now)) return std::nullopt;
  return ClientNote{.answered_through = {client.fingerprint}, .keep = client.keep};
}

absl::string_view RememberedRequests::CopyOutcome(Row row, absl::Span<char> into) const {
  memory::ByteWriter out(into);
  ForEachPiece(rows_.rows[row], rests_.rows,
               [&out](const char* piece, size_t bytes) { out.PutView({piece, bytes}); });
  return out.written();
}

void RememberedRequests::Remember(const Request& request, absl::string_view outcome) {
  CHECK(request.id.client != ClientId{} && request.id.sequence.value != 0);
  ForgetSomeOver();
  if (const Row before = FindRow(request.id); before != kNoRow) {
    CHECK(Find(request.id, now_) == kNoRow) << "request " << request.id.sequence << " of client "
                                            << request.id.client << " is remembered";
    Forget(before);
  }
  if (request.terms.repeat_seconds > 0) Renew(request.id.client, request.terms);
  KeepingTime keep = KeepingTime::From(now_, request.terms);
  if (request.is_retained) keep.period = kRetainedQueue;
  Add({.client = static_cast<uint64_t>(request.id.client),
       .sequence = request.id.sequence.value,
       .fingerprint = request.fingerprint,
       .keep = keep,
       .front = {}},
      outcome);
}

// Notes the client's terms and forgets what it has been answered for.
void RememberedRequests::Renew(ClientId client, const RepeatTerms& terms) {
  const Row row = FindRow({.client = client, .sequence = {}});
  const std::optional<ClientNote> before = row == kNoRow ? std::nullopt : NoteIn(row, now_);
  const ClientNote after = ClientNote::After(before, terms, now_);
  for (RequestSequence answered = before.value_or(after).answered_through;
       answered < after.answered_through;) {
    const Row request = FindRow({.client = client, .sequence = ++answered});
    if (request != kNoRow) Forget(request);
  }
  if (row == kNoRow) {
    Add({.client = static_cast<uint64_t>(client),
         .fingerprint = after.answered_through.value,
         .keep = after.keep,
         .front = {}},
        {});
    return;
  }
  TellRemoved(row);
  Unlink(row);
  rows_.rows.Mutable(row).fingerprint = after.answered_through.value;
  rows_.rows.Mutable(row).keep = after.keep;
  Link(row);
  TellAdded(row);
}

void RememberedRequests::TellAdded(Row row) {
  if (watcher_ != nullptr) watcher_->OnAdded(Encode(rows_.rows[row], rests_.rows, encoded_));
}

void RememberedRequests::TellRemoved(Row row) {
  if (watcher_ != nullptr) watcher_->OnRemoved(Encode(rows_.rows[row], rests_.rows, encoded_));
}

RememberedRequests::Row RememberedRequests::Add(const RememberedRow& row,
                                                absl::string_view outcome) {
  const Row at = rows_.Take();
  rows_.rows.Mutable(at) = row;
  PutOutcome(at, outcome);
  Link(at);
  index_.Insert(HashOf(at), at);
  clients_ += is_client(at) ? 1 : 0;
  CountRetained(row.keep, 1);
  TellAdded(at);
  return at;
}

void RememberedRequests::PutOutcome(Row row, absl::string_view outcome) {
  RememberedRow& to = rows_.rows.Mutable(row);
  CHECK_LE(outcome.size(), size_t{1} << 31);
  to.outcome_bytes = static_cast<uint32_t>(outcome.size());
  const size_t in_front = std::min(outcome.size(), to.front.size());
  std::copy_n(outcome.data(), in_front, to.front.data());
  outcome.remove_prefix(in_front);
  uint32_t* link = &to.rest;
  while (!outcome.empty()) {
    *link = rests_.Take();
    OutcomeRest& rest = rests_.rows.Mutable(*link);
    const size_t piece = std::min(outcome.size(), rest.bytes.size());
    std::copy_n(outcome.data(), piece, rest.bytes.data());
    outcome.remove_prefix(piece);
    link = &rest.next;
  }
  *link = kNoRest;
}

void RememberedRequests::DropOutcome(Row row) {
  for (uint32_t rest = rows_.rows[row].rest; rest != kNoRest; rest = rests_.rows[rest].next) {
    rests_.Give(rest);
  }
}

void RememberedRequests::SetOutcome(const RequestId& id, absl::string_view outcome) {
  const Row row = FindRow(id);
  if (row == kNoRow) return;
  TellRemoved(row);
  DropOutcome(row);
  PutOutcome(row, outcome);
  TellAdded(row);
}

void RememberedRequests::Forget(Row row) {
  TellRemoved(row);
  index_.Erase(HashOf(row), row);
  clients_ -= is_client(row) ? 1 : 0;
  CountRetained(rows_.rows[row].keep, -1);
  DropOutcome(row);
  Unlink(row);
  rows_.Give(row);
}

void RememberedRequests::ForgetSomeOver() {
  int left = kForgottenPerRequest;
  for (const Queue& queue : queues_) {
    while (left > 0 && CanForget(queue.oldest, now_)) {
      Forget(queue.oldest);
      --left;
      // Under a steady load the next request forgets the next one.
      if (queue.oldest != kNoRow) index_.Prefetch(HashOf(queue.oldest));
    }
  }
}

bool RememberedRequests::HasOver(LogTime now) const {
  return std::any_of(queues_.begin(), queues_.end(),
                     [&](const Queue& queue) { return CanForget(queue.oldest, now); });
}

void RememberedRequests::Link(Row row) {
  RememberedRow& added = rows_.rows.Mutable(row);
  Queue& queue = queues_[added.keep.period];
  added.older = queue.newest;
  added.newer = kNoRow;
  (queue.newest == kNoRow ? queue.oldest : rows_.rows.Mutable(queue.newest).newer) = row;
  queue.newest = row;
}

void RememberedRequests::Unlink(Row row) {
  const Row older = rows_.rows[row].older;  // copies: the page may be given up below
  const Row newer = rows_.rows[row].newer;
  Queue& queue = queues_[rows_.rows[row].keep.period];
  (older == kNoRow ? queue.oldest : rows_.rows.Mutable(older).newer) = newer;
  (newer == kNoRow ? queue.newest : rows_.rows.Mutable(newer).older) = older;
}

RememberedImage RememberedRequests::Freeze() const {
  RememberedImage image;
  image.rows_ = rows_.rows;
  image.rests_ = rests_.rows;
  for (size_t period = 0; period < queues_.size(); ++period) {
    image.oldest_[period] = queues_[period].oldest;
  }
  image.size_ = size();
  image.now_ = now_;
  return image;
}

absl::StatusOr<RememberedRequests::Row> RememberedRequests::Restore(absl::string_view bytes) {
  memory::ByteReader in(bytes);
  RememberedRow row{.front = {}};
  const uint8_t mark = in.Get<uint8_t>("period");
  row.keep.since = in.Get<uint32_t>("since");
  row.client = in.Get<uint64_t>("client");
  row.sequence = in.Get<uint64_t>("sequence");
  row.fingerprint = in.Get<uint64_t>("fingerprint");
  const absl::string_view outcome = in.GetView(in.remaining(), "outcome");
  if (!in.ok()) return in.status();
  const bool is_retained = mark == kRowMark + kRetainedQueue && row.sequence != 0;
  if (!is_retained && (mark < kRowMark || mark - kRowMark >= KeepingTime::kPeriods)) {
    return Bad("period", "128 to 136, or 137 for a request", mark);
  }
  row.keep.period = static_cast<uint8_t>(mark - kRowMark);
  if (row.keep.since > now_.value) return Bad("since", "no later time", row.keep.since);
  const bool is_last_period =
      std::all_of(queues_.begin() + row.keep.period + 1, queues_.end(),
                  [](const Queue& queue) { return queue.newest == kNoRow; });
  if (!is_last_period) return Bad("period", "to rise", row.keep.period);
  const Row newest = queues_[row.keep.period].newest;
  if (newest != kNoRow && rows_.rows[newest].keep.since > row.keep.since) {
    return Bad("since", "to rise", row.keep.since);
  }
  if (row.client == 0) return Bad("client", "above 0", 0);
  if (row.sequence == 0 && !outcome.empty()) return Bad("outcome of a client", "none", 1);
  if (FindRow({.client = ClientId{row.client}, .sequence = {row.sequence}}) != kNoRow) {
    return Bad("sequence", "each once", row.sequence);
  }
  return Add(row, outcome);
}

}  // namespace blixard::raft
