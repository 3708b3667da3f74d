#include "examples/sqlite_kv/fields.h"

#include <cstddef>

#include "absl/status/statusor.h"
#include "memory_optimization/byte_reader.h"
#include "memory_optimization/byte_writer.h"
#include "raft/core/checksum.h"
#include "raft/runtime/replica_config.h"

namespace blixard::sqlite_kv {

absl::Status FieldWriter::Write(absl::string_view field) {
  const absl::Status status = WriteNumber(static_cast<uint32_t>(field.size()));
  return status.ok() ? WriteBytes(field) : status;
}

absl::Status FieldWriter::Finish() { return WriteNumber(checksum_); }

absl::Status FieldWriter::WriteNumber(uint32_t number) {
  char bytes[sizeof(number)];
  memory::StoreLittleEndian(number, bytes);
  return WriteBytes({bytes, sizeof(bytes)});
}

absl::Status FieldWriter::WriteBytes(absl::string_view bytes) {
  checksum_ = raft::ExtendCrc32c(checksum_, bytes);
  return sink_.Write(bytes);
}

absl::Status FieldReader::Read(std::string& field) {
  uint32_t length = 0;
  if (absl::Status status = ReadNumber(length); !status.ok()) return status;
  // Every field has come from one log entry.
  if (length > raft::kLargestBatchBytes) return absl::DataLossError("snapshot: field too long");
  field.resize(length);
  return ReadExactly(absl::MakeSpan(field));
}

absl::Status FieldReader::Finish() {
  const uint32_t computed = checksum_;
  uint32_t stored = 0;
  if (absl::Status status = ReadNumber(stored); !status.ok()) return status;
  if (stored != computed) return absl::DataLossError("snapshot: wrong checksum");
  char extra = 0;
  const absl::StatusOr<size_t> read = source_.Read({&extra, 1});
  if (!read.ok() || *read == 0) return read.status();
  return absl::DataLossError("snapshot: bytes after the end");
}

absl::Status FieldReader::ReadNumber(uint32_t& number) {
  char bytes[sizeof(number)] = {};
  const absl::Status status = ReadExactly(absl::MakeSpan(bytes));
  number = memory::LoadLittleEndian<uint32_t>(bytes);
  return status;
}

absl::Status FieldReader::ReadExactly(absl::Span<char> into) {
  while (!into.empty()) {
    const absl::StatusOr<size_t> read = source_.Read(into);
    if (!read.ok()) return read.status();
    if (*read == 0) return absl::DataLossError("snapshot: the stream is cut short");
    checksum_ = raft::ExtendCrc32c(checksum_, {into.data(), *read});
    into.remove_prefix(*read);
  }
  return absl::OkStatus();
}

}  // namespace blixard::sqlite_kv
