#include "scheduler/core/save_stream.h"

// As in the scheduler's other files, so that its users need not link the library.
#define XXH_INLINE_ALL
#include <xxhash.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/strings/string_view.h"
#include "memory_optimization/byte_reader.h"
#include "memory_optimization/byte_writer.h"
#include "scheduler/core/stored_values.h"

namespace blixard::scheduler::internal {
namespace {

constexpr absl::string_view kSaveMagic = "BLXSCHD";
constexpr size_t kSaveBlockBytes = size_t{64} << 10;  // a block ends with the value that reaches it
constexpr size_t kBlockHeaderBytes = 2 * sizeof(uint64_t);  // the length and the checksum

uint64_t ExtendChecksum(uint64_t checksum, absl::string_view values) {
  return XXH3_64bits_withSeed(values.data(), values.size(), checksum);
}

// `bytes` grows only as the input arrives, because a damaged length may be huge.
absl::Status ReadExactly(ReadBytes read, uint64_t length, std::string& bytes) {
  bytes.clear();
  for (size_t filled = 0; filled < length;) {
    if (filled == bytes.size()) bytes.resize(std::min<uint64_t>(length, filled + kSaveBlockBytes));
    const absl::StatusOr<size_t> count = read(absl::MakeSpan(bytes).subspan(filled));
    if (!count.ok()) return count.status();
    if (*count == 0) return absl::DataLossError("the saved scheduler is truncated");
    filled += *count;
  }
  return absl::OkStatus();
}

}  // namespace

SaveWriter::SaveWriter(Write write) : write_(write), block_(kBlockHeaderBytes, '\0') {
  status_ = write_(std::string(kSaveMagic) + char{stored_values::kVersion});
}

void SaveWriter::Add(absl::string_view value) {
  block_.append(value.data(), value.size());
  if (block_.size() >= kSaveBlockBytes) WriteBlock();
}

absl::Status SaveWriter::Finish() {
  if (block_.size() > kBlockHeaderBytes) WriteBlock();
  WriteBlock();  // an empty block marks the end
  return status_;
}

void SaveWriter::WriteBlock() {
  const absl::string_view values = absl::string_view(block_).substr(kBlockHeaderBytes);
  checksum_ = ExtendChecksum(checksum_, values);
  memory::ByteWriter header(absl::MakeSpan(block_));
  header.Put(uint64_t{values.size()});
  header.Put(checksum_);
  if (status_.ok()) status_ = write_(block_);
  block_.resize(kBlockHeaderBytes);
}

absl::Status ReadSave(ReadBytes read, absl::FunctionRef<absl::Status(absl::string_view)> load) {
  std::string bytes;
  absl::Status status = ReadExactly(read, kSaveMagic.size() + 1, bytes);
  if (!status.ok()) return status;
  if (!absl::StartsWith(bytes, kSaveMagic)) {
    return absl::DataLossError("the input is not a saved scheduler");
  }
  status = stored_values::CheckVersion(static_cast<uint8_t>(bytes.back()));
  for (uint64_t checksum = 0; status.ok(); status = load(bytes)) {
    if (status = ReadExactly(read, kBlockHeaderBytes, bytes); !status.ok()) return status;
    memory::ByteReader header(bytes);
    const auto length = header.Get<uint64_t>();
    const auto expected = header.Get<uint64_t>();
    if (status = ReadExactly(read, length, bytes); !status.ok()) return status;
    checksum = ExtendChecksum(checksum, bytes);
    if (checksum != expected) {
      return absl::DataLossError("the saved scheduler is damaged: its checksum does not match");
    }
    if (bytes.empty()) break;
  }
  return status;
}

}  // namespace blixard::scheduler::internal
