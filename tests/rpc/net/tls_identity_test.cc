// Trust anchors, replica identity and handshake errors.
#include <gmock/gmock.h>
#include <grpcpp/grpcpp.h>
#include <gtest/gtest.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include <cstdio>
#include <fstream>
#include <memory>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "rpc/net/certificates.h"
#include "rpc/net/channel.h"
#include "rpc/net/replica_verifier.h"
#include "rpc/net/tls.h"
#include "rpc/net/tls_context.h"
#include "rpc/net/tls_session.h"
#include "rpc/net/watched_file.h"
#include "rpc/proto/cluster.grpc.pb.h"
#include "tests/raft/storage/volatile_directory.h"
#include "tests/rpc/net/test_authority.h"

namespace blixard::rpc {
namespace {

using ::testing::HasSubstr;

constexpr char kLoopback[] = "IP:127.0.0.1";

TlsFiles Trusting(const std::string& ca, TlsFiles files) {
  files.authority = ca;
  return files;
}

std::shared_ptr<SSL_CTX> ClientContext(const TlsFiles& files) {
  return TlsContext::Open(files, TlsContext::Use::kPeer).value()->Get();
}

std::string Transfer(TlsSession& from, TlsSession& to) {
  std::string bytes;
  std::string text;
  from.TakeOutput(bytes);
  to.Decrypt(bytes, text);
  return text;
}

// Both ends of an in-memory connection, after the handshake.
struct Handshake {
  Handshake(const std::shared_ptr<SSL_CTX>& client_context, const TlsFiles& server_files)
      : client(client_context, "127.0.0.1"),
        server(
            TlsContext::Open(server_files, TlsContext::Use::kGrpcWithCertificate).value()->Get()) {
    for (int round = 0; round < 3; ++round) {
      Transfer(client, server);
      Transfer(server, client);
    }
  }

  bool ok() const { return client.is_established() && server.is_established(); }

  TlsSession client;
  TlsSession server;
};

bool ChannelAccepts(const TlsFiles& client, const TlsFiles& server_files) {
  grpc::SslServerCredentialsOptions options;
  options.pem_key_cert_pairs = {
      {ReadSmallFile(server_files.key).value(), ReadSmallFile(server_files.certificate).value()}};
  v1::Cluster::Service unimplemented;
  grpc::ServerBuilder builder;
  int port = 0;
  builder.AddListeningPort("127.0.0.1:0", grpc::SslServerCredentials(options), &port);
  builder.RegisterService(&unimplemented);
  const auto server = builder.BuildAndStart();
  const auto stub =
      v1::Cluster::NewStub(MakeChannel(absl::StrCat("127.0.0.1:", port), Proxy::kNever, client));
  grpc::ClientContext context;
  v1::ReplicaStatus response;
  return stub->GetStatus(&context, {}, &response).error_code() == grpc::StatusCode::UNIMPLEMENTED;
}

class TlsIdentityTest : public ::testing::Test {
 protected:
  std::string Bundle(const std::vector<std::string>& paths) {
    const std::string path = absl::StrCat(directory_.path(), "/bundle", ++bundles_);
    std::ofstream file(path);
    for (const std::string& part : paths) file << ReadSmallFile(part).value();
    return path;
  }

  // The verdict of a replica, which must be the same for callers, peer links and gRPC channels.
  bool IsReplica(const std::string& peer_ca, const TlsFiles& files) {
    const TlsFiles remote = Trusting(all_, files);
    const Handshake inbound(ClientContext(remote), local_);
    EXPECT_TRUE(inbound.ok()) << inbound.server.error();
    const bool verdict = ReplicaVerifier(peer_ca).Verify(CertificateOf(inbound.server.get())).ok();
    const TlsFiles to_peers = ServerTls{.files = local_, .peer_authority = peer_ca}.ToPeers();
    EXPECT_EQ(Handshake(ClientContext(to_peers), remote).ok(), verdict) << files.certificate;
    EXPECT_EQ(ChannelAccepts(to_peers, remote), verdict) << files.certificate;
    return verdict;
  }

