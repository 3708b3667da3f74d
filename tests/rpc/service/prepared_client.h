// A gRPC client for allocation tests. It encodes its calls in advance and runs on the caller's
// thread, so that its own allocations can be told from the server's.
#ifndef BLIXARD_TESTS_RPC_SERVICE_PREPARED_CLIENT_H_
#define BLIXARD_TESTS_RPC_SERVICE_PREPARED_CLIENT_H_

#include <google/protobuf/message.h>
#include <openssl/ssl.h>

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "absl/strings/string_view.h"
#include "rpc/net/tls.h"

namespace blixard::rpc {

// CHECK-fails if the connection breaks or a call returns an error.
class PreparedClient {
 public:
  // Connects over TLS if `tls` is set. Does not verify the server.
  PreparedClient(const std::string& address, const TlsFiles& tls);
  ~PreparedClient();
  PreparedClient(const PreparedClient&) = delete;
  PreparedClient& operator=(const PreparedClient&) = delete;

  // Queues a call to a unary method of the placement service.
  void Prepare(absl::string_view method, const google::protobuf::Message& request);

  // Runs the queued calls, `in_flight` at a time, and returns how many responses hold a placement.
  // Does not allocate, except inside OpenSSL.
  size_t Run(size_t in_flight);

 private:
  void Write(absl::string_view bytes);
  void Read(char* to, size_t size);
  void AwaitResponse();

  BIO* connection_;
  std::string token_;
  uint32_t next_stream_ = 1;
  std::vector<std::string> calls_;
  size_t placements_ = 0;
};

}  // namespace blixard::rpc

#endif  // BLIXARD_TESTS_RPC_SERVICE_PREPARED_CLIENT_H_
