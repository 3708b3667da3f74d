#include "rpc/server/call_rules.h"

#include "absl/strings/str_cat.h"
#include "rpc/status/valid_text.h"

namespace blixard::rpc {

// An unknown method is UNIMPLEMENTED for every caller, because clients fall back on that code.
Route FindAndAuthorize(const CallRules& rules, const CallOrigin& origin, const RequestHead& head) {
  if (head.is_too_long()) {
    return {.status = {grpc::StatusCode::RESOURCE_EXHAUSTED,
                       absl::StrCat("headers: want at most ", RequestHead::kMaxBytes,
                                    " bytes, got ", head.bytes())}};
  }
  if (head.has_invalid_timeout()) {
    return {.status = {grpc::StatusCode::INTERNAL, "malformed grpc-timeout header"}};
  }
  const auto found = rules.methods.find(head.path());
  if (found == rules.methods.end()) {
    return {.status = {grpc::StatusCode::UNIMPLEMENTED,
                       absl::StrCat("unknown method ", ValidText(head.path()))}};
  }
  if (origin.is_secured && rules.hooks.check_access != nullptr) {
    const grpc::Status allowed = rules.hooks.check_access(origin, head);
    if (!allowed.ok()) return {.status = allowed};
  }
  return {.method = found->second};
}

bool IsPeerStream(const CallRules& rules, const CallOrigin& origin, const RequestHead& head) {
  const auto found = rules.methods.find(head.path());
  return found != rules.methods.end() && found->second->kind == CallKind::kPeerStream &&
         FindAndAuthorize(rules, origin, head).method != nullptr;
}

Route RouteCall(const CallRules& rules, std::shared_ptr<const CallOrigin>& origin,
                RequestHead& head) {
  Route route = FindAndAuthorize(rules, *origin, head);
  if (route.method == nullptr || route.method->unwrap == nullptr) return route;
  if (const grpc::Status unwrapped = route.method->unwrap(origin, head); !unwrapped.ok()) {
    return {.status = unwrapped};
  }
  route = FindAndAuthorize(rules, *origin, head);
  if (route.method == nullptr || route.method->unwrap == nullptr) return route;
  return {.status = {grpc::StatusCode::INVALID_ARGUMENT, "a call can be forwarded only once"}};
}

bool HasRoomForCall(const CallRules& rules, const MemoryAccount& account) {
  if (!account.IsOverLimit(kSmallCallBytes)) return true;
  rules.load.CountCallOverBudget();
  if (&account.budget() == &rules.client_memory &&
      !account.IsOverConnectionLimit(kSmallCallBytes)) {
    rules.load.ReportOverload(LoadMeter::Overload::kMemory);
  }
  return false;
}

void CountRejection(const CallRules& rules, const RequestHead& head, const grpc::Status& status) {
  const auto found = rules.methods.find(head.path());
  CallCounter& counter =
      found == rules.methods.end() ? rules.unknown_methods : *found->second->counter;
  counter.Count(status.error_code());
}

}  // namespace blixard::rpc
