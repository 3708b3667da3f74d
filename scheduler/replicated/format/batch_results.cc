#include "scheduler/replicated/format/batch_results.h"

#include <utility>

#include "memory_optimization/byte_reader.h"
#include "memory_optimization/byte_writer.h"
#include "scheduler/model/names.h"

namespace blixard::scheduler {
namespace {

constexpr size_t kResultBytes = 1 + 1 + 4 + 8;
constexpr size_t kReasonsBytes = 4 + 4 * kMisfits + 4;

// Removes a field that is followed by its size from the end of `bytes`, and returns it.
absl::string_view TakeLast(absl::string_view& bytes) {
  if (bytes.size() < sizeof(uint16_t)) return {};
  const size_t end = bytes.size() - sizeof(uint16_t);
  const size_t size = memory::ByteReader(bytes.substr(end)).Get<uint16_t>();
  if (size > end) return {};
  return std::exchange(bytes, bytes.substr(0, end - size)).substr(end - size, size);
}

}  // namespace

void AppendResult(const VmResult& result, std::string& details) {
  memory::AppendLittleEndian(static_cast<uint8_t>(result.code), details);
  memory::AppendLittleEndian(static_cast<uint8_t>(result.misfit), details);
  memory::AppendLittleEndian(static_cast<uint32_t>(result.node), details);
  memory::AppendLittleEndian(static_cast<uint64_t>(result.vm), details);
}

void AppendReasons(const NodeReasons& reasons, std::string& details, absl::string_view message) {
  memory::AppendLittleEndian(reasons.nodes, details);
  for (const uint32_t nodes : reasons.reasons) memory::AppendLittleEndian(nodes, details);
  memory::AppendLittleEndian(static_cast<uint32_t>(reasons.nearest), details);
  const size_t filters_begin = details.size();
  for (const FilterCount& filter : absl::MakeSpan(reasons.filters).subspan(0, kMaxLoggedFilters)) {
    const absl::string_view name = absl::string_view(filter.name).substr(0, kMaxNameBytes);
    memory::AppendLittleEndian(static_cast<uint8_t>(name.size()), details);
    details.append(name.data(), name.size());
    memory::AppendLittleEndian(filter.nodes, details);
    memory::AppendLittleEndian(static_cast<uint8_t>(filter.reason), details);
  }
  memory::AppendLittleEndian(static_cast<uint16_t>(details.size() - filters_begin), details);
  message = message.substr(0, kMaxMessageBytes);
  details.append(message.data(), message.size());
  memory::AppendLittleEndian(static_cast<uint16_t>(message.size()), details);
}

size_t BatchResults::size() const {
  absl::string_view rest = details;
  TakeLast(rest);
  TakeLast(rest);
  return rest.size() < kReasonsBytes ? 0 : (rest.size() - kReasonsBytes) / kResultBytes;
}

absl::string_view BatchResults::message() const {
  absl::string_view rest = details;
  return TakeLast(rest);
}

VmResult BatchResults::at(size_t vm) const {
  memory::ByteReader in(details.substr(vm * kResultBytes, kResultBytes));
  VmResult result;
  result.code = static_cast<OutcomeCode>(in.Get<uint8_t>());
  result.misfit = static_cast<Misfit>(in.Get<uint8_t>());
  result.node = NodeId{in.Get<uint32_t>()};
  result.vm = VmId{in.Get<uint64_t>()};
  return result;
}

NodeReasons BatchResults::reasons() const {
  memory::ByteReader in(details.substr(size() * kResultBytes));
  NodeReasons reasons = {.nodes = in.Get<uint32_t>()};
  for (uint32_t& nodes : reasons.reasons) nodes = in.Get<uint32_t>();
  reasons.nearest = NodeId{in.Get<uint32_t>()};
  absl::string_view rest = details;
  TakeLast(rest);
  for (memory::ByteReader filters(TakeLast(rest)); filters.ok() && filters.remaining() > 0;) {
    FilterCount& filter = reasons.filters.emplace_back();
    filter.name = std::string(filters.GetText());
    filter.nodes = filters.Get<uint32_t>();
    filter.reason = static_cast<Misfit>(filters.Get<uint8_t>());
  }
  return reasons;
}

}  // namespace blixard::scheduler
