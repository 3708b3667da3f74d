#include "rpc/cli/command_context.h"

#include <iostream>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "rpc/cli/storage/kept_disks.h"
#include "rpc/cli/text_output.h"
#include "rpc/client/handshake_probe.h"
#include "rpc/client/level_error.h"
#include "rpc/client/membership_client.h"
#include "rpc/status/valid_text.h"

namespace blixard::rpc {

absl::StatusOr<std::unique_ptr<PlacementClient>> CommandContext::Connect() const {
  return PlacementClient::Create(
      {.endpoints = endpoints, .call_timeout = absl::Seconds(timeout_s), .tls = tls});
}

absl::Status CommandContext::Prepare(google::protobuf::Message& request) const {
  const auto* const field = request.GetDescriptor()->FindFieldByName("precondition");
  if (field != nullptr && precondition.ByteSizeLong() > 0 &&
      !request.GetReflection()->HasField(request, field))
    request.GetReflection()->MutableMessage(&request, field)->CopyFrom(precondition);
  absl::Status status;
  VisitStrings(request, [&](const std::string& text) {
    if (ValidText(text) == text) return;
    status = absl::InvalidArgumentError(absl::StrCat("\"", text, "\" is not valid UTF-8"));
  });
  if (!status.ok() || client_ != nullptr) return status;
  absl::StatusOr<std::unique_ptr<PlacementClient>> client = Connect();
  if (!client.ok()) return client.status();
  client_ = *std::move(client);
  return absl::OkStatus();
}

void CommandContext::Fail(const absl::Status& status, const char* advice) {
  std::cerr << "blixardctl: " << EscapeText(status.message()) << "\n";
  if (IsLevelTooLow(status) && !endpoints.empty()) {
    const auto members = MembershipClient(endpoints, absl::Seconds(2), tls).List();
    if (members.ok() && !absl::StrContains(status.message(), members->level_holders())) {
      std::cerr << EscapeText(members->level_holders()) << "\n";
    }
  }
  switch (status.code()) {
    case absl::StatusCode::kInvalidArgument:
      exit_code = kExitUsage;
      break;
    case absl::StatusCode::kUnavailable:
    case absl::StatusCode::kDeadlineExceeded:
      if (!absl::StrContains(status.message(), kHandshakeErrorPrefix)) std::cerr << advice << "\n";
      exit_code = kExitUnavailable;
      break;
    default:
      AdviseOnKeptDisks(*this, status.message());
      exit_code = kExitRefused;
  }
}

}  // namespace blixard::rpc
