// What a client expects of the object that its request names. Only the leader sees it: it is in no
// log entry and no fingerprint.
#ifndef BLIXARD_SCHEDULER_REPLICATED_FORMAT_PRECONDITION_H_
#define BLIXARD_SCHEDULER_REPLICATED_FORMAT_PRECONDITION_H_

#include <cstddef>
#include <cstdint>
#include <cstring>
#include <string>
#include <type_traits>

#include "absl/strings/string_view.h"

namespace blixard::scheduler {

// A field that is 0 is not checked.
struct Precondition {
  uint64_t id = 0;
  uint64_t version = 0;
  uint64_t operation = 0;      // of a pending VM
  uint64_t options = 0;        // VmOptionsVersion
  uint64_t guest_options = 0;  // GuestOptionsVersion
  uint64_t absent = 0;         // 1: the object does not exist
};
static_assert(std::has_unique_object_representations_v<Precondition>);

// The encoding of Request::preconditions, which never leaves the process.
inline void AppendPrecondition(const Precondition& precondition, std::string& out) {
  out.append(reinterpret_cast<const char*>(&precondition), sizeof(precondition));
}
inline size_t CountPreconditions(absl::string_view encoded) {
  return encoded.size() / sizeof(Precondition);
}
inline Precondition PreconditionAt(absl::string_view encoded, size_t position) {
  Precondition precondition;
  std::memcpy(&precondition, &encoded[position * sizeof(precondition)], sizeof(precondition));
  return precondition;
}

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_REPLICATED_FORMAT_PRECONDITION_H_
