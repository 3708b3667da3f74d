#include "scheduler/core/codec.h"

#include <cstddef>
#include <cstdint>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "absl/types/span.h"
#include "memory_optimization/byte_reader.h"
#include "scheduler/core/stored_values.h"

namespace blixard::scheduler {
namespace stored_values {

absl::Status CheckVersion(uint8_t version, uint8_t newest) {
  if (version == 0) return absl::DataLossError("format version: want 1 or more, got 0");
  if (version <= newest) return absl::OkStatus();
  return absl::UnimplementedError(absl::StrCat("format version: want at most ", int{newest},
                                               ", got ", int{version},
                                               "; a newer release wrote this data"));
}

absl::StatusOr<Frame> ReadFrame(absl::string_view bytes) {
  memory::ByteReader in(bytes);
  const auto version = in.Get<uint8_t>("format version");
  const Type type{in.Get<uint8_t>("type")};
  const uint8_t newest = type == Type::kRecord ? kRestartVersion : kVersion;
  if (absl::Status known = CheckVersion(version, newest); in.ok() && !known.ok()) return known;
  const absl::string_view fields = in.GetView(in.Get<uint32_t>("length"), "encoded value");
  if (!in.ok()) return in.status();
  return Frame{.version = version, .type = type, .fields = fields, .rest = in.rest()};
}

absl::Status WrongTypeError(Type want, const Frame& got) {
  return absl::InvalidArgumentError(absl::StrCat("type of the encoded value: want ",
                                                 static_cast<int>(want), ", got ",
                                                 static_cast<int>(got.type)));
}

}  // namespace stored_values

using stored_values::Append;
using stored_values::Consume;

absl::Status Encode(const NodeSpec& node, std::string& out) { return Append(node, out); }
absl::Status Encode(const PoolSpec& pool, std::string& out) { return Append(pool, out); }
absl::Status Encode(const GroupSpec& group, std::string& out) { return Append(group, out); }
absl::Status Encode(const QuotaSpec& quota, std::string& out) { return Append(quota, out); }
absl::Status Encode(const VmSpec& vm, std::string& out) { return Append(vm, out); }
absl::Status Encode(const PlaceRequest& request, std::string& out) { return Append(request, out); }
absl::Status Encode(const Scheduler::VmRecord& record, std::string& out) {
  return Append(record, out);
}

absl::Status Decode(absl::string_view& in, NodeSpec& node) { return Consume(in, node); }
absl::Status Decode(absl::string_view& in, PoolSpec& pool) { return Consume(in, pool); }
absl::Status Decode(absl::string_view& in, GroupSpec& group) { return Consume(in, group); }
absl::Status Decode(absl::string_view& in, QuotaSpec& quota) { return Consume(in, quota); }
absl::Status Decode(absl::string_view& in, VmSpec& vm) { return Consume(in, vm); }
absl::Status Decode(absl::string_view& in, PlaceRequest& request) { return Consume(in, request); }
absl::Status Decode(absl::string_view& in, Scheduler::VmRecord& record) {
  return Consume(in, record);
}

absl::Status Encode(const Scheduler& scheduler, std::string& out) {
  const size_t start = out.size();
  absl::Status status = scheduler.Save([&](absl::string_view bytes) {
    out.append(bytes.data(), bytes.size());
    return absl::OkStatus();
  });
  if (!status.ok()) out.resize(start);
  return status;
}

absl::Status Decode(absl::string_view& in, Scheduler& scheduler) {
  size_t position = 0;
  absl::Status status = scheduler.Load([&](absl::Span<char> into) -> absl::StatusOr<size_t> {
    const size_t bytes = in.copy(into.data(), into.size(), position);
    position += bytes;
    return bytes;
  });
  if (status.ok()) in.remove_prefix(position);
  return status;
}

}  // namespace blixard::scheduler
