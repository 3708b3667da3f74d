#include "raft/runtime/snapshots/snapshot_saver.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "raft/core/configuration_codec.h"
#include "raft/runtime/durable_state_machine.h"
#include "raft/runtime/snapshots/opened_snapshot.h"

namespace blixard::raft {
namespace {

// What is handed to the writer at once, and what waits there at most before it is written.
constexpr size_t kPieceBytes = 64 << 10;
constexpr size_t kWaitingBytes = 256 << 10;
constexpr uint64_t kCopyReserves = 4;  // a writer's reserve is half of the log's

}  // namespace

// Writes at the granted pace what the state machine hands over at its own. Without a writer, it
// only counts.
class SnapshotSaver::Sink : public SnapshotSink {
 public:
  Sink(SnapshotSaver& saver, const SnapshotTask& task, SnapshotWriter* writer = nullptr,
       std::optional<uint64_t> copy_bytes = std::nullopt)
      : saver_(saver), task_(task), writer_(writer), copy_bytes_(copy_bytes) {}

  absl::Status Take(SnapshotEvent& event) {
    absl::Status status = task_.view != nullptr ? task_.view->WriteTo(*this) : absl::OkStatus();
    if (status.ok() && copy_bytes_.value_or(bytes_) != bytes_) {
      status = absl::InternalError(absl::StrCat("the view has written ", *copy_bytes_,
                                                " bytes and then ", bytes_,
                                                ", but must write the same bytes every time"));
    }
    event.view_failed = !status.ok() && status_.ok();
    return status;
  }

  absl::Status Write(absl::string_view bytes) override {
    if (task_.is_cancelled != nullptr && task_.is_cancelled->load())
      return status_ = absl::CancelledError("no peer needs the copy any more");
    if (writer_ == nullptr) {
      bytes_ += bytes.size();
      // The log is kept from the start of the copy, so its limit must grow now.
      if (saver_.kept_log_ != nullptr) saver_.kept_log_->OnCopy(bytes_);
      return status_ = saver_.pace_.CheckRunning();
    }
    while (!bytes.empty()) {
      const absl::string_view piece = bytes.substr(0, kPieceBytes);
      status_ = writer_->Write(piece);
      if (!status_.ok()) return status_;
      bytes_ += piece.size();
      if (status_ = WriteOut(kWaitingBytes); !status_.ok()) return status_;
      bytes.remove_prefix(piece.size());
    }
    return absl::OkStatus();
  }

  absl::Status WriteAll(SnapshotEvent& event) {
    absl::Status status = MakeRoom();
    if (status.ok()) status = Take(event);
    return status.ok() ? WriteOut(0) : status;
  }

  uint64_t bytes() const { return bytes_; }

 private:
  absl::Status WriteOut(size_t keep_bytes) {
    while (writer_->pending_bytes() > keep_bytes) {
      const absl::StatusOr<size_t> allowed = saver_.pace_.Take(writer_->pending_bytes());
      if (!allowed.ok()) return allowed.status();
      if (absl::Status room = MakeRoom(); !room.ok()) return room;
      const absl::StatusOr<size_t> written = writer_->WriteSome(*allowed);
      if (!written.ok()) return written.status();
    }
    return absl::OkStatus();
  }

  // Repeated, because the log and the database grow while a copy is written.
  absl::Status MakeRoom() const {
    const uint64_t total = std::max(copy_bytes_.value_or(0), bytes_);
    if (saver_.kept_log_ != nullptr)
      saver_.kept_log_->MakeRoom(total - bytes_ + writer_->pending_bytes(),
                                 copy_bytes_.has_value() ? kCopyReserves : 1);
    return copy_bytes_.has_value() ? writer_->CheckRoomForAll(total, kCopyReserves)
                                   : absl::OkStatus();
  }

  SnapshotSaver& saver_;
  const SnapshotTask& task_;
  SnapshotWriter* const writer_;
  const std::optional<uint64_t> copy_bytes_;
  uint64_t bytes_ = 0;
  absl::Status status_;  // of the latest Write
};

SnapshotEvent SnapshotSaver::Execute(SnapshotTask& task) {
  if (task.kind == SnapshotTask::Kind::kOpen) {
    const EntryId last = task.message.log;
    return {.kind = SnapshotEvent::Kind::kOpened,
            .message = std::move(task.message),
            .opened = {.last = last, .data = OpenData(store_, last)}};
  }
  if (task.kind == SnapshotTask::Kind::kDelete) {
    task.copy = nullptr;
    return {.kind = SnapshotEvent::Kind::kDeleted};
  }
  SnapshotEvent event{.kind = SnapshotEvent::Kind::kWritten, .meta = task.meta};
  if (task.kind == SnapshotTask::Kind::kCopy) {
    event.kind = SnapshotEvent::Kind::kCopied;
    event.status = Copy(task, event);
    return event;
  }
  if (task.kind == SnapshotTask::Kind::kBegin) {
    event.kind = SnapshotEvent::Kind::kReceived;
    absl::StatusOr<Configuration> first = DecodeConfiguration(task.message.payload.view());
    if (first.ok()) event.meta = {.last = {}, .configuration = *std::move(first)};
    event.status = first.status();
    event.message = std::move(task.message);
  }
  const std::optional<SnapshotMeta> newest = store_.newest();
  if (event.status.ok() && newest && newest->last.index >= event.meta.last.index) return event;
  if (database_ != nullptr && task.view != nullptr) {
    // A restart replays from the older snapshot if the newer one is damaged.
    event.status = database_->Sync(store_.fallback().value_or(EntryId{}).index);
    if (!event.status.ok())
      return {.kind = SnapshotEvent::Kind::kNotSynced, .status = event.status};
  }
  if (event.status.ok()) event.status = Save(task, event);
  if (!event.status.ok()) event.kind = SnapshotEvent::Kind::kNotWritten;
  event.is_new = event.status.ok();
  return event;
}

absl::Status SnapshotSaver::Save(const SnapshotTask& task, SnapshotEvent& event) {
  absl::StatusOr<std::unique_ptr<SnapshotWriter>> writer = store_.Create(event.meta);
  if (!writer.ok()) return writer.status();
  Sink sink(*this, task, writer->get());
  absl::Status status = sink.WriteAll(event);
  if (status.ok()) status = (*writer)->Commit();
  if (status.ok() && kept_log_ != nullptr) kept_log_->OnCopy(sink.bytes());
  return status;
}

// No restart reads a copy, so the database need not be synced.
absl::Status SnapshotSaver::Copy(const SnapshotTask& task, SnapshotEvent& event) {
  Sink counter(*this, task);
  if (absl::Status counted = counter.Take(event); !counted.ok()) return counted;
  absl::StatusOr<std::unique_ptr<SnapshotWriter>> writer = store_.Create(event.meta);
  if (!writer.ok()) return writer.status();
  absl::Status status = Sink(*this, task, writer->get(), counter.bytes()).WriteAll(event);
  if (status.ok()) status = (*writer)->Complete();
  if (status.ok()) {
    event.copy = *std::move(writer);
  } else if (absl::IsResourceExhausted(status) && !event.view_failed) {
    event.needed_bytes = (*writer)->ComputeRoomForAll(counter.bytes(), kCopyReserves);
  }
  return status;
}

}  // namespace blixard::raft
