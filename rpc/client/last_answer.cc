#include "rpc/client/last_answer.h"

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "rpc/client/handshake_probe.h"

namespace blixard::rpc {

void LastAnswer::Note(absl::string_view address, const absl::Status& status) {
  if (absl::IsDeadlineExceeded(status)) {
    silent_ = std::string(address);
    return;
  }
  silent_.clear();
  if (IsConnectError(status.message()) ||
      absl::StartsWith(status.message(), "DNS resolution failed")) {
    answered_ = absl::StrCat("cannot reach ", address, ": ", status.message());
    return;
  }
  answered_ = absl::StrCat(address, " responded: ", status.message());
  handshake_error_.clear();
}

std::string LastAnswer::ToString() const {
  return absl::StrCat(DescribeAttempts(), handshake_error_.empty() ? "" : "; ", handshake_error_);
}

std::string LastAnswer::DescribeAttempts() const {
  if (answered_.empty() && silent_.empty()) return "no replica was contacted";
  if (answered_.empty()) return absl::StrCat(silent_, " did not respond");
  if (silent_.empty()) return answered_;
  return absl::StrCat(answered_, "; then ", silent_, " did not respond");
}

}  // namespace blixard::rpc
