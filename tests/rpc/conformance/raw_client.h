// An HTTP/2 client that sends exactly the frames that a test asks for.
#ifndef BLIXARD_TESTS_RPC_CONFORMANCE_RAW_CLIENT_H_
#define BLIXARD_TESTS_RPC_CONFORMANCE_RAW_CLIENT_H_

#include <nghttp2/nghttp2.h>

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "absl/strings/string_view.h"
#include "rpc/net/tcp_socket.h"

namespace blixard::rpc {

// A gRPC message with its five-byte prefix.
std::string Framed(absl::string_view message, char compressed_flag = 0);

// Blocks for at most 30 s per frame. Acknowledges SETTINGS, but neither PING nor DATA frames, so it
// can receive 64 KiB of responses in total.
class RawClient {
 public:
  using Headers = std::map<std::string, std::string>;

  struct Frame {
    uint8_t type = 0;
    uint8_t flags = 0;
    int32_t stream = 0;
    std::string payload = {};
  };

  struct Response {
    Headers headers;  // including the trailers
    std::string body;
    bool has_ended = false;
    // The value of grpc-status; otherwise "RST_STREAM <code>", "HTTP <status>" or "no response".
    std::string outcome = "no response";
  };

  // Connects to a loopback address, and sends nothing yet.
  explicit RawClient(const std::string& address);
  ~RawClient();
  RawClient(const RawClient&) = delete;
  RawClient& operator=(const RawClient&) = delete;

  void SendPreface();
  void Send(const Frame& frame);
  // Starts a call to a method of Interop. `headers` override or extend the usual ones.
  int32_t Start(absl::string_view method, Headers headers = {});
  void SendData(int32_t stream, absl::string_view bytes);
  void HalfClose(int32_t stream);
  void Cancel(int32_t stream);
  // Returns once the server has processed all earlier frames. False: the connection is closed.
  bool Sync();

  Response Await(int32_t stream);
  Response Call(absl::string_view method, absl::string_view body, const Headers& headers = {});
  // Skips other frames. Returns nullopt if the connection closes first.
  std::optional<Frame> AwaitFrame(uint8_t type);
  bool AwaitClose();

 private:
  void Write(absl::string_view bytes);
  bool Read(std::string& bytes);
  std::optional<Frame> Next();
  void Record(const Frame& frame);
  void Inflate(const Frame& frame, Headers& headers);

  TcpSocket socket_;
  nghttp2_hd_deflater* deflater_ = nullptr;
  nghttp2_hd_inflater* inflater_ = nullptr;
  int32_t last_stream_ = -1;
  std::map<int32_t, Response> responses_;
  bool is_closed_ = false;
};

}  // namespace blixard::rpc

#endif  // BLIXARD_TESTS_RPC_CONFORMANCE_RAW_CLIENT_H_
