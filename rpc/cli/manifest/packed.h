// Messages in their wire format, which takes a fraction of the memory of the parsed form. A plan
// holds several for each VM. Their text must be valid UTF-8.
#ifndef BLIXARD_RPC_CLI_MANIFEST_PACKED_H_
#define BLIXARD_RPC_CLI_MANIFEST_PACKED_H_

#include <glog/logging.h>

#include <string>
#include <vector>

#include "rpc/inventory/plan/plan.h"

namespace blixard::rpc::manifest {

template <class Message>
class Packed {
 public:
  Packed() = default;
  explicit Packed(const Message& message) : bytes_(message.SerializeAsString()) {}

  Message Unpack() const {
    Message message;
    CHECK(message.ParseFromString(bytes_));
    return message;
  }

 private:
  std::string bytes_;
};

class PackedRequests {
 public:
  explicit PackedRequests(const std::vector<inventory::Request>& requests);

  std::vector<inventory::Request> Unpack() const;

 private:
  struct Entry {
    std::string bytes;
    inventory::Request (*parse)(const std::string&) = nullptr;
  };

  std::vector<Entry> entries_;
};

}  // namespace blixard::rpc::manifest

#endif  // BLIXARD_RPC_CLI_MANIFEST_PACKED_H_
