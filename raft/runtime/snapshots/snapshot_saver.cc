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

}  // namespace

// Writes at the granted pace what the state machine hands over at its own. Without a writer, it
// only counts.
class SnapshotSaver::Sink : public SnapshotSink {
 public:
  explicit Sink(SnapshotSaver& saver, SnapshotWriter* writer = nullptr,
                std::optional<uint64_t> copy_bytes = std::nullopt)
      : saver_(saver), writer_(writer), copy_bytes_(copy_bytes) {}

  absl::Status Take(StateView& view, SnapshotEvent& event) {
    absl::Status status = view.WriteTo(*this);
    if (status.ok() && copy_bytes_.value_or(bytes_) != bytes_) {
      status = absl::InternalError(absl::StrCat("the view has written ", *copy_bytes_,
                                                " bytes and then ", bytes_,
                                                ", but must write the same bytes every time"));
    }
    event.view_failed = !status.ok() && status_.ok();
    return status;
  }

  absl::Status Write(absl::string_view bytes) override {
    if (writer_ == nullptr) {
      bytes_ += bytes.size();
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
    constexpr uint64_t kReserves = 4;  // a writer's reserve is half of the log's
    const uint64_t total = std::max(copy_bytes_.value_or(0), bytes_);
    if (saver_.kept_log_ != nullptr)
      saver_.kept_log_->MakeRoom(total - bytes_ + writer_->pending_bytes(),
                                 copy_bytes_.has_value() ? kReserves : 1);
    return copy_bytes_.has_value() ? writer_->CheckRoomForAll(total, kReserves) : absl::OkStatus();
  }

  uint64_t bytes() const { return bytes_; }

 private:
  SnapshotSaver& saver_;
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
  SnapshotEvent event{.kind = SnapshotEvent::Kind::kWritten, .meta = task.meta};
  if (task.kind == SnapshotTask::Kind::kBegin) {
    event.kind = SnapshotEvent::Kind::kReceived;
    absl::StatusOr<Configuration> first = DecodeConfiguration(task.message.payload.view());
    if (first.ok()) event.meta = {.last = {}, .configuration = *std::move(first)};
    event.status = first.status();
    event.message = std::move(task.message);
  }
  if (event.status.ok() && IsStored(event.meta)) return event;
  if (database_ != nullptr && task.view != nullptr) {
    // A restart replays from the older snapshot if the newer one is damaged.
    event.status = database_->Sync(store_.fallback().value_or(EntryId{}).index);
    if (!event.status.ok())
      return {.kind = SnapshotEvent::Kind::kNotSynced, .status = event.status};
  }
  if (event.status.ok()) event.status = Save(task, event);
  if (!event.status.ok()) event.kind = SnapshotEvent::Kind::kNotWritten;
  return event;
}

// In an idle group, a full snapshot replaces the checkpoint of the same entry. A new entry is no
// alternative, since its commit may need the peer that waits for the snapshot.
bool SnapshotSaver::IsStored(const SnapshotMeta& meta) const {
  const std::optional<SnapshotMeta> newest = store_.newest();
  if (!newest.has_value() || newest->last.index < meta.last.index) return false;
  return newest->last.index > meta.last.index || meta.is_checkpoint || !newest->is_checkpoint;
}

absl::Status SnapshotSaver::Save(const SnapshotTask& task, SnapshotEvent& event) {
  std::optional<uint64_t> copy_bytes;
  if (task.is_copy) {
    Sink counter(*this);
    if (absl::Status counted = counter.Take(*task.view, event); !counted.ok()) return counted;
    copy_bytes = counter.bytes();
  }
  absl::StatusOr<std::unique_ptr<SnapshotWriter>> writer = store_.Create(event.meta);
  if (!writer.ok()) return writer.status();
  Sink sink(*this, writer->get(), copy_bytes);
  absl::Status status = sink.MakeRoom();
  if (status.ok() && task.view != nullptr) status = sink.Take(*task.view, event);
  if (status.ok()) status = sink.WriteOut(0);
  if (status.ok()) status = (*writer)->Commit();
  if (status.ok() && kept_log_ != nullptr) kept_log_->OnCopy(sink.bytes());
  return status;
}

}  // namespace blixard::raft
