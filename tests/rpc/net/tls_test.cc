// Who gets in with which certificate.
#include "rpc/net/tls.h"

#include <grpcpp/grpcpp.h>
#include <gtest/gtest.h>
#include <netdb.h>
#include <poll.h>
#include <sys/socket.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "rpc/daemon/reserved_port.h"
#include "rpc/net/channel.h"
#include "rpc/net/replica_verifier.h"
#include "rpc/net/socket_address.h"
#include "rpc/net/tcp_socket.h"
#include "rpc/net/tls_context.h"
#include "rpc/net/tls_session.h"
#include "rpc/proto/cluster.grpc.pb.h"
#include "rpc/server/grpc_server.h"
#include "tests/raft/storage/status_matchers.h"
#include "tests/raft/storage/volatile_directory.h"
#include "tests/rpc/net/test_authority.h"

namespace blixard::rpc {
namespace {

using ::blixard::raft::IsOk;
using ::blixard::raft::StatusIs;
using ::testing::HasSubstr;

constexpr char kHere[] = "IP:127.0.0.1";

class TlsTest : public ::testing::Test {
 protected:
  TlsTest() {
    std::ofstream all(all_);
    for (const TestAuthority* one : {&replicas_, &clients_}) {
      all << std::ifstream(one->path()).rdbuf();
    }
  }

  // Its certificate is valid for `seconds`.
  absl::StatusOr<std::unique_ptr<GrpcServer>> TryStart(TlsMode mode, long seconds) {
    ServerTls tls = {.mode = mode, .files = replicas_.Issue("server", kHere, seconds)};
    tls.files.authority = all_;
    tls.peer_authority = replicas_.path();
    if (mode == TlsMode::kOff) tls = {};
    if (absl::Status valid = tls.Validate(); !valid.ok()) return valid;
    return GrpcServer::Start(
        {.listen = port_.address(), .port = TcpSocket::Port::kShared, .tls = tls},
        {ServiceMethods(v1::Cluster::service_full_name())});
  }

  std::unique_ptr<GrpcServer> Start(TlsMode mode) {
    auto server = TryStart(mode, 3600);
    EXPECT_THAT(server, IsOk());
    return *std::move(server);
  }

  TlsFiles Client(const TestAuthority& authority, const std::string& name) const {
    TlsFiles files = authority.Issue(name, "URI:blixard:viewer");
    files.authority = replicas_.path();
    return files;
  }

  // Whether an answer comes: the service knows no method, and says so.
  bool IsServed(const TlsFiles& files) const {
    const auto stub = v1::Cluster::NewStub(MakeChannel(port_.address(), Proxy::kNever, files));
    grpc::ClientContext context;
    v1::ReplicaStatus answer;
    const grpc::Status status = stub->GetStatus(&context, {}, &answer);
    EXPECT_TRUE(status.error_code() == grpc::StatusCode::UNIMPLEMENTED ||
                status.error_code() == grpc::StatusCode::UNAVAILABLE)
        << status.error_message();
    return status.error_code() == grpc::StatusCode::UNIMPLEMENTED;
  }

