// Finds the feature level that a request needs, from the option since_level of its fields
// (placement.proto). Older servers would ignore such fields, so neither clients nor followers may
// send them to one.
#ifndef BLIXARD_RPC_CLIENT_FIELD_LEVELS_H_
#define BLIXARD_RPC_CLIENT_FIELD_LEVELS_H_

#include <google/protobuf/descriptor.h>
#include <google/protobuf/message.h>

#include <algorithm>
#include <cstdint>
#include <vector>

namespace blixard::rpc {

// The lowest feature level of a cluster that the clients write to.
inline constexpr uint32_t kOldestClusterLevel = 9;

namespace internal {

// A field that has a level, or contains one that has.
struct LeveledField {
  const google::protobuf::FieldDescriptor* field = nullptr;
  uint32_t level = 0;
  std::vector<LeveledField> parts;
};

// `type` must not contain itself.
std::vector<LeveledField> ListLeveledFields(const google::protobuf::Descriptor& type);
uint32_t HighestLevel(const google::protobuf::Message& message,
                      const std::vector<LeveledField>& fields);

}  // namespace internal

// The highest level of the fields that are set, at any depth, or 0. Ignorable fields and
// empty messages do not count. Thread-safe; allocates only in a type's first call.
template <class Message>
uint32_t LevelOfFields(const Message& message) {
  static const auto* const fields =
      new std::vector<internal::LeveledField>(internal::ListLeveledFields(*Message::descriptor()));
  return internal::HighestLevel(message, *fields);
}

// The level that a cluster must have before a client sends it `request`. A read needs only the
// level of its fields, so that a cluster can be inspected while it waits for its upgrade.
template <class Request>
uint32_t LevelOfRequest(const Request& request) {
  constexpr bool kIsWrite = requires { request.request_id(); };
  return std::max(kIsWrite ? kOldestClusterLevel : 0, LevelOfFields(request));
}

// The fields that a replacing write of this type keeps, by the option replaces_through_level. Bit n
// stands for the field number n of the replaced message.
uint32_t ComputeKeptFields(const google::protobuf::Descriptor& request);

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_CLIENT_FIELD_LEVELS_H_
