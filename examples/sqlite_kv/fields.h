// The map's snapshot as a list of fields, each a little-endian 32-bit length and its bytes. They
// are the format's name, each key and its value, and an empty key. A CRC32C of all that ends it.
#ifndef BLIXARD_EXAMPLES_SQLITE_KV_FIELDS_H_
#define BLIXARD_EXAMPLES_SQLITE_KV_FIELDS_H_

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "raft/runtime/snapshot_stream.h"

namespace blixard::sqlite_kv {

using RowCallback = absl::FunctionRef<absl::Status(absl::string_view key, absl::string_view value)>;

// `scan` passes each row to its callback, in the order of the keys. That gives the same bytes on
// every replica, which the database's files would not. Returns the errors of `scan` and the sink,
// and kFailedPrecondition for an imported row that ReadMap could not read.
absl::Status WriteMap(raft::SnapshotSink& sink, absl::FunctionRef<absl::Status(RowCallback)> scan);

// Returns the errors of the source and `on_row`, and kDataLoss for a stream that is cut or damaged.
// The rows are unverified until it has succeeded.
absl::Status ReadMap(raft::SnapshotSource& source, RowCallback on_row);

}  // namespace blixard::sqlite_kv

#endif  // BLIXARD_EXAMPLES_SQLITE_KV_FIELDS_H_
