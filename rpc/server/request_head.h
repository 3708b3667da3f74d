// The headers of a call.
#ifndef BLIXARD_RPC_SERVER_REQUEST_HEAD_H_
#define BLIXARD_RPC_SERVER_REQUEST_HEAD_H_

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include "absl/strings/string_view.h"
#include "rpc/server/message_reader.h"

namespace blixard::rpc {

// Keeps its memory from call to call.
class RequestHead {
 public:
  // Of all headers together, as HTTP/2 counts them; more is refused.
  static constexpr size_t kMaxBytes = size_t{16} << 10;

  void Clear();

  // One after the other, as they come. What lies beyond kMaxBytes is not kept.
  void Add(absl::string_view name, absl::string_view value);

  // For a call that arrives without HTTP/2 headers.
  void SetTimeout(uint64_t timeout_ns);
  void CountBytes(size_t bytes) { bytes_ += bytes; }

  const std::string& path() const { return path_; }  // "/blixard.v1.Placement/GetVm"
  MessageEncoding encoding() const { return encoding_; }
  bool is_post() const { return is_post_; }
  bool is_grpc() const { return is_grpc_; }
  bool is_too_long() const { return bytes_ > kMaxBytes; }
  size_t bytes() const { return bytes_; }

  // The value of grpc-timeout, if there is a valid one.
  std::optional<std::chrono::nanoseconds> timeout() const { return timeout_; }
  bool has_invalid_timeout() const { return has_invalid_timeout_; }

  // Of those that are no business of HTTP and gRPC; empty: there is none.
  absl::string_view Find(absl::string_view name) const;

 private:
  std::string path_;
  std::string others_;  // name, NUL, value, NUL, ...: HTTP/2 allows no NUL in them
  MessageEncoding encoding_ = MessageEncoding::kIdentity;
  bool is_post_ = false;
  bool is_grpc_ = false;
  std::optional<std::chrono::nanoseconds> timeout_;
  bool has_invalid_timeout_ = false;
  size_t bytes_ = 0;
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_SERVER_REQUEST_HEAD_H_
