#include "scheduler/replicated/format/batch_results.h"

#include "memory_optimization/byte_reader.h"
#include "memory_optimization/byte_writer.h"

namespace blixard::scheduler {
namespace {

constexpr size_t kResultBytes = 1 + 1 + 4 + 8;
constexpr size_t kReasonsBytes = 4 + 4 * kMisfits + 4;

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
  message = message.substr(0, kMaxMessageBytes);
  details.append(message.data(), message.size());
  memory::AppendLittleEndian(static_cast<uint16_t>(message.size()), details);
}

size_t BatchResults::size() const {
  const size_t rest = kReasonsBytes + message().size() + sizeof(uint16_t);
  return details.size() < rest ? 0 : (details.size() - rest) / kResultBytes;
}

absl::string_view BatchResults::message() const {
  if (details.size() < sizeof(uint16_t)) return {};
  const size_t end = details.size() - sizeof(uint16_t);
  const size_t size = memory::ByteReader(details.substr(end)).Get<uint16_t>();
  return size <= end ? details.substr(end - size, size) : absl::string_view();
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
  return reasons;
}

}  // namespace blixard::scheduler
