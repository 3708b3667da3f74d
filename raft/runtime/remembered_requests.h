// What clients asked for and what came of it, for as long as they may ask again, so that a request
// takes effect once however often it is sent (Ongaro's thesis, section 6.3). Part of a replicated
// state: everything here follows from the order of calls, so replicas that apply the same log
// agree.
//
// A client that gives terms (repeat_terms.h) costs next to nothing: what it has been answered for
// is forgotten at once. The others' requests are kept for kSilentRepeatSeconds. Nothing is ever
// forgotten early: who drives it refuses new requests at a bound of its own.
#ifndef BLIXARD_RAFT_RUNTIME_REMEMBERED_REQUESTS_H_
#define BLIXARD_RAFT_RUNTIME_REMEMBERED_REQUESTS_H_

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/types/span.h"
#include "raft/runtime/log_clock.h"
#include "raft/runtime/repeat_terms.h"
#include "raft/runtime/request_id.h"
#include "raft/runtime/sessions/reused_rows.h"
#include "raft/runtime/sessions/row_index.h"
#include "raft/runtime/sessions/shared_pages.h"

namespace blixard::raft {

// Is told of everything that comes and goes, in the bytes in which a snapshot holds it: for
// digests.
class RememberedRowWatcher {
 public:
  virtual ~RememberedRowWatcher() = default;
  virtual void OnAdded(absl::string_view row) = 0;
  virtual void OnRemoved(absl::string_view row) = 0;
};

// A retained request is kept for kSilentRepeatSeconds, or until this many newer requests are
// retained, whichever is longer.
inline constexpr size_t kRetainedRequests = size_t{1} << 18;

namespace internal {

// Retained requests have a queue of their own, after those of the periods.
inline constexpr uint8_t kRetainedQueue = KeepingTime::kPeriods;

// A request, or what is known of a client, which stands under the number 0. 88 bytes.
struct RememberedRow {
  uint64_t client = 0;
  uint64_t sequence = 0;
  uint64_t fingerprint = 0;  // of a client: answered_through
  KeepingTime keep = {};
  uint32_t older = 0;  // of the same period
  uint32_t newer = 0;
  uint32_t outcome_bytes = 0;
  uint32_t rest = 0;  // of the outcome, where `front` is too short: the first OutcomeRest
  std::array<char, 40> front;
};
static_assert(sizeof(RememberedRow) == 88);

struct OutcomeRest {
  uint32_t next = 0;
  std::array<char, 60> bytes;
};

}  // namespace internal

// Everything as of one moment, independent of what it was made from, on any thread.
class RememberedImage {
 public:
  size_t size() const { return size_; }
  LogTime now() const { return now_; }

  // The rows in an order that is the same on every replica, as Restore takes them. Ends early when
  // `visit` returns false.
  void ForEach(absl::FunctionRef<bool(absl::string_view row)> visit) const;

 private:
  friend class RememberedRequests;

  SharedPages<internal::RememberedRow> rows_;
  SharedPages<internal::OutcomeRest> rests_;
  std::array<uint32_t, internal::kRetainedQueue + 1> oldest_{};
  size_t size_ = 0;
  LogTime now_;
};

// Not thread-safe. Memory grows with the peak, a page of 64 KiB at a time, and is used again: about
// 100 bytes for each request, and 64 for each further 60 bytes of an outcome above 40.
class RememberedRequests {
 public:
  using Row = uint32_t;
  static constexpr Row kNoRow = RowIndex::kNone;

  // `watcher` may be null; it must outlive this.
  explicit RememberedRequests(RememberedRowWatcher* watcher = nullptr);
  RememberedRequests(RememberedRequests&&) = default;  // leaves nothing that may be used
  RememberedRequests& operator=(RememberedRequests&&) = default;

  // The time that an entry carries. One that is behind changes nothing.
  void AdvanceTo(LogTime time) { now_ = std::max(now_, time); }
  LogTime now() const { return now_; }

  // A request that is remembered at `now`, or kNoRow: it never came, or is forgotten, or its client
  // has been answered for it (look at FindClient first).
  Row Find(const RequestId& id, LogTime now) const;
  std::optional<ClientNote> FindClient(ClientId client, LogTime now) const;

  // Of a row that Find or Restore gave, until the next change.
  bool is_client(Row row) const { return rows_.rows[row].sequence == 0; }
  uint64_t fingerprint(Row row) const { return rows_.rows[row].fingerprint; }
  size_t outcome_bytes(Row row) const { return rows_.rows[row].outcome_bytes; }
  // Returns what it wrote. CHECKs that it fits.
  absl::string_view CopyOutcome(Row row, absl::Span<char> into) const;

  struct Request {
    RequestId id = {};  // neither part is 0
    RepeatTerms terms = {};
    uint64_t fingerprint = 0;  // tells it from another request under the same id; 0: unknown
    bool is_retained = false;  // see kRetainedRequests; only for a request without terms
  };
  // CHECKs that the request is not remembered. Forgets what is over, a few at a time, and what its
  // client has been answered for.
  void Remember(const Request& request, absl::string_view outcome);

  // For an outcome that comes later than the request. No effect if that is forgotten.
  void SetOutcome(const RequestId& id, absl::string_view outcome);

  // Requests and clients that take room, and the bytes of their rows: the same on every replica.
  size_t size() const { return index_.size(); }
  uint64_t bytes() const {
    return size() * sizeof(internal::RememberedRow) + rests_.size() * sizeof(internal::OutcomeRest);
  }

  // Whether some of them are over at `now`: then the next call of Remember makes as much room as it
  // takes.
  bool HasOver(LogTime now) const;
  // The retained requests that are older than kSilentRepeatSeconds. Waiting does not remove them,
  // so a bound on size() must not count them.
  size_t CountLingering(LogTime now) const;

  RememberedImage Freeze() const;

  // One more row of an image, in its order, on an object to which nothing else was done but
  // AdvanceTo. kDataLoss, with nothing done, when no image has it there.
  absl::StatusOr<Row> Restore(absl::string_view row);

 private:
  struct Queue {  // of what is kept for the same period
    Row oldest = kNoRow;
    Row newest = kNoRow;
  };

  struct RetainedInSecond {
    uint32_t since = 0;
    uint32_t requests = 0;
  };

  bool CanForget(Row row, LogTime now) const;
  void CountRetained(const KeepingTime& keep, int change);
  Row FindRow(const RequestId& id) const;
  std::optional<ClientNote> NoteIn(Row row, LogTime now) const;
  void Renew(ClientId client, const RepeatTerms& terms);
  Row Add(const internal::RememberedRow& row, absl::string_view outcome);
  void Forget(Row row);
  void ForgetSomeOver();
  void Link(Row row);
  void Unlink(Row row);
  void PutOutcome(Row row, absl::string_view outcome);
  void DropOutcome(Row row);
  void TellAdded(Row row);
  void TellRemoved(Row row);
  uint32_t HashOf(Row row) const;

  ReusedRows<internal::RememberedRow> rows_;
  ReusedRows<internal::OutcomeRest> rests_;
  RowIndex index_;
  size_t clients_ = 0;  // rows of them: where all are silent, none is looked for
  std::array<Queue, internal::kRetainedQueue + 1> queues_;
  size_t retained_ = 0;
  std::array<RetainedInSecond, kSilentRepeatSeconds + 1> recent_{};  // a ring, by log time
  LogTime now_;
  RememberedRowWatcher* watcher_;
  std::string encoded_;  // for the watcher; kept for its capacity
};

}  // namespace blixard::raft

#endif  // BLIXARD_RAFT_RUNTIME_REMEMBERED_REQUESTS_H_
