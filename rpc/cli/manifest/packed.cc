#include "rpc/cli/manifest/packed.h"

#include <utility>
#include <variant>

namespace blixard::rpc::manifest {
namespace {

template <class Request>
inventory::Request ParseRequest(const std::string& bytes) {
  inventory::Request request(std::in_place_type<Request>);
  CHECK(std::get<Request>(request).ParseFromString(bytes));
  return request;
}

}  // namespace

PackedRequests::PackedRequests(const std::vector<inventory::Request>& requests) {
  const auto pack = []<class Request>(const Request& request) {
    return Entry{.bytes = request.SerializeAsString(), .parse = ParseRequest<Request>};
  };
  entries_.reserve(requests.size());
  for (const inventory::Request& request : requests) entries_.push_back(std::visit(pack, request));
}

std::vector<inventory::Request> PackedRequests::Unpack() const {
  std::vector<inventory::Request> requests;
  requests.reserve(entries_.size());
  for (const Entry& entry : entries_) requests.push_back(entry.parse(entry.bytes));
  return requests;
}

}  // namespace blixard::rpc::manifest
