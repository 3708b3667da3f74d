#include "raft/storage/segment_history.h"

#include <algorithm>
#include <bit>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/types/span.h"
#include "memory_optimization/buffer_pool.h"
#include "raft/storage/segment.h"
#include "raft/storage/wal_reader.h"

namespace blixard::raft {

void SegmentHistory::Add(const FrameHeader& frame) {
  const bool is_snapshot = frame.type == FrameType::kSnapshot;
  if (frame.type != FrameType::kEntry && !is_snapshot) return;
  const uint64_t bytes = FrameBytes(frame.payload_bytes);
  const bool follows = frame.index == std::exchange(last_, frame.index) + 1 && !is_snapshot;
  if (follows && frame.sequence == open_.sequence && frame.term == open_.first.term &&
      frame.offset + bytes <= open_.offset + open_.max_bytes)
    return;
  open_ = {.first = {.term = frame.term, .index = frame.index},
           .sequence = frame.sequence,
           .offset = frame.offset,
           .max_bytes = is_snapshot ? 0 : std::max(bytes, kRunBytes)};
  const std::lock_guard lock(mutex_);
  if (is_snapshot) ForgetThrough(UINT64_MAX);
  while (!runs_.empty() && runs_.back().first.index >= frame.index) runs_.pop_back();
  runs_.push_back(open_);
}

// Two neighbouring runs of one term exceed kRunBytes.
void SegmentHistory::Reserve(uint64_t segment_bytes) {
  constexpr size_t kTerms = 8;
  const std::lock_guard lock(mutex_);
  runs_.reserve(std::bit_ceil(runs_.size() + (2 * segment_bytes / kRunBytes) + kTerms));
}

LogIndex SegmentHistory::first() const {
  const std::lock_guard lock(mutex_);
  if (runs_.empty()) return LogIndex{UINT64_MAX};
  const Run& oldest = runs_.front();
  const bool has_whole_log = oldest.first.index == LogIndex{1} && oldest.max_bytes > 0;
  return has_whole_log ? LogIndex{0} : oldest.first.index;
}

SegmentHistory::Runs::const_iterator SegmentHistory::FindRunAfter(LogIndex index) const {
  return std::ranges::upper_bound(runs_, index, {}, [](const Run& run) { return run.first.index; });
}

absl::StatusOr<Term> SegmentHistory::Read(LogIndex after, LogIndex through,
                                          std::vector<Entry>& entries) const {
  std::unique_lock lock(mutex_);
  const auto next = FindRunAfter(after + 1);
  const auto after_previous = FindRunAfter(after);
  const bool knows_term = after_previous != runs_.begin() || after == LogIndex{0};
  if (!knows_term || next == runs_.begin() || next[-1].max_bytes == 0)
    return absl::NotFoundError(absl::StrCat("the log after index ", after.value, " is not kept"));
  const Run run = next[-1];
  const Term previous = after == LogIndex{0} ? Term{0} : after_previous[-1].first.term;
  if (next != runs_.end()) through = std::min(through, next->first.index - 1);
  lock.unlock();
  if (absl::Status decoded = Decode(run, after, through, entries); !decoded.ok()) return decoded;
  return previous;
}

absl::StatusOr<std::string> SegmentHistory::ReadBytes(const Run& run) const {
  // In this order, because a file is renamed from the first name to the second.
  auto file = files_.Open(SegmentPath(options_, run.sequence), OpenMode::kReadOnly);
  if (absl::IsNotFound(file.status()))
    file = files_.Open(KeptPath(run.sequence), OpenMode::kReadOnly);
  if (!file.ok()) return file.status();
  std::string bytes(run.max_bytes, '\0');
  const absl::StatusOr<size_t> got = (*file)->Read(run.offset, absl::MakeSpan(bytes));
  if (!got.ok()) return got.status();
  bytes.resize(*got);
  return bytes;
}

absl::Status SegmentHistory::Decode(const Run& run, LogIndex after, LogIndex through,
                                    std::vector<Entry>& entries) const {
  const absl::StatusOr<std::string> bytes = ReadBytes(run);
  if (!bytes.ok()) return bytes.status();
  FrameSpot spot = {.sequence = run.sequence, .offset = run.offset, .skipped = run.offset};
  for (LogIndex index = run.first.index; index <= through;) {
    absl::StatusOr<Frame> frame = DecodeFrame(*bytes, spot);
    const bool is_entry = frame.ok() && frame->header.type == FrameType::kEntry;
    if (is_entry && (frame->header.index != index || frame->header.term != run.first.term))
      frame = absl::DataLossError(absl::StrCat("entry ", index.value, " is not here"));
    if (!frame.ok())
      return WalReader::At(SegmentPath(options_, run.sequence), spot.offset, frame.status());
    spot.offset += FrameBytes(frame->payload.size());
    if (!is_entry || std::exchange(index, index + 1) <= after) continue;
    absl::StatusOr<memory::Buffer> payload =
        frame->payload.empty() ? memory::Buffer()
                               : memory::BufferPool::Default().AcquireCopy(frame->payload);
    if (!payload.ok()) return payload.status();
    entries.push_back({.term = frame->header.term,
                       .index = frame->header.index,
                       .type = EntryType{frame->header.entry_type},
                       .payload_crc32c = frame->header.payload_crc32c,
                       .payload = *std::move(payload)});
  }
  return absl::OkStatus();
}

// The numbers of the files that are really unfinished count from 1.
std::string SegmentHistory::KeptPath(uint64_t sequence) const {
  constexpr uint64_t kFirstNumber = 1'000'000'000'000'000;
  return absl::StrCat(options_.directory, "/", UnfinishedSegmentName(kFirstNumber + sequence));
}

// The new name needs no sync: under either name, a start removes the file.
bool SegmentHistory::Keep(uint64_t sequence) {
  std::unique_lock lock(mutex_);
  given_up_ = sequence;
  ForgetUnneeded();
  if (!IsIndexed(sequence)) return false;
  lock.unlock();
  const RenamePaths paths = {.from = SegmentPath(options_, sequence), .to = KeptPath(sequence)};
  const auto file = files_.Open(paths.from, OpenMode::kReadOnly);
  const uint64_t bytes =
      file.ok() ? (*file)->Size().value_or(options_.segment_bytes) : options_.segment_bytes;
  const bool is_renamed = files_.Rename(paths).ok();
  lock.lock();
  if (is_renamed) {
    kept_.push_back({.sequence = sequence, .bytes = bytes});
    kept_bytes_ += bytes;
  }
  ForgetThrough(is_renamed ? 0 : sequence);
  return is_renamed;
}

void SegmentHistory::KeepAfter(std::optional<LogIndex> index) {
  const std::lock_guard lock(mutex_);
  needed_ = index;
  ForgetUnneeded();
}

// What fails here leaves a file too many, which the next start removes.
bool SegmentHistory::ReleaseOldest() {
  std::unique_lock lock(mutex_);
  if (kept_.empty()) return false;
  const KeptSegment oldest = kept_.front();
  kept_.erase(kept_.begin());
  ForgetThrough(oldest.sequence);
  lock.unlock();
  files_.Remove(KeptPath(oldest.sequence)).IgnoreError();
  kept_bytes_ -= oldest.bytes;
  return true;
}

bool SegmentHistory::IsIndexed(uint64_t sequence) const {
  return !runs_.empty() && runs_.front().sequence <= sequence;
}

// The run of the needed index itself stays, for that entry's term.
void SegmentHistory::ForgetUnneeded() {
  if (!needed_.has_value()) return ForgetThrough(given_up_);
  const auto next = FindRunAfter(*needed_);
  if (next != runs_.begin()) ForgetThrough(std::min(given_up_, next[-1].sequence - 1));
}

void SegmentHistory::ForgetThrough(uint64_t sequence) {
  runs_.erase(runs_.begin(), std::ranges::upper_bound(runs_, sequence, {}, &Run::sequence));
  has_unneeded_ = !kept_.empty() && !IsIndexed(kept_.front().sequence);
}

}  // namespace blixard::raft
