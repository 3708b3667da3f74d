#include "scheduler/replicated/format/updates.h"

#include <cstdint>

#include "memory_optimization/byte_reader.h"
#include "memory_optimization/byte_writer.h"
#include "scheduler/replicated/format/resources_codec.h"

namespace blixard::scheduler {
namespace {

// First byte: what follows, the amounts first, then up to the end the text.
constexpr uint8_t kResources = 1;
constexpr uint8_t kText = 2;
constexpr uint8_t kCordon = 4;
constexpr uint8_t kCordoned = 8;  // only with kCordon

struct Update {
  uint8_t flags = 0;
  std::optional<Resources> resources{};
  std::optional<absl::string_view> text{};
};

void Encode(const Update& update, std::string& out) {
  const uint8_t given = static_cast<uint8_t>((update.resources ? kResources : 0) +
                                             (update.text ? kText : 0) + update.flags);
  memory::AppendLittleEndian(given, out);
  if (update.resources) {
    for (const Dimension& dimension : kDimensions) {
      memory::AppendLittleEndian((*update.resources).*dimension.amount, out);
    }
  }
  if (update.text) out.append(update.text->data(), update.text->size());
}

std::optional<Update> Decode(absl::string_view bytes) {
  memory::ByteReader in(bytes);
  Update update = {.flags = in.Get<uint8_t>()};
  if ((update.flags & kResources) != 0) update.resources = GetResources(in);
  if ((update.flags & kText) != 0) update.text = in.rest();
  const bool ends = update.text.has_value() || in.remaining() == 0;
  if (!in.ok() || !ends || (update.resources && !IsValidResources(*update.resources))) {
    return std::nullopt;
  }
  update.flags &= static_cast<uint8_t>(~(kResources | kText));
  return update;
}

}  // namespace

void EncodeNodeUpdate(const NodeUpdate& update, std::string& out) {
  uint8_t flags = 0;
  if (update.cordoned) flags = *update.cordoned ? kCordon | kCordoned : kCordon;
  Encode({.flags = flags, .resources = update.capacity, .text = update.traits}, out);
}

std::optional<NodeUpdate> DecodeNodeUpdate(absl::string_view bytes) {
  const std::optional<Update> update = Decode(bytes);
  if (!update ||
      (update->flags != 0 && update->flags != kCordon && update->flags != (kCordon | kCordoned))) {
    return std::nullopt;
  }
  NodeUpdate decoded = {.capacity = update->resources, .traits = update->text};
  if (update->flags != 0) decoded.cordoned = (update->flags & kCordoned) != 0;
  return decoded;
}

void EncodeVmUpdate(const VmUpdate& update, std::string& out) {
  Encode({.resources = update.resources, .text = update.labels}, out);
}

std::optional<VmUpdate> DecodeVmUpdate(absl::string_view bytes) {
  const std::optional<Update> update = Decode(bytes);
  if (!update || update->flags != 0) return std::nullopt;
  return VmUpdate{.resources = update->resources, .labels = update->text};
}

}  // namespace blixard::scheduler
