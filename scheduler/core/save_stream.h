// The container of Scheduler::Save: a header, and blocks of encoded values with a running checksum.
// README.md describes the format.
#ifndef BLIXARD_SCHEDULER_CORE_SAVE_STREAM_H_
#define BLIXARD_SCHEDULER_CORE_SAVE_STREAM_H_

#include <cstddef>
#include <cstdint>
#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/types/span.h"

namespace blixard::scheduler::internal {

// Writes a save. After the first error of `write`, it writes nothing more.
class SaveWriter {
 public:
  using Write = absl::FunctionRef<absl::Status(absl::string_view)>;

  explicit SaveWriter(Write write);  // writes the header

  void Add(absl::string_view value);
  const absl::Status& status() const { return status_; }
  absl::Status Finish();

 private:
  void WriteBlock();

  const Write write_;
  absl::Status status_;
  std::string block_;
  uint64_t checksum_ = 0;
};

// Reads a save, and passes each block's values to `load` once their checksum has matched.
// Errors: as Scheduler::Load, and those of `load`.
using ReadBytes = absl::FunctionRef<absl::StatusOr<size_t>(absl::Span<char>)>;
absl::Status ReadSave(ReadBytes read, absl::FunctionRef<absl::Status(absl::string_view)> load);

}  // namespace blixard::scheduler::internal

#endif  // BLIXARD_SCHEDULER_CORE_SAVE_STREAM_H_
