#include "rpc/client/field_levels.h"

#include <glog/logging.h>
#include <google/protobuf/descriptor.pb.h>

#include <algorithm>
#include <utility>

#include "rpc/proto/placement.pb.h"

namespace blixard::rpc {
namespace {

std::vector<const google::protobuf::FieldDescriptor*> ListNewerFields(
    const google::protobuf::Descriptor& type, uint32_t level) {
  std::vector<const google::protobuf::FieldDescriptor*> newer;
  for (int i = 0; i < type.field_count(); ++i) {
    if (type.field(i)->options().GetExtension(v1::since_level) > level)
      newer.push_back(type.field(i));
  }
  return newer;
}

}  // namespace

namespace internal {

std::vector<LeveledField> ListLeveledFields(const google::protobuf::Descriptor& type) {
  std::vector<LeveledField> fields;
  for (int i = 0; i < type.field_count(); ++i) {
    const google::protobuf::FieldDescriptor& field = *type.field(i);
    if (field.options().GetExtension(v1::ignorable)) continue;
    LeveledField found = {&field, field.options().GetExtension(v1::since_level), {}};
    if (field.message_type() != nullptr) found.parts = ListLeveledFields(*field.message_type());
    if (found.level > 0 || !found.parts.empty()) fields.push_back(std::move(found));
  }
  return fields;
}

uint32_t HighestLevel(const google::protobuf::Message& message,
                      const std::vector<LeveledField>& fields) {
  if (fields.empty()) return 0;
  const google::protobuf::Reflection& reflection = *message.GetReflection();
  uint32_t highest = 0;
  for (const auto& [field, level, parts] : fields) {
    if (field->is_repeated()) {
      const int size = reflection.FieldSize(message, field);
      if (size > 0) highest = std::max(highest, level);
      for (int i = 0; i < size && !parts.empty(); ++i) {
        highest = std::max(highest,
                           HighestLevel(reflection.GetRepeatedMessage(message, field, i), parts));
      }
    } else if (!reflection.HasField(message, field)) {
      continue;
    } else if (field->message_type() == nullptr) {
      highest = std::max(highest, level);
    } else {
      const google::protobuf::Message& part = reflection.GetMessage(message, field);
      if (level > highest && part.ByteSizeLong() > 0) highest = level;
      highest = std::max(highest, HighestLevel(part, parts));
    }
  }
  return highest;
}

}  // namespace internal

uint32_t ComputeKeptFields(const google::protobuf::Descriptor& request) {
  uint32_t kept = 0;
  for (int i = 0; i < request.field_count(); ++i) {
    const uint32_t level = request.field(i)->options().GetExtension(v1::replaces_through_level);
    if (level == 0) continue;
    for (const auto* const field : ListNewerFields(*request.field(i)->message_type(), level)) {
      CHECK_LT(field->number(), 32) << field->full_name();
      kept |= 1U << field->number();
    }
  }
  return kept;
}

}  // namespace blixard::rpc
