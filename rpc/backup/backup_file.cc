#include "rpc/backup/backup_file.h"

#include <algorithm>
#include <array>

#include "absl/strings/str_cat.h"
#include "memory_optimization/byte_reader.h"
#include "memory_optimization/byte_writer.h"
#include "raft/core/checksum.h"
#include "raft/storage/directory_path.h"

namespace blixard::rpc {
namespace {

constexpr absl::string_view kMagic = "BXBACK1\n";
constexpr uint64_t kTrailerBytes = 8 + 4;

absl::Status Damaged(const std::string& path, absl::string_view what) {
  return absl::DataLossError(absl::StrCat(path, " is not a valid backup: ", what));
}

}  // namespace

absl::StatusOr<std::unique_ptr<BackupWriter>> BackupWriter::Create(raft::FileSystem& files,
                                                                   const std::string& path) {
  auto writer = std::unique_ptr<BackupWriter>(new BackupWriter(files, path));
  files.Remove(writer->unfinished()).IgnoreError();  // a leftover would pass on its permissions
  auto file = files.Open(writer->unfinished(), raft::OpenMode::kCreate);
  if (!file.ok()) return file.status();
  writer->file_ = *std::move(file);
  absl::Status begun = writer->file_->Write(0, kMagic);
  if (!begun.ok()) return begun;
  return writer;
}

BackupWriter::~BackupWriter() {
  if (!is_committed_ && file_ != nullptr) files_.Remove(unfinished()).IgnoreError();
}

absl::Status BackupWriter::Write(absl::string_view bytes) {
  absl::Status written = file_->Write(kMagic.size() + bytes_, bytes);
  if (!written.ok()) return written;
  bytes_ += bytes.size();
  crc32c_ = raft::ExtendCrc32c(crc32c_, bytes);
  return written;
}

absl::Status BackupWriter::Commit() {
  std::string trailer;
  memory::AppendLittleEndian(bytes_, trailer);
  memory::AppendLittleEndian(crc32c_, trailer);
  absl::Status status = file_->Write(kMagic.size() + bytes_, trailer);
  if (status.ok()) status = file_->SyncData();
  if (status.ok()) status = files_.Rename({.from = unfinished(), .to = path_});
  if (!status.ok()) return status;
  is_committed_ = true;
  return files_.SyncDirectory(raft::ParentOf(path_));
}

absl::StatusOr<std::unique_ptr<BackupReader>> BackupReader::Open(raft::FileSystem& files,
                                                                 const std::string& path) {
  auto file = files.Open(path, raft::OpenMode::kReadOnly);
  if (!file.ok()) return file.status();
  const absl::StatusOr<uint64_t> size = (*file)->Size();
  if (!size.ok()) return size.status();
  if (*size < kMagic.size() + kTrailerBytes)
    return Damaged(path, absl::StrCat("the file has only ", *size, " bytes"));
  std::array<char, kMagic.size()> magic;
  std::array<char, kTrailerBytes> trailer;
  for (const auto& [at, into] :
       {std::pair(uint64_t{0}, absl::MakeSpan(magic.data(), magic.size())),
        std::pair(*size - kTrailerBytes, absl::MakeSpan(trailer.data(), trailer.size()))}) {
    const absl::StatusOr<size_t> read = (*file)->Read(at, into);
    if (!read.ok()) return read.status();
    if (*read != into.size()) return Damaged(path, "the file shrank while being read");
  }
  if (absl::string_view(magic.data(), magic.size()) != kMagic)
    return Damaged(path, "unrecognized file format");
  auto reader = std::unique_ptr<BackupReader>(new BackupReader(path));
  memory::ByteReader end({trailer.data(), trailer.size()});
  reader->file_ = *std::move(file);
  reader->bytes_ = end.Get<uint64_t>();
  reader->wanted_crc32c_ = end.Get<uint32_t>();
  if (reader->bytes_ != *size - kMagic.size() - kTrailerBytes) {
    return Damaged(path, "the file is truncated");
  }
  return reader;
}

absl::StatusOr<size_t> BackupReader::Read(absl::Span<char> into) {
  const size_t wanted = static_cast<size_t>(std::min<uint64_t>(into.size(), bytes_ - read_));
  const absl::StatusOr<size_t> read = file_->Read(kMagic.size() + read_, into.subspan(0, wanted));
  if (!read.ok()) return read.status();
  if (*read != wanted) return Damaged(path_, "the file shrank while being read");
  crc32c_ = raft::ExtendCrc32c(crc32c_, {into.data(), wanted});
  read_ += wanted;
  if (read_ == bytes_ && crc32c_ != wanted_crc32c_) return Damaged(path_, "checksum mismatch");
  return wanted;
}

}  // namespace blixard::rpc
