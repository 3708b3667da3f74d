#include "scheduler/replicated/format/entry_codec.h"

#include <glog/logging.h>

#include <cstddef>
#include <cstdint>

#include "memory_optimization/byte_reader.h"
#include "memory_optimization/byte_writer.h"

namespace blixard::scheduler {
namespace {

constexpr absl::string_view kPrefix = "BXC\x03";

void Append(const google::protobuf::MessageLite& record, memory::Buffer& payload) {
  const auto size = static_cast<uint32_t>(record.ByteSizeLong());
  const size_t start = payload.size();
  CHECK_LE(start + sizeof(size) + size, payload.capacity());
  payload.Resize(start + sizeof(size) + size);
  char* const out = payload.mutable_data() + start;
  memory::ByteWriter({out, sizeof(size)}).Put(size);
  const uint8_t* end =
      record.SerializeWithCachedSizesToArray(reinterpret_cast<uint8_t*>(out + sizeof(size)));
  CHECK(reinterpret_cast<const char*>(end) == out + sizeof(size) + size);
}

}  // namespace

bool HoldsDecisions(absl::string_view payload) {
  return payload.substr(0, kPrefix.size()) == kPrefix;
}

void BeginEntry(const stored::EntryHeader& header, memory::Buffer& payload) {
  payload.Resize(kPrefix.size());
  kPrefix.copy(payload.mutable_data(), kPrefix.size());
  Append(header, payload);
}

void AppendDecision(const stored::Decision& decision, memory::Buffer& payload) {
  Append(decision, payload);
}

EntryReader::EntryReader(absl::string_view payload) : rest_(payload.substr(kPrefix.size())) {}

bool EntryReader::Next(google::protobuf::MessageLite& record) {
  memory::ByteReader in(rest_);
  const absl::string_view bytes = in.GetView(in.Get<uint32_t>(), "record");
  rest_ = in.rest();
  return in.ok() && record.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()));
}

}  // namespace blixard::scheduler
