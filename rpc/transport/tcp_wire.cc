#include "rpc/transport/tcp_wire.h"

#include <cstdint>

#include "memory_optimization/byte_writer.h"

namespace blixard::rpc {

void TcpWire::Send(absl::string_view messages, std::string& output) {
  const size_t begin = output.size();
  output.resize(begin + sizeof(uint32_t));
  memory::StoreLittleEndian(static_cast<uint32_t>(messages.size()), output.data() + begin);
  output.append(messages.data(), messages.size());
}

absl::Status TcpWire::Receive(absl::string_view, std::string&) {
  return absl::InvalidArgumentError("unexpected data on a send-only peer connection");
}

}  // namespace blixard::rpc
