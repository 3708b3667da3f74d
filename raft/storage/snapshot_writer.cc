#include "raft/storage/snapshot_writer.h"

#include <glog/logging.h>

#include <algorithm>
#include <cstring>
#include <utility>

#include "absl/strings/str_cat.h"
#include "raft/core/checksum.h"

namespace blixard::raft {

SnapshotWriter::SnapshotWriter(std::unique_ptr<File> file, const SnapshotHeader& header,
                               Place place, const SnapshotWriterOptions& options)
    : meta_(header.meta),
      options_(options),
      place_(std::move(place)),
      file_(std::move(file)),
      open_(NewChunk()) {
  CHECK_GE(options.max_pending_bytes, options.chunk_bytes);
  EncodedSnapshotHeader encoded = EncodeSnapshotHeader(header);
  seed_ = encoded.seed;
  header_bytes_ = encoded.bytes.size();
  absl::StatusOr<memory::Buffer> bytes = memory::BufferPool::Default().AcquireCopy(encoded.bytes);
  CHECK(bytes.ok()) << bytes.status();
  pending_bytes_ = bytes->size();
  sealed_.push_back(*std::move(bytes));
}

SnapshotWriter::~SnapshotWriter() {
  file_.reset();
  if (!committed_) place_.abandon(status_);
}

memory::Buffer SnapshotWriter::NewChunk() const {
  absl::StatusOr<memory::Buffer> chunk =
      memory::BufferPool::Default().Acquire(kChunkHeaderBytes + options_.chunk_bytes);
  CHECK(chunk.ok()) << chunk.status();
  chunk->Resize(kChunkHeaderBytes);
  return *std::move(chunk);
}

absl::Status SnapshotWriter::Write(absl::string_view bytes) {
  if (!status_.ok()) return status_;
  CHECK(!footer_queued_) << "Write after Commit";
  const uint64_t waiting = stream_bytes_ - written_bytes_;
  if (waiting + bytes.size() > options_.max_pending_bytes) {
    return absl::ResourceExhaustedError(absl::StrCat("pending snapshot bytes: want at most ",
                                                     options_.max_pending_bytes, ", got ", waiting,
                                                     " and ", bytes.size(), " more"));
  }
  stream_bytes_ += bytes.size();
  stream_crc32c_ = ExtendCrc32c(stream_crc32c_, bytes);
  while (!bytes.empty()) {
    const size_t used = open_.size();
    const size_t taken = std::min(bytes.size(), kChunkHeaderBytes + options_.chunk_bytes - used);
    open_.Resize(used + taken);
    std::memcpy(open_.mutable_data() + used, bytes.data(), taken);
    bytes.remove_prefix(taken);
    if (open_.size() == kChunkHeaderBytes + options_.chunk_bytes) Seal();
  }
  return absl::OkStatus();
}

void SnapshotWriter::Seal() {
  const size_t data = open_.size() - kChunkHeaderBytes;
  EncodeChunkHeader(seed_, sealed_bytes_, open_.view().substr(kChunkHeaderBytes),
                    open_.mutable_data());
  sealed_bytes_ += data;
  pending_bytes_ += open_.size();
  sealed_.push_back(std::exchange(open_, NewChunk()));
}

absl::StatusOr<size_t> SnapshotWriter::WriteSome(size_t max_bytes) {
  if (!status_.ok()) return status_;
  size_t written = 0;
  while (written < max_bytes && pending_bytes_ > 0) {
    const size_t bytes = std::min(max_bytes - written, sealed_.front().size() - front_written_);
    if (absl::Status status = WriteFront(bytes); !status.ok()) return status;
    written += bytes;
    if (absl::Status status = Flush(); !status.ok()) return status;
  }
  return written;
}

absl::Status SnapshotWriter::WriteFront(size_t bytes) {
  if (options_.reserve_bytes > 0) {
    if (absl::Status room = CheckRoom(bytes, options_.reserve_bytes); !room.ok()) return room;
  }
  const memory::Buffer& front = sealed_.front();
  absl::Status status =
      Keep(file_->Write(file_offset_, front.view().substr(front_written_, bytes)));
  if (!status.ok()) return status;
  file_offset_ += bytes;
  unsynced_bytes_ += bytes;
  cached_bytes_ += bytes;
  front_written_ += bytes;
  pending_bytes_ -= bytes;
  if (front_written_ < front.size()) return absl::OkStatus();
  const bool is_chunk = file_offset_ > header_bytes_ && written_bytes_ < sealed_bytes_;
  if (is_chunk) written_bytes_ += front.size() - kChunkHeaderBytes;
  front_written_ = 0;
  sealed_.pop_front();
  return absl::OkStatus();
}

absl::Status SnapshotWriter::CheckRoomForAll(uint64_t stream_bytes, uint64_t reserves) const {
  const uint64_t file_bytes = SnapshotFileBytes(header_bytes_, options_.chunk_bytes, stream_bytes);
  return CheckRoom(file_bytes - file_offset_, reserves * options_.reserve_bytes);
}

uint64_t SnapshotWriter::ComputeRoomForAll(uint64_t stream_bytes, uint64_t reserves) const {
  return SnapshotFileBytes(header_bytes_, options_.chunk_bytes, stream_bytes) +
         (reserves * options_.reserve_bytes);
}

absl::Status SnapshotWriter::CheckRoom(uint64_t bytes, uint64_t reserved) const {
  const uint64_t free = place_.free_bytes();
  if (free >= reserved && free - reserved >= bytes) return absl::OkStatus();
  return absl::ResourceExhaustedError(absl::StrCat(
      "not enough disk space for the snapshot at index ", meta_.last.index.value, ": it needs ",
      bytes, " bytes plus ", reserved, " reserved for the log, and ", free, " are free"));
}

// A write of the log queues behind whatever the disk has been given, so that is kept small.
absl::Status SnapshotWriter::Flush() {
  constexpr uint64_t kWriteBackBytes = 128 << 10;
  if (unsynced_bytes_ >= options_.sync_every_bytes) return Sync();
  if (cached_bytes_ < kWriteBackBytes) return absl::OkStatus();
  const uint64_t bytes = std::exchange(cached_bytes_, 0);
  status_.Update(file_->WriteBack(file_offset_ - bytes, bytes));
  return status_;
}

absl::Status SnapshotWriter::Sync() {
  unsynced_bytes_ = 0;
  cached_bytes_ = 0;
  // Final whatever it says: what was not synced may be lost although it reads back.
  const absl::Status synced = file_->SyncData();
  status_.Update(synced);
  return status_.ok() ? synced : status_;
}

absl::Status SnapshotWriter::Complete() {
  if (!status_.ok()) return status_;
  if (!footer_queued_) {
    if (absl::Status status = Finish(); !status.ok()) return status;
  }
  const absl::StatusOr<size_t> written = WriteSome(pending_bytes_);
  if (!written.ok()) return written.status();
  const absl::Status synced = file_ != nullptr ? Sync() : absl::OkStatus();
  file_.reset();  // frees a descriptor for the sync of the directory
  return synced;
}

absl::StatusOr<std::unique_ptr<SnapshotReader>> SnapshotWriter::OpenReader() const {
  CHECK(file_ == nullptr && !committed_) << "OpenReader needs Complete without Commit";
  absl::StatusOr<std::unique_ptr<File>> file = place_.open();
  if (!file.ok()) return file.status();
  return SnapshotReader::Open(*std::move(file));
}

absl::Status SnapshotWriter::Commit() {
  CHECK(!committed_) << "second Commit";
  absl::Status status = Complete();
  if (status.ok()) status = Keep(place_.adopt());
  committed_ = status.ok();
  return status;
}

// Queues the last chunk and the footer, once.
absl::Status SnapshotWriter::Finish() {
  if (open_.size() > kChunkHeaderBytes) Seal();
  const SnapshotFooter footer = {
      .stream_bytes = stream_bytes_,
      .stream_crc32c = stream_crc32c_,
      .file_bytes = SnapshotFileBytes(header_bytes_, options_.chunk_bytes, stream_bytes_)};
  absl::StatusOr<memory::Buffer> bytes =
      memory::BufferPool::Default().AcquireCopy(EncodeSnapshotFooter(seed_, footer));
  if (!bytes.ok()) return bytes.status();
  pending_bytes_ += bytes->size();
  sealed_.push_back(*std::move(bytes));
  footer_queued_ = true;
  return absl::OkStatus();
}

// A full disk may have room again; whatever else a disk says is final.
absl::Status SnapshotWriter::Keep(absl::Status status) {
  if (!absl::IsResourceExhausted(status)) status_.Update(status);
  return status;
}

}  // namespace blixard::raft
