#include "rpc/operations/host_registration.h"

#include <google/protobuf/util/message_differencer.h>

#include <cstdint>
#include <utility>

namespace blixard::rpc {
namespace {

v1::NodeTraits WithHardware(v1::NodeTraits traits, const v1::RegisterHostRequest& host) {
  *traits.mutable_cells() = host.cells();
  *traits.mutable_gpus() = host.gpus();
  if (host.has_reserved()) *traits.mutable_reserved() = host.reserved();
  uint64_t gpus = 0;
  for (const v1::Gpus& model : host.gpus()) gpus += model.count();
  for (const uint32_t failed : std::exchange(*traits.mutable_failed_gpus(), {})) {
    if (failed < gpus) traits.add_failed_gpus(failed);
  }
  return traits;
}

}  // namespace

v1::RegisterNodeRequest ToRegistration(const v1::RegisterHostRequest& host) {
  v1::RegisterNodeRequest request;
  request.set_name(host.node());
  *request.mutable_capacity() = host.capacity();
  *request.mutable_traits() = WithHardware({}, host);
  if (!host.has_reserved() && host.has_default_reserved())
    *request.mutable_traits()->mutable_reserved() = host.default_reserved();
  request.mutable_traits()->set_disk_unknown(host.capacity().disk_gib() == 0);
  return request;
}

std::optional<v1::PatchNodeRequest> ToHardwarePatch(const v1::RegisterHostRequest& host,
                                                    const v1::Node& node) {
  using google::protobuf::util::MessageDifferencer;
  const v1::NodeTraits traits = WithHardware(node.traits(), host);
  v1::Resources capacity = host.capacity();
  if (capacity.disk_gib() == 0) capacity.set_disk_gib(node.capacity().disk_gib());
  if (MessageDifferencer::Equivalent(traits, node.traits()) &&
      MessageDifferencer::Equivalent(capacity, node.capacity())) {
    return std::nullopt;
  }
  v1::PatchNodeRequest patch;
  patch.set_name(host.node());
  patch.set_if_version(node.version());
  *patch.mutable_replace_traits() = traits;
  // Cells within replace_traits would be scaled to the new capacity.
  patch.mutable_cells()->Swap(patch.mutable_replace_traits()->mutable_cells());
  patch.mutable_capacity()->set_vcpu_milli(capacity.vcpu_milli());
  patch.mutable_capacity()->set_memory_mib(capacity.memory_mib());
  if (capacity.disk_gib() > 0) patch.mutable_capacity()->set_disk_gib(capacity.disk_gib());
  return patch;
}

}  // namespace blixard::rpc
