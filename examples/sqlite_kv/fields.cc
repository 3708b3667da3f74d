#include "examples/sqlite_kv/fields.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/types/span.h"
#include "memory_optimization/byte_reader.h"
#include "memory_optimization/byte_writer.h"
#include "raft/core/checksum.h"
#include "raft/runtime/replica_config.h"

namespace blixard::sqlite_kv {
namespace {

constexpr absl::string_view kSnapshotFormat = "sqlite_kv 1";
constexpr size_t kMaxFieldBytes = raft::kLargestBatchBytes;  // no command can store more

class FieldWriter {
 public:
  explicit FieldWriter(raft::SnapshotSink& sink) : sink_(sink) {}

  absl::Status Write(absl::string_view field) {
    const absl::Status status = WriteNumber(static_cast<uint32_t>(field.size()));
    return status.ok() ? WriteBytes(field) : status;
  }

  absl::Status Finish() { return WriteNumber(checksum_); }

 private:
  absl::Status WriteNumber(uint32_t number) {
    char bytes[sizeof(number)];
    memory::StoreLittleEndian(number, bytes);
    return WriteBytes({bytes, sizeof(bytes)});
  }

  absl::Status WriteBytes(absl::string_view bytes) {
    checksum_ = raft::ExtendCrc32c(checksum_, bytes);
    return sink_.Write(bytes);
  }

  raft::SnapshotSink& sink_;
  uint32_t checksum_ = 0;
};

class FieldReader {
 public:
  explicit FieldReader(raft::SnapshotSource& source) : source_(source) {}

  absl::Status Read(std::string& field) {
    uint32_t length = 0;
    if (absl::Status status = ReadNumber(length); !status.ok()) return status;
    if (length > kMaxFieldBytes) return absl::DataLossError("snapshot: field too long");
    field.resize(length);
    return ReadExactly(absl::MakeSpan(field));
  }

  absl::Status Finish() {
    const uint32_t computed = checksum_;
    uint32_t stored = 0;
    if (absl::Status status = ReadNumber(stored); !status.ok()) return status;
    if (stored != computed) return absl::DataLossError("snapshot: wrong checksum");
    char extra = 0;
    const absl::StatusOr<size_t> read = source_.Read({&extra, 1});
    if (!read.ok() || *read == 0) return read.status();
    return absl::DataLossError("snapshot: bytes after the end");
  }

 private:
  absl::Status ReadNumber(uint32_t& number) {
    char bytes[sizeof(number)] = {};
    const absl::Status status = ReadExactly(absl::MakeSpan(bytes));
    number = memory::LoadLittleEndian<uint32_t>(bytes);
    return status;
  }

  absl::Status ReadExactly(absl::Span<char> into) {
    while (!into.empty()) {
      const absl::StatusOr<size_t> read = source_.Read(into);
      if (!read.ok()) return read.status();
      if (*read == 0) return absl::DataLossError("snapshot: the stream is cut short");
      checksum_ = raft::ExtendCrc32c(checksum_, {into.data(), *read});
      into.remove_prefix(*read);
    }
    return absl::OkStatus();
  }

  raft::SnapshotSource& source_;
  uint32_t checksum_ = 0;
};

}  // namespace

absl::Status WriteMap(raft::SnapshotSink& sink, absl::FunctionRef<absl::Status(RowCallback)> scan) {
  FieldWriter fields(sink);
  const auto write_row = [&](absl::string_view key, absl::string_view value) {
    if (key.empty() || std::max(key.size(), value.size()) > kMaxFieldBytes) {
      return absl::FailedPreconditionError(absl::StrCat(
          "a row has an empty key, or a key or value of over ", kMaxFieldBytes, " bytes"));
    }
    const absl::Status status = fields.Write(key);
    return status.ok() ? fields.Write(value) : status;
  };
  absl::Status status = fields.Write(kSnapshotFormat);
  if (status.ok()) status = scan(write_row);
  if (status.ok()) status = fields.Write("");
  return status.ok() ? fields.Finish() : status;
}

absl::Status ReadMap(raft::SnapshotSource& source, RowCallback on_row) {
  FieldReader fields(source);
  std::string format, key, value;
  if (absl::Status read = fields.Read(format); !read.ok()) return read;
  if (format != kSnapshotFormat) return absl::DataLossError("snapshot: unknown format");
  absl::Status status = fields.Read(key);
  while (status.ok() && !key.empty()) {
    status = fields.Read(value);
    if (status.ok()) status = on_row(key, value);
    if (status.ok()) status = fields.Read(key);
  }
  return status.ok() ? fields.Finish() : status;
}

}  // namespace blixard::sqlite_kv
