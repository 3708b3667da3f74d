// A snapshot's stream as a list of fields, each a little-endian 32-bit length and its bytes. A
// CRC32C of all that ends it.
#ifndef BLIXARD_EXAMPLES_SQLITE_KV_FIELDS_H_
#define BLIXARD_EXAMPLES_SQLITE_KV_FIELDS_H_

#include <cstdint>
#include <string>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "absl/types/span.h"
#include "raft/runtime/snapshot_stream.h"

namespace blixard::sqlite_kv {

// Returns the sink's errors.
class FieldWriter {
 public:
  explicit FieldWriter(raft::SnapshotSink& sink) : sink_(sink) {}
  absl::Status Write(absl::string_view field);
  absl::Status Finish();

 private:
  absl::Status WriteNumber(uint32_t number);
  absl::Status WriteBytes(absl::string_view bytes);

  raft::SnapshotSink& sink_;
  uint32_t checksum_ = 0;
};

// Returns the source's errors, and kDataLoss for a stream that is cut or damaged. Fields are
// unverified until Finish has succeeded.
class FieldReader {
 public:
  explicit FieldReader(raft::SnapshotSource& source) : source_(source) {}
  absl::Status Read(std::string& field);
  absl::Status Finish();

 private:
  absl::Status ReadNumber(uint32_t& number);
  absl::Status ReadExactly(absl::Span<char> into);

  raft::SnapshotSource& source_;
  uint32_t checksum_ = 0;
};

}  // namespace blixard::sqlite_kv

#endif  // BLIXARD_EXAMPLES_SQLITE_KV_FIELDS_H_
