// Words events for blixardctl and the log. The results may have control characters.
#ifndef BLIXARD_RPC_CLIENT_EVENT_TEXT_H_
#define BLIXARD_RPC_CLIENT_EVENT_TEXT_H_

#include <string>

#include "rpc/proto/operations.pb.h"

namespace blixard::rpc {

// "VM blue/web-1", "node n1" or "cluster".
std::string NameSubject(const v1::Event& event);
// "moved from n1 to n2 (drain, operation 7)", followed by the message if there is one.
std::string SummarizeEvent(const v1::Event& event);

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_CLIENT_EVENT_TEXT_H_
