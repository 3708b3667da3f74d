// Tells tools which services there are, and how their messages look (rpc/proto/reflection.proto).
#ifndef BLIXARD_RPC_SERVER_REFLECTION_SERVICE_H_
#define BLIXARD_RPC_SERVER_REFLECTION_SERVICE_H_

#include <string>
#include <utility>
#include <vector>

#include "absl/strings/string_view.h"
#include "rpc/server/service_methods.h"

namespace blixard::rpc {

// Thread-safe.
class ReflectionService {
 public:
  // `version` is "v1" or "v1alpha". Both have the same messages.
  ServiceMethods Methods(absl::string_view version);

  // Before the first call.
  void SetServices(std::vector<std::string> names) { services_ = std::move(names); }

 private:
  class Stream;

  StreamHandler* ServerReflectionInfo(ServerStream& stream);

  std::vector<std::string> services_;
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_SERVER_REFLECTION_SERVICE_H_