  const VolatileDirectory directory_;
  int bundles_ = 0;
  const TestAuthority root_{directory_.path(), "root"};
  const TestAuthority other_root_{directory_.path(), "other-root"};
  const TestAuthority replicas_{directory_.path(), "replicas", &root_};
  const TestAuthority clients_{directory_.path(), "clients", &root_};
  const std::string all_ = Bundle({root_.path(), other_root_.path()});
  const TlsFiles local_ = Trusting(all_, replicas_.Issue("local", kLoopback));
};

TEST_F(TlsIdentityTest, SharedRootDoesNotMakeClientsReplicas) {
  for (const std::string& ca :
       {replicas_.path(), Bundle({replicas_.path(), root_.path()}), root_.path()}) {
    SCOPED_TRACE(ca);
    EXPECT_TRUE(IsReplica(ca, replicas_.Issue("peer", kLoopback)));
    EXPECT_FALSE(IsReplica(ca, clients_.Issue("printer", kLoopback)));
    EXPECT_FALSE(IsReplica(ca, clients_.Issue("claim", "IP:127.0.0.1,URI:blixard:replica")));
  }
}

TEST_F(TlsIdentityTest, ParentOfListedIntermediateIssuesNoReplicas) {
  const TlsFiles direct = root_.Issue("direct", kLoopback);
  EXPECT_FALSE(IsReplica(Bundle({replicas_.path(), root_.path()}), direct));
  EXPECT_TRUE(IsReplica(root_.path(), direct));
  EXPECT_TRUE(IsReplica(Bundle({replicas_.path(), root_.path(), direct.certificate}), direct));
}

TEST_F(TlsIdentityTest, IssuerIsIdentifiedByKeyNotName) {
  const VolatileDirectory elsewhere;
  const TestAuthority namesake(elsewhere.path(), "replicas", &root_);
  EXPECT_FALSE(IsReplica(root_.path(), namesake.Issue("peer", kLoopback)));
}

TEST_F(TlsIdentityTest, ClientCertificateOfReplicaCaIsNoReplica) {
  const std::string ca = replicas_.path();
  EXPECT_FALSE(IsReplica(ca, replicas_.Issue("role", "IP:127.0.0.1,URI:blixard:viewer")));
  EXPECT_FALSE(IsReplica(ca, replicas_.Issue("typo", "IP:127.0.0.1,URI:blixard:veiwer")));
  EXPECT_FALSE(IsReplica(ca, replicas_.Issue("usage", kLoopback, 3600, "clientAuth")));
  EXPECT_TRUE(IsReplica(ca, replicas_.Issue("both", kLoopback, 3600, "clientAuth,serverAuth")));
}

TEST_F(TlsIdentityTest, RotationBundleAcceptsOldAndNewCas) {
  const TestAuthority next(directory_.path(), "next", &root_);
  const std::string ca = Bundle({replicas_.path(), next.path(), all_});
  for (const TestAuthority* issuer : {&replicas_, &next, &other_root_}) {
    EXPECT_TRUE(IsReplica(ca, issuer->Issue("peer", kLoopback))) << issuer->path();
  }
  EXPECT_FALSE(IsReplica(other_root_.path(), replicas_.Issue("retired", kLoopback)));
}

TEST_F(TlsIdentityTest, RemovingCaInvalidatesCachedResult) {
  const std::string ca = Bundle({replicas_.path(), other_root_.path()});
  ReplicaVerifier verifier(ca);
  const ShownCertificate peer = {.chain = ReadSmallFile(local_.certificate).value()};
  ASSERT_TRUE(verifier.Verify(peer).ok());
  std::ofstream(ca) << ReadSmallFile(other_root_.path()).value();
  while (verifier.Verify(peer).ok()) absl::SleepFor(absl::Milliseconds(50));
}

TEST_F(TlsIdentityTest, ClientVerifiesServerAgainstIntermediate) {
  const TlsFiles client = Trusting(replicas_.path(), clients_.Issue("anna", "URI:blixard:viewer"));
  EXPECT_TRUE(ChannelAccepts(client, local_));
  EXPECT_FALSE(ChannelAccepts(client, clients_.Issue("sibling", kLoopback)));
  EXPECT_FALSE(ChannelAccepts(client, replicas_.Issue("misnamed", "DNS:replica.invalid")));
  EXPECT_FALSE(ChannelAccepts(client, replicas_.Issue("expired", kLoopback, -60)));
  EXPECT_TRUE(Handshake(ClientContext(client), Trusting(clients_.path(), local_)).ok());
  EXPECT_FALSE(Handshake(ClientContext(client), Trusting(replicas_.path(), local_)).ok());
}

TEST_F(TlsIdentityTest, ExpiriesCoverTheWholeChainAndEachCaOnce) {
  const TestAuthority brief(directory_.path(), "brief", &root_, 60);
  const std::string chain =
      ReadSmallFile(brief.Issue("leaf", kLoopback, 365L * 86'400).certificate).value();
  const std::string root = ReadSmallFile(root_.path()).value();
  const std::vector<CertificateExpiry> expiries = ListExpiries(chain, root + root);
  ASSERT_EQ(expiries.size(), 3U);
  EXPECT_EQ(expiries[0].name, "certificate \"brief\"");
  EXPECT_EQ(expiries[0].expires_at - expiries[0].warn_at, absl::Hours(2));
  EXPECT_TRUE(expiries[1].is_authority);
  EXPECT_EQ(expiries[2].expires_at - expiries[2].warn_at, absl::Hours(14 * 24));
}

TEST_F(TlsIdentityTest, ExpiredCaMattersOnlyWhenUsed) {
  const TestAuthority expired(directory_.path(), "expired", &root_, -60);
  const TlsFiles files = Trusting(Bundle({expired.path(), all_}), local_);
  ASSERT_TRUE(files.Validate().ok());
  EXPECT_TRUE(Handshake(ClientContext(files), files).ok());
  EXPECT_FALSE(ChannelAccepts(files, expired.Issue("orphan", kLoopback)));
  EXPECT_FALSE(Trusting(expired.path(), local_).Validate().ok());
  EXPECT_FALSE(Trusting(all_, expired.Issue("orphan", kLoopback)).Validate().ok());
}

TEST_F(TlsIdentityTest, ConnectionExpiresWithEarliestCertificateOfChain) {
  const TestAuthority brief(directory_.path(), "brief", &root_, 1800);
  const Handshake ends(ClientContext(Trusting(all_, brief.Issue("anna", ""))), local_);
  EXPECT_EQ(CertificateOf(ends.server.get()).expires_at,
            ListExpiries("", ReadSmallFile(brief.path()).value()).at(0).expires_at);
}

TEST_F(TlsIdentityTest, BothSidesReportWhyHandshakeFailed) {
  const TlsFiles server_only = Trusting(all_, replicas_.Issue("a", kLoopback, 3600, "serverAuth"));
  const Handshake usage(ClientContext(server_only), local_);
  EXPECT_THAT(usage.server.error(), HasSubstr("clientAuth"));
  EXPECT_EQ(usage.client.error(), "rejected by the remote side: unsupported certificate");
  const Handshake name(ClientContext(local_),
                       Trusting(all_, replicas_.Issue("b", "DNS:b.invalid")));
  EXPECT_THAT(name.client.error(), HasSubstr("IP address mismatch"));
  EXPECT_EQ(name.server.error(), "rejected by the remote side: bad certificate");
}

TEST_F(TlsIdentityTest, SessionCarriesLargeMessagesAndClosesWithoutError) {
  Handshake ends(ClientContext(local_), local_);
  for (const std::string& text : {std::string(1 << 20, 'x'), std::string("small")}) {
    ends.client.Encrypt(text);
    EXPECT_TRUE(Transfer(ends.client, ends.server) == text);
  }
  SSL_shutdown(const_cast<SSL*>(ends.client.get()));
  Transfer(ends.client, ends.server);
  std::string text;
  EXPECT_FALSE(ends.server.Decrypt("", text));
  EXPECT_EQ(ends.server.error(), "");
}

TEST_F(TlsIdentityTest, CiphersProhibitedByHttp2AreRejected) {
  const auto context = ClientContext(local_);
  SSL_CTX_set_max_proto_version(context.get(), TLS1_2_VERSION);
  SSL_CTX_set_cipher_list(context.get(), "ECDHE-ECDSA-AES128-SHA");
  EXPECT_EQ(Handshake(context, local_).server.error(), "no shared cipher");
  SSL_CTX_set_cipher_list(context.get(), "ECDHE-ECDSA-AES128-GCM-SHA256");
  EXPECT_TRUE(Handshake(context, local_).ok());
}

TEST_F(TlsIdentityTest, CrlRejectsALeafOrAnIntermediateAtBothEnds) {
  const TlsFiles remote = Trusting(all_, replicas_.Issue("remote", kLoopback));
  const auto numbered = [&](long number, long reason) {
    return replicas_.Crl({remote.certificate}, {.number = number, .reason = reason});
  };
  const std::string release = numbered(2, CRL_REASON_REMOVE_FROM_CRL);
  const std::string other = replicas_.Issue("other", kLoopback).certificate;
  struct Case {
    std::string crl;
    bool is_accepted;
  };
  for (const Case& c : std::vector<Case>{
           {replicas_.Crl({}), true},
           {release + numbered(1, CRL_REASON_CERTIFICATE_HOLD), true},
           {numbered(3, CRL_REASON_CERTIFICATE_HOLD) + release, false},
           {numbered(1, CRL_REASON_KEY_COMPROMISE) + release, false},
           {clients_.Crl({other, remote.certificate}, {.is_indirect = true}), false},
           {clients_.Crl({remote.certificate}), true},  // the same serial of another CA
           {clients_.Crl({}) + replicas_.Crl({remote.certificate}), false},
           {root_.Crl({replicas_.path()}), false}}) {
    TlsFiles local = local_;
    local.crl = absl::StrCat(directory_.path(), "/crl", ++bundles_);
    SCOPED_TRACE(local.crl);
    std::ofstream(local.crl) << c.crl;
    const TlsFiles to_peers =
        ServerTls{.files = local, .peer_authority = replicas_.path()}.ToPeers();
    EXPECT_EQ(Handshake(ClientContext(remote), local).ok(), c.is_accepted);
    EXPECT_EQ(Handshake(ClientContext(to_peers), remote).ok(), c.is_accepted);
    EXPECT_EQ(ChannelAccepts(to_peers, remote), c.is_accepted);
  }
}

TEST_F(TlsIdentityTest, CrlFileMustBeComplete) {
  TlsFiles files = local_;
  files.crl = directory_.path() + "/crl";
  EXPECT_THAT(files.Validate().ToString(), HasSubstr("tls-crl: cannot read"));
  const std::string crl = replicas_.Crl({});
  for (const std::string& text :
       {std::string(), ReadSmallFile(root_.path()).value(), crl + crl.substr(0, crl.size() / 2)}) {
    std::ofstream(files.crl) << text;
    EXPECT_THAT(files.Validate().ToString(), HasSubstr("tls-crl: ")) << text;
  }
}

TEST_F(TlsIdentityTest, OnlyACompleteRenewalCountsAsAChange) {
  const TlsFiles files = Trusting(all_, replicas_.Issue("own", kLoopback));
  const TlsFiles next = replicas_.Issue("next", kLoopback);
  TlsFilesWatch watch(files);
  const auto credentials = ChannelCredentials(files);
  EXPECT_FALSE(watch.HasChanged());
  ASSERT_EQ(std::rename(next.key.c_str(), files.key.c_str()), 0);
  EXPECT_FALSE(watch.HasChanged()) << "the key does not match the certificate yet";
  EXPECT_EQ(ChannelCredentials(files), credentials);
  ASSERT_EQ(std::rename(next.certificate.c_str(), files.certificate.c_str()), 0);
  EXPECT_TRUE(watch.HasChanged());
  EXPECT_FALSE(watch.HasChanged());
  EXPECT_NE(ChannelCredentials(files), credentials);
}

TEST_F(TlsIdentityTest, CloseEndsTheSessionWithoutAnError) {
  Handshake ends(ClientContext(local_), local_);
  ends.server.Close();
  Transfer(ends.server, ends.client);
  EXPECT_EQ(SSL_get_shutdown(ends.client.get()), SSL_RECEIVED_SHUTDOWN);
  EXPECT_EQ(ends.client.error(), "");
}

}  // namespace
}  // namespace blixard::rpc
