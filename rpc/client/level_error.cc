#include "rpc/client/level_error.h"

#include "absl/strings/cord.h"

namespace blixard::rpc {
namespace {

constexpr char kReasonPayload[] = "blixard.v1/reason";

}  // namespace

absl::Status MarkLevelTooLow(absl::Status error) {
  error.SetPayload(kReasonPayload, absl::Cord(kLevelTooLowReason));
  return error;
}

bool IsLevelTooLow(const absl::Status& status) {
  return status.GetPayload(kReasonPayload) == absl::Cord(kLevelTooLowReason);
}

absl::Status WithMessage(const absl::Status& error, absl::string_view message) {
  absl::Status reworded(error.code(), message);
  error.ForEachPayload(
      [&](absl::string_view url, const absl::Cord& payload) { reworded.SetPayload(url, payload); });
  return reworded;
}

}  // namespace blixard::rpc
