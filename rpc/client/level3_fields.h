// Finds the fields of feature level 3 in requests of older methods. A server of version 0.1.0 would
// ignore them, so neither clients nor followers may send them to one.
#ifndef BLIXARD_RPC_CLIENT_LEVEL3_FIELDS_H_
#define BLIXARD_RPC_CLIENT_LEVEL3_FIELDS_H_

#include <concepts>

#include "rpc/proto/placement.pb.h"

namespace blixard::rpc {

inline bool HasLevel3Fields(const v1::NodeTraits& traits) {
  return traits.reserved().ByteSizeLong() > 0 || !traits.failed_gpus().empty() ||
         traits.disk_unknown() || !traits.tenants().empty();
}

inline bool HasLevel3Fields(const v1::Toleration& toleration) {
  return toleration.effect() != v1::Toleration::ANY_EFFECT;
}

template <class Message>
bool HasLevel3Fields(const Message& message) {
  [[maybe_unused]] const auto any_of = [](const auto& items) {
    return std::any_of(items.begin(), items.end(),
                       [](const auto& item) { return HasLevel3Fields(item); });
  };
  if constexpr (requires { message.traits(); }) {
    return HasLevel3Fields(message.traits());
  } else if constexpr (requires { message.runs(); }) {
    return !message.cells().empty() || !message.gpus().empty() ||
           !message.needs().alternatives().empty() || any_of(message.needs().tolerations());
  } else if constexpr (std::same_as<Message, v1::PlaceVmsRequest>) {
    return HasLevel3Fields(message.like()) || any_of(message.vms());
  } else if constexpr (std::same_as<Message, v1::TryVmsRequest>) {
    return HasLevel3Fields(message.batch()) || any_of(message.with_nodes());
  } else if constexpr (std::same_as<Message, v1::CountVmsRequest>) {
    return HasLevel3Fields(message.vm()) || HasLevel3Fields(message.on_nodes_like());
  } else if constexpr (std::same_as<Message, v1::ExplainVmRequest>) {
    return HasLevel3Fields(message.vm());
  } else {
    return false;
  }
}

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_CLIENT_LEVEL3_FIELDS_H_
