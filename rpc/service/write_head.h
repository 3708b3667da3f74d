// The fields that all write requests share.
#ifndef BLIXARD_RPC_SERVICE_WRITE_HEAD_H_
#define BLIXARD_RPC_SERVICE_WRITE_HEAD_H_

#include "rpc/proto/placement.pb.h"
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

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_SERVICE_WRITE_HEAD_H_
