// The fields that all write requests share.
#ifndef BLIXARD_RPC_SERVICE_WRITE_HEAD_H_
#define BLIXARD_RPC_SERVICE_WRITE_HEAD_H_

#include <cstddef>
#include <string>

#include "absl/strings/string_view.h"
#include "rpc/proto/placement.pb.h"
#include "scheduler/replicated/format/object_version.h"
#include "scheduler/replicated/format/precondition.h"
#include "scheduler/replicated/format/request.h"

namespace blixard::rpc {

template <class Message>
scheduler::Request HeadOf(scheduler::RequestOp op, const Message& message) {
  const v1::RequestId& id = message.request_id();
  return {.op = op,
          .id = {.client_id = id.client_id(), .sequence = id.sequence()},
          .terms = {.answered_through = {id.answered_through()},
                    .repeat_seconds = id.repeat_seconds()}};
}

inline void AppendPrecondition(const v1::Precondition& given, std::string& out) {
  scheduler::AppendPrecondition(
      {.id = given.id(),
       .version = given.version(),
       .operation = given.operation(),
       .options = given.has_options() ? scheduler::VmOptionsVersion(given.options()) : 0,
       .guest_options =
           given.has_guest_options() ? scheduler::GuestOptionsVersion(given.guest_options()) : 0,
       .absent = given.absent() ? 1U : 0U},
      out);
}

// Appends the preconditions of `message`, if any, to `body`, which must hold exactly the body of
// `request`. Makes `request` point to both.
template <class Message>
void AddPreconditions(const Message& message, std::string& body, scheduler::Request& request) {
  const size_t body_bytes = body.size();
  if constexpr (requires { message.precondition(); }) {
    if (message.has_precondition() && message.precondition().ByteSizeLong() > 0)
      AppendPrecondition(message.precondition(), body);
  } else if constexpr (requires { message.preconditions(); }) {
    for (const v1::Precondition& each : message.preconditions()) {
      if (body.size() <= scheduler::kMaxBodyBytes) AppendPrecondition(each, body);
    }
  }
  if (body.size() == body_bytes) return;
  request.body = absl::string_view(body).substr(0, body_bytes);
  request.preconditions = absl::string_view(body).substr(body_bytes);
}

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_SERVICE_WRITE_HEAD_H_
