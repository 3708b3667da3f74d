#include "rpc/server/service_methods.h"

#include <memory>
#include <string_view>
#include <utility>

#include "absl/strings/str_cat.h"
#include "rpc/server/carrier_call.h"
#include "rpc/server/stream_call.h"
#include "rpc/server/unary_call.h"

namespace blixard::rpc {

Method& ServiceMethods::AddPath(absl::string_view name) {
  all_.push_back({.path = absl::StrCat("/", service_, "/", name)});
  return all_.back();
}

void ServiceMethods::AddUnary(absl::string_view name, UnaryMethod method,
                              absl::string_view pool_name) {
  std::shared_ptr<UnaryCall::Pool> pool;
  if (!pool_name.empty()) {
    pool = std::make_shared<UnaryCall::Pool>(std::string_view(pool_name.data(), pool_name.size()));
  }
  AddPath(name).make_call = [method = std::move(method), pool] {
    return UnaryCall::Acquire(method, pool.get());
  };
}

void ServiceMethods::AddStream(absl::string_view name, StreamMethod method) {
  Method& added = AddPath(name);
  added.kind = method.kind;
  added.make_call = [method = std::move(method)] { return new StreamCall(method); };
}

void ServiceMethods::AddTunnel(absl::string_view name, TunnelMethod unwrap) {
  AddPath(name).unwrap = std::move(unwrap);
}

void ServiceMethods::AddCarrier(absl::string_view name, CarrierMethod method) {
  Method& added = AddPath(name);
  added.kind = CallKind::kCarrier;
  added.make_call = [method = std::move(method)] { return new CarrierCall(method); };
}

}  // namespace blixard::rpc
