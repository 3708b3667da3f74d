#include "tests/rpc/service/prepared_client.h"

#include <glog/logging.h>
#include <nghttp2/nghttp2.h>

#include <array>
#include <fstream>
#include <utility>

#include "absl/strings/str_cat.h"

namespace blixard::rpc {
namespace {

std::string BigEndian(size_t value) {
  return {static_cast<char>(value >> 24), static_cast<char>(value >> 16),
          static_cast<char>(value >> 8), static_cast<char>(value)};
}

std::string Frame(char type, char flags, uint32_t stream, const std::string& payload) {
  return BigEndian(payload.size()).substr(1) + type + flags + BigEndian(stream) + payload;
}

// A literal with incremental indexing (RFC 7541, section 6.2.1). It is the worst case for the
// server, which copies both strings and adds an entry to its header table.
std::string Header(const std::string& name, const std::string& value) {
  return std::string{'\x40', static_cast<char>(name.size())} + name +
         static_cast<char>(value.size()) + value;
}

BIO* NewTlsFilter(const TlsFiles& tls) {
  SSL_CTX* const context = SSL_CTX_new(TLS_client_method());
  constexpr std::array<unsigned char, 3> kAlpn = {2, 'h', '2'};
  CHECK_EQ(SSL_CTX_set_alpn_protos(context, kAlpn.data(), kAlpn.size()), 0);
  if (!tls.certificate.empty()) {
    CHECK_EQ(SSL_CTX_use_certificate_chain_file(context, tls.certificate.c_str()), 1);
    CHECK_EQ(SSL_CTX_use_PrivateKey_file(context, tls.key.c_str(), SSL_FILETYPE_PEM), 1);
  }
  BIO* const filter = BIO_new_ssl(context, /*client=*/1);
  SSL_CTX_free(context);
  return filter;
}

}  // namespace

PreparedClient::PreparedClient(const std::string& address, const TlsFiles& tls)
    : connection_(BIO_new_connect(address.c_str())) {
  BIO_set_conn_mode(connection_, BIO_SOCK_NODELAY);
  if (tls.IsSet()) connection_ = BIO_push(NewTlsFilter(tls), connection_);
  if (!tls.token.empty()) std::ifstream(tls.token) >> token_;
  Write(NGHTTP2_CLIENT_MAGIC);
  Write(Frame(NGHTTP2_SETTINGS, 0, 0, "") +
        Frame(NGHTTP2_WINDOW_UPDATE, 0, 0, BigEndian(size_t{1} << 30)));
}

PreparedClient::~PreparedClient() { BIO_free_all(connection_); }

void PreparedClient::Prepare(absl::string_view method, const google::protobuf::Message& request) {
  std::string headers = Header(":method", "POST") + Header(":scheme", "http") +
                        Header(":authority", "localhost") +
                        Header(":path", absl::StrCat("/blixard.v1.Placement/", method)) +
                        Header("content-type", "application/grpc") + Header("te", "trailers") +
                        Header("grpc-timeout", "60S");
  if (!token_.empty()) headers += Header("authorization", "Bearer " + token_);
  const std::string message =
      std::string(1, '\0') + BigEndian(request.ByteSizeLong()) + request.SerializeAsString();
  calls_.push_back(Frame(NGHTTP2_HEADERS, NGHTTP2_FLAG_END_HEADERS, next_stream_, headers) +
                   Frame(NGHTTP2_DATA, NGHTTP2_FLAG_END_STREAM, next_stream_, message));
  next_stream_ += 2;
}

size_t PreparedClient::Run(size_t in_flight) {
  for (size_t i = 0; i < calls_.size() + in_flight; ++i) {
    if (i >= in_flight) AwaitResponse();
    if (i < calls_.size()) Write(calls_[i]);
  }
  calls_.clear();
  return std::exchange(placements_, 0);
}

void PreparedClient::Write(absl::string_view bytes) {
  for (size_t written = 0; !bytes.empty(); bytes.remove_prefix(written)) {
    CHECK_EQ(BIO_write_ex(connection_, bytes.data(), bytes.size(), &written), 1);
  }
}

void PreparedClient::Read(char* to, size_t size) {
  for (size_t done = 0, read = 0; done < size; done += read) {
    CHECK_EQ(BIO_read_ex(connection_, to + done, size - done, &read), 1);
  }
}

void PreparedClient::AwaitResponse() {
  constexpr size_t kMessagePrefixBytes = 5;
  constexpr char kPlacementTag = 0x0a;
  std::array<uint8_t, 9> head{};
  std::array<char, 4096> payload{};
  while (true) {
    Read(reinterpret_cast<char*>(head.data()), head.size());
    const size_t size = size_t{head[0]} << 16 | size_t{head[1]} << 8 | head[2];
    const uint8_t type = head[3];
    const uint8_t flags = head[4];
    CHECK_LE(size, payload.size());
    CHECK(type != NGHTTP2_RST_STREAM && type != NGHTTP2_GOAWAY);
    Read(payload.data(), size);
    if (type == NGHTTP2_SETTINGS && flags == 0) {
      Write(Frame(NGHTTP2_SETTINGS, NGHTTP2_FLAG_ACK, 0, ""));
    } else if (type == NGHTTP2_DATA && size > kMessagePrefixBytes) {
      if (payload[kMessagePrefixBytes] == kPlacementTag) ++placements_;
    } else if (type == NGHTTP2_HEADERS && (flags & NGHTTP2_FLAG_END_STREAM) != 0) {
      // An error is a Trailers-Only response, which starts with the indexed ":status: 200".
      CHECK(payload[0] != '\x88') << "a call failed";
      return;
    }
  }
}

}  // namespace blixard::rpc
