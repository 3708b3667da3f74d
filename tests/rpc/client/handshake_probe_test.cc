// Clients whose TLS settings do not match the replicas' fail early and name the flags.
#include "rpc/client/handshake_probe.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <memory>
#include <string>
#include <vector>

#include "rpc/client/membership_client.h"
#include "rpc/client/placement_client.h"
#include "rpc/daemon/reserved_port.h"
#include "rpc/server/grpc_server.h"
#include "tests/raft/storage/volatile_directory.h"
#include "tests/rpc/net/test_authority.h"

namespace blixard::rpc {
namespace {

class HandshakeProbeTest : public ::testing::Test {
 protected:
  // Returns the address of a new server without services.
  std::string Serve(TlsMode mode, const std::string& names = "IP:127.0.0.1") {
    ports_.push_back(ReservedPort::Take().value());
    ServerTls tls = {.mode = mode};
    if (mode != TlsMode::kOff) tls.files = Certified(ca_, names);
    servers_.push_back(
        GrpcServer::Start(
            {.listen = ports_.back().address(), .port = TcpSocket::Port::kShared, .tls = tls}, {})
            .value());
    return ports_.back().address();
  }

  TlsFiles Certified(const TestAuthority& issuer, const std::string& names = "") {
    TlsFiles files = issuer.Issue("leaf" + std::to_string(++issued_), names);
    files.authority = ca_.path();
    return files;
  }

  static std::string Probe(const std::string& address, const TlsFiles& tls) {
    return ProbeHandshake(address, tls, std::atomic<bool>(false));
  }

  static absl::Status Read(const ClientOptions& options) {
    return PlacementClient::Create(options).value()->Ask(v1::ListNodesRequest()).status();
  }

  const VolatileDirectory directory_;
  const TestAuthority ca_{directory_.path(), "ca"};
  const TestAuthority other_ca_{directory_.path(), "other"};
  int issued_ = 0;
  std::vector<ReservedPort> ports_;
  std::vector<std::unique_ptr<GrpcServer>> servers_;
};

TEST_F(HandshakeProbeTest, EveryClientFailsBeforeItsTimeoutAndNamesTheFlags) {
  TlsFiles wrong_ca = Certified(ca_);
  wrong_ca.authority = other_ca_.path();
  struct Case {
    std::vector<std::string> endpoints;
    TlsFiles tls;
    std::string advice;
  };
  const std::vector<std::string> secured = {Serve(TlsMode::kOnly), Serve(TlsMode::kOnly)};
  for (const Case& c : std::vector<Case>{
           {secured, {}, "requires TLS; set --tls-ca"},
           {secured, wrong_ca, "check --tls-ca"},
           {secured, Certified(other_ca_), "check --tls-cert"},
           {{Serve(TlsMode::kOnly, "DNS:elsewhere.invalid")}, Certified(ca_), "lists this address"},
           {{Serve(TlsMode::kOff)}, Certified(ca_), "does not use TLS"}}) {
    const auto client = PlacementClient::Create({.endpoints = c.endpoints, .tls = c.tls}).value();
    for (const absl::Status& status :
         {client->Ask(v1::ListNodesRequest()).status(), client->Ask(v1::CreateVmRequest()).status(),
          client->Watch({}, [](const v1::WatchResponse&) { return false; }),
          MembershipClient(c.endpoints, absl::Seconds(30), c.tls).Promote(2)}) {
      EXPECT_TRUE(absl::IsUnavailable(status)) << status;
      EXPECT_THAT(std::string(status.message()),
                  ::testing::AllOf(::testing::StartsWith(kHandshakeErrorPrefix),
                                   ::testing::HasSubstr(c.advice)));
    }
  }
}

TEST_F(HandshakeProbeTest, MatchingSettingsAndStoppedReplicasAreNotBlamed) {
  EXPECT_EQ(Probe(Serve(TlsMode::kOnly), Certified(ca_)), "");
  EXPECT_EQ(Probe(Serve(TlsMode::kBoth), {}), "");
  const std::string plaintext = Serve(TlsMode::kOff);
  EXPECT_EQ(Probe(plaintext, {}), "");
  servers_.clear();
  EXPECT_EQ(Probe(plaintext, {}), "");
  EXPECT_EQ(Probe(plaintext, Certified(ca_)), "");
}

TEST_F(HandshakeProbeTest, ClientKeepsTryingWhileOneEndpointMayStillWork) {
  const ReservedPort stopped = ReservedPort::Take().value();
  const std::string secured = Serve(TlsMode::kOnly);
  EXPECT_TRUE(absl::IsUnimplemented(Read({.endpoints = {secured, Serve(TlsMode::kOff)}})));
  EXPECT_TRUE(absl::IsDeadlineExceeded(
      Read({.endpoints = {secured, stopped.address()}, .call_timeout = absl::Seconds(1)})));
}

}  // namespace
}  // namespace blixard::rpc