  const VolatileDirectory directory_;
  const TestAuthority replicas_{directory_.path(), "replicas"};
  const TestAuthority clients_{directory_.path(), "clients"};
  const TestAuthority strangers_{directory_.path(), "strangers"};
  const std::string all_ = directory_.path() + "/all.pem";
  const ReservedPort port_ = ReservedPort::Take().value();
};

TEST_F(TlsTest, TheModeDecidesWhoGetsIn) {
  struct Case {
    TlsMode mode;
    bool plain;
    bool with_certificate;
  };
  ServerTls contradicting = {.files = replicas_.Issue("server", kHere)};
  EXPECT_THAT(contradicting.Validate(), StatusIs(absl::StatusCode::kInvalidArgument,
                                                 HasSubstr("tls: must be \"both\" or \"only\"")));
  for (const Case& one : {Case{TlsMode::kOff, true, false}, Case{TlsMode::kBoth, true, true},
                          Case{TlsMode::kOnly, false, true}}) {
    const auto server = Start(one.mode);
    EXPECT_EQ(IsServed({}), one.plain) << static_cast<int>(one.mode);
    EXPECT_EQ(IsServed(Client(clients_, "anna")), one.with_certificate)
        << static_cast<int>(one.mode);
    EXPECT_FALSE(IsServed(Client(strangers_, "mallory")));
  }
}

TEST_F(TlsTest, AServerHasToShowTheNameByWhichItIsReached) {
  const auto server = Start(TlsMode::kOnly);
  TlsFiles files = Client(clients_, "anna");
  EXPECT_TRUE(IsServed(files));
  files.authority = clients_.path();  // which has not issued the server's
  EXPECT_FALSE(IsServed(files));
}

TEST_F(TlsTest, NewAuthoritiesCountWithoutARestart) {
  const auto server = Start(TlsMode::kOnly);
  const TlsFiles files = Client(strangers_, "new");
  EXPECT_FALSE(IsServed(files));
  std::ofstream(all_, std::ios::app) << std::ifstream(strangers_.path()).rdbuf();
  while (!IsServed(files)) absl::SleepFor(absl::Milliseconds(100));
}

TEST_F(TlsTest, AnExpiredCertificateIsReplacedWithoutARestart) {
  auto server = TryStart(TlsMode::kOnly, 5);
  // On a busy machine, the certificate can expire before the server has read it.
  if (!server.ok()) server = TryStart(TlsMode::kOnly, 30);
  ASSERT_THAT(server, IsOk());
  const TlsFiles client = Client(clients_, "anna");
  while (IsServed(client)) absl::SleepFor(absl::Milliseconds(100));
  replicas_.Issue("server", kHere);
  while (!IsServed(client)) absl::SleepFor(absl::Milliseconds(100));
}

// One that breaks right after its handshake, while the server has something to say.
TEST_F(TlsTest, ABrokenConnectionHarmsNobodyElse) {
  const auto server = Start(TlsMode::kOnly);
  const TlsFiles files = Client(clients_, "anna");
  for (const char* const broken :
       {"\x17\x03\x03\x00\x05wrong", "\x15\x03\x03\x00\x02\x02\x28", "?"}) {
    TlsSession client(TlsContext::Open(files, TlsContext::Use::kPeer).value()->Get(), "127.0.0.1");
    const TcpSocket socket =
        TcpSocket::Connect(FindAddresses(port_.address(), AI_NUMERICHOST)->front()).value();
    const auto await = [&socket](short events) {
      pollfd one{.fd = socket.fd(), .events = events, .revents = 0};
      EXPECT_EQ(poll(&one, 1, -1), 1);
    };
    const auto send_all = [&](std::string bytes) {
      client.TakeOutput(bytes);
      await(POLLOUT);
      EXPECT_EQ(send(socket.fd(), bytes.data(), bytes.size(), MSG_NOSIGNAL),
                static_cast<ssize_t>(bytes.size()));
    };
    std::string text;
    char received[4096];
    while (!client.is_established()) {
      send_all("");
      await(POLLIN);
      const ssize_t size = recv(socket.fd(), received, sizeof(received), 0);
      ASSERT_GT(size, 0);
      ASSERT_TRUE(client.Decrypt({received, static_cast<size_t>(size)}, text));
    }
    send_all("");
    await(POLLIN);  // the server speaks first
    // A ping, which the server wants to answer.
    client.Encrypt(
        absl::string_view("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\4\0\0\0\0\0"
                          "\0\0\x08\6\0\0\0\0\0pingpong",
                          24 + 9 + 17));
    std::string bytes;
    client.TakeOutput(bytes);
    send_all(bytes + std::string(broken, broken[0] == '?' ? 1 : 5 + broken[4]));
  }
  EXPECT_TRUE(IsServed(files));
}

// What docs/security.md tells an operator to type.
TEST_F(TlsTest, TheHandbooksCommandsMakeCertificatesThatAreLetIn) {
  if (std::system("command -v openssl >/dev/null") != 0) GTEST_SKIP() << "no openssl here";
  const std::string folder = directory_.path() + "/handbook";
  std::filesystem::create_directory(folder);
  const std::string handbook = absl::StrCat(std::getenv("TEST_SRCDIR"), "/",
                                            std::getenv("TEST_WORKSPACE"), "/docs/security.md");
  const std::string typed =
      absl::StrCat("cd ", folder, " && sed -n '/^openssl req/,/^```/p' ", handbook,
                   " | sed '/^```/d; s/10.0.0.1/127.0.0.1/' | bash -e 2>log");
  ASSERT_EQ(std::system(typed.c_str()), 0) << std::ifstream(folder + "/log").rdbuf();
  // Python 3.13 and later verify this strictly by default.
  const std::string verify = absl::StrCat(
      "cd ", folder, " && openssl verify -x509_strict -CAfile replicas.pem replica-1.pem");
  EXPECT_EQ(std::system(verify.c_str()), 0);
  const auto files = [&](const char* authority, const char* name) {
    return TlsFiles{.authority = absl::StrCat(folder, "/", authority, ".pem"),
                    .certificate = absl::StrCat(folder, "/", name, ".pem"),
                    .key = absl::StrCat(folder, "/", name, ".key")};
  };
  const ServerTls tls = {.mode = TlsMode::kOnly,
                         .files = files("authorities", "replica-1"),
                         .peer_authority = folder + "/replicas.pem"};
  ASSERT_THAT(tls.Validate(), IsOk());
  const auto server =
      GrpcServer::Start({.listen = port_.address(), .port = TcpSocket::Port::kShared, .tls = tls},
                        {ServiceMethods(v1::Cluster::service_full_name())});
  ASSERT_THAT(server, IsOk());
  EXPECT_TRUE(IsServed(files("replicas", "anna")));
  EXPECT_TRUE(IsServed(files("replicas", "dashboard")));
  EXPECT_FALSE(IsServed({}));
}

TEST_F(TlsTest, WrongFilesAreNamed) {
  const TlsFiles good = Client(clients_, "anna");
  EXPECT_THAT(good.Validate(), IsOk());
  EXPECT_THAT(TlsFiles().Validate(), IsOk());
  const auto refuses = [](const TlsFiles& files, const std::string& what) {
    EXPECT_THAT(files.Validate(), StatusIs(absl::StatusCode::kInvalidArgument, HasSubstr(what)));
  };
  TlsFiles files = good;
  files.key.clear();
  refuses(files, "tls-key: required");
  files.key = Client(clients_, "berta").key;
  refuses(files, "tls-key: the private key in");
  files.key = good.certificate;
  refuses(files, "tls-key: no unencrypted PEM private key found");
  files = good;
  files.authority = "/no/such.pem";
  refuses(files, "tls-ca: cannot read /no/such.pem: No such file");
  files.authority = good.key;
  refuses(files, "tls-ca: no PEM certificate found");
  files = clients_.Issue("late", kHere, -60);
  files.authority = good.authority;
  refuses(files, "tls-cert: expired or not yet valid");
}

TEST_F(TlsTest, ATokenIsOneLineAndNeverShown) {
  TlsFiles files = {.authority = replicas_.path(), .token = directory_.path() + "/token"};
  EXPECT_THAT(files.Validate(),
              StatusIs(absl::StatusCode::kInvalidArgument, HasSubstr(files.token)));
  for (const char* const end : {"", "\n", "\r\n", " \n\n"}) {
    std::ofstream(files.token) << "eyJ0.a-b_c~d+e/f==" << end;
    EXPECT_THAT(files.Validate(), IsOk());
  }
  EXPECT_THAT(TlsFiles{.token = files.token}.Validate(),
              StatusIs(absl::StatusCode::kInvalidArgument, HasSubstr("only sent over TLS")));
  for (const char* const text :
       {"", "\n", "secret secret", "secret\nsecret", "\"secret\"", "secret\xC3\xA9"}) {
    SCOPED_TRACE(text);
    std::ofstream(files.token) << text;
    const absl::Status status = files.Validate();
    EXPECT_THAT(status, StatusIs(absl::StatusCode::kInvalidArgument,
                                 HasSubstr("token-file: the file must contain one token")));
    EXPECT_THAT(std::string(status.message()), ::testing::Not(HasSubstr("secret")));
  }
}

TEST_F(TlsTest, AReplicasCertificateIsOneOfItsAuthority) {
  const auto chain_of = [](const TlsFiles& files) {
    std::ostringstream text;
    text << std::ifstream(files.certificate).rdbuf();
    return text.str();
  };
  const auto is_replica = [](const std::string& peer_ca, const std::string& chain) {
    return ReplicaVerifier(peer_ca).Verify({.chain = chain}).ok();
  };
  EXPECT_TRUE(is_replica(replicas_.path(), chain_of(replicas_.Issue("r1", kHere))));
  EXPECT_FALSE(is_replica(replicas_.path(), chain_of(replicas_.Issue("old", kHere, -60))));
  EXPECT_FALSE(is_replica(replicas_.path(), chain_of(clients_.Issue("r1", kHere))))
      << "whatever name it bears";
  EXPECT_FALSE(is_replica(replicas_.path(), ""));
  EXPECT_FALSE(is_replica("/no/such.pem", chain_of(replicas_.Issue("r2", kHere))));
}

}  // namespace
}  // namespace blixard::rpc
