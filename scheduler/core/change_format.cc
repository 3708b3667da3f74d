#include "scheduler/core/change_format.h"

// As in the scheduler's other files, so that its users need not link the library.
#define XXH_INLINE_ALL
#include <xxhash.h>

#include <cstddef>
#include <cstdint>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "memory_optimization/byte_reader.h"
#include "memory_optimization/byte_writer.h"
#include "scheduler/core/stored_values.h"

namespace blixard::scheduler::internal {
namespace {

using memory::AppendLittleEndian;
using stored_values::Type;

constexpr uint8_t kObjectExisted = 1;
constexpr uint8_t kObjectExists = 2;
constexpr size_t kDigestsBytes = 2 * sizeof(uint64_t);
constexpr size_t kChecksumBytes = sizeof(uint64_t);

uint64_t HashBytes(absl::string_view bytes, uint64_t seed = 0) {
  return bytes.empty() ? 0 : XXH3_64bits_withSeed(bytes.data(), bytes.size(), seed);
}

absl::Status DamagedChangesError() { return absl::DataLossError("the changes are damaged"); }

template <class Length>
void AppendSized(absl::string_view text, std::string& out) {
  AppendLittleEndian(static_cast<Length>(text.size()), out);
  out.append(text.data(), text.size());
}

void AppendChangeKey(const StoredChange& change, std::string& out) {
  if (change.type != Type::kRecord) return AppendSized<uint8_t>(change.name, out);
  AppendLittleEndian(change.vm_id, out);
  if (change.vm_id != 0) return;
  AppendSized<uint8_t>(change.name, out);
  AppendLittleEndian(change.vm_hash, out);
}

void ReadChangeKey(memory::ByteReader& in, StoredChange& change) {
  if (change.type == Type::kRecord) change.vm_id = in.Get<uint64_t>("VM ID");
  if (change.vm_id != 0) return;
  change.name = in.GetText("name");
  if (change.type == Type::kRecord) change.vm_hash = in.Get<uint64_t>("hash");
}

absl::Status ReadChangedValue(memory::ByteReader& in, StoredChange& change) {
  const absl::StatusOr<stored_values::Frame> frame = stored_values::ReadFrame(in.rest());
  if (!frame.ok()) return frame.status();
  change.value = in.GetView(in.remaining() - frame->rest.size(), "value");
  change.feature_source = FeatureSource{in.Get<uint8_t>("source of the CPU features")};
  if (change.feature_source > FeatureSource::kListed) return DamagedChangesError();
  if (change.feature_source == FeatureSource::kListed)
    change.cpu_features = in.GetView(in.Get<uint32_t>("length"), "CPU features");
  return absl::OkStatus();
}

}  // namespace

uint64_t HashImage(const ObjectImage& image) {
  return HashBytes(image.value, HashBytes(image.cpu_features));
}

void AppendChange(const StoredChange& change, std::string& out) {
  const int flags =
      (change.existed ? kObjectExisted : 0) | (change.value.empty() ? 0 : kObjectExists);
  AppendLittleEndian(static_cast<uint8_t>(flags), out);
  AppendLittleEndian(static_cast<uint8_t>(change.type), out);
  if (change.existed) AppendChangeKey(change, out);
  if (change.value.empty()) return;
  out.append(change.value.data(), change.value.size());
  AppendLittleEndian(static_cast<uint8_t>(change.feature_source), out);
  if (change.feature_source == FeatureSource::kListed)
    AppendSized<uint32_t>(change.cpu_features, out);
}

absl::StatusOr<StoredChange> ConsumeChange(absl::string_view& in) {
  memory::ByteReader reader(in);
  const auto flags = reader.Get<uint8_t>("flags");
  if (flags == 0 || flags > (kObjectExisted | kObjectExists)) return DamagedChangesError();
  StoredChange change = {.type = Type{reader.Get<uint8_t>("type")},
                         .existed = (flags & kObjectExisted) != 0};
  if (change.existed) ReadChangeKey(reader, change);
  if (reader.ok() && (flags & kObjectExists) != 0) {
    if (absl::Status read = ReadChangedValue(reader, change); !read.ok()) return read;
  }
  if (!reader.ok()) return reader.status();
  in = reader.rest();
  return change;
}

absl::Status AppendChangeSet(const ChangeSet& set, std::string& out) {
  const size_t length = kDigestsBytes + set.changes.size() + kChecksumBytes;
  if (length > UINT32_MAX) {
    return absl::OutOfRangeError(
        absl::StrCat("changes: want at most ", UINT32_MAX, " bytes, got ", length));
  }
  AppendLittleEndian(stored_values::kVersion, out);
  AppendLittleEndian(static_cast<uint8_t>(Type::kChanges), out);
  AppendLittleEndian(static_cast<uint32_t>(length), out);
  const size_t fields = out.size();
  AppendLittleEndian(set.digest_before, out);
  AppendLittleEndian(set.digest_after, out);
  out.append(set.changes.data(), set.changes.size());
  AppendLittleEndian(HashBytes(absl::string_view(out).substr(fields)), out);
  return absl::OkStatus();
}

absl::StatusOr<ChangeSet> ConsumeChangeSet(absl::string_view& in) {
  const absl::StatusOr<stored_values::Frame> frame = stored_values::ReadFrame(in);
  if (!frame.ok()) return frame.status();
  if (frame->type != Type::kChanges) return stored_values::WrongTypeError(Type::kChanges, *frame);
  if (frame->fields.size() < kDigestsBytes + kChecksumBytes) return DamagedChangesError();
  const absl::string_view checked = frame->fields.substr(0, frame->fields.size() - kChecksumBytes);
  if (memory::LoadLittleEndian<uint64_t>(&frame->fields[checked.size()]) != HashBytes(checked))
    return absl::DataLossError("the changes are damaged: their checksum does not match");
  memory::ByteReader fields(checked);
  in = frame->rest;
  return ChangeSet{.digest_before = fields.Get<uint64_t>(),
                   .digest_after = fields.Get<uint64_t>(),
                   .changes = fields.rest()};
}

}  // namespace blixard::scheduler::internal
