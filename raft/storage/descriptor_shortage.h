// The error of an open that failed because the process or the system had no free file descriptor.
// Such an open has changed nothing, so a running replica retries it.
#ifndef BLIXARD_RAFT_STORAGE_DESCRIPTOR_SHORTAGE_H_
#define BLIXARD_RAFT_STORAGE_DESCRIPTOR_SHORTAGE_H_

#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"

namespace blixard::raft {

// The code is kInternal, because startup skips optional files on kResourceExhausted (a full disk).
// The end of the message identifies the error: unlike a payload, it survives added context.
inline constexpr absl::string_view kDescriptorAdvice = " (check ulimit -n or LimitNOFILE)";

inline absl::Status DescriptorShortageError(absl::string_view message) {
  return absl::InternalError(absl::StrCat(message, kDescriptorAdvice));
}

inline bool IsDescriptorShortage(const absl::Status& status) {
  return absl::IsInternal(status) && absl::EndsWith(status.message(), kDescriptorAdvice);
}

}  // namespace blixard::raft

#endif  // BLIXARD_RAFT_STORAGE_DESCRIPTOR_SHORTAGE_H_
