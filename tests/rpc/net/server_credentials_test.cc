#include "rpc/net/server_credentials.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <fstream>
#include <string>
#include <thread>

#include "rpc/net/x509.h"
#include "tests/raft/storage/volatile_directory.h"
#include "tests/rpc/net/test_authority.h"

namespace blixard::rpc {
namespace {

TEST(WatchedFileTest, FailedLoadIsRetriedAlthoughTheFileIsUnchanged) {
  const VolatileDirectory directory;
  const std::string path = directory.path() + "/file";
  std::atomic<bool> fails = false;
  const auto parse = [&](absl::string_view text) -> absl::StatusOr<std::string> {
    if (fails) return absl::InvalidArgumentError("not yet valid");
    return std::string(text);
  };
  std::ofstream(path) << "old";
  const auto file = WatchedFile<std::string>::Open(path, parse).value();
  fails = true;
  std::ofstream(path) << "new";
  EXPECT_EQ(FileWatch::CheckAll({path}, FileWatch::Reload::kNow),
            (FileErrors{{path, "not yet valid"}}));
  EXPECT_EQ(*file->Get(), "old");
  fails = false;
  const std::jthread poller([&] {
    while (!FileWatch::CheckAll({path}, FileWatch::Reload::kIfDue).empty())
      std::this_thread::sleep_for(std::chrono::milliseconds(10));
  });
  while (*file->Get() != "new") {
    EXPECT_TRUE(WatchedFile<std::string>::Open(path, parse).ok());
    std::this_thread::sleep_for(std::chrono::milliseconds(10));
  }
}

TEST(ServerCredentialsTest, InvalidFileIsReportedAndHoldsBackNoOther) {
  const VolatileDirectory directory;
  const TestAuthority ca(directory.path(), "ca");
  ServerTls tls = {
      .mode = TlsMode::kOnly, .files = ca.Issue("own", ""), .peer_authority = ca.path()};
  tls.files.authority = ca.path();
  tls.files.crl = directory.path() + "/crl";
  std::ofstream(tls.files.crl) << ca.Crl({});
  const auto credentials = ServerCredentials::Open(tls).value();
  const auto listener = TlsContext::Open(tls.files, TlsContext::Use::kGrpc).value();
  TlsFilesWatch channels(tls.files);
  const std::string authorities = ReadSmallFile(ca.path()).value();

  std::ofstream(tls.files.crl) << "invalid";
  EXPECT_FALSE(channels.HasChanged());
  const std::string renewed = ReadSmallFile(ca.Issue("own", "DNS:renewed").certificate).value();
  EXPECT_TRUE(channels.HasChanged());
  std::ofstream(ca.path()) << authorities << authorities.substr(0, 100);
  EXPECT_THAT(ReloadCredentials(tls, FileWatch::Reload::kNow),
              testing::ElementsAre(testing::Key(ca.path()), testing::Key(tls.files.crl)));
  EXPECT_EQ(ToPem(SSL_CTX_get0_certificate(listener->Get().get())), renewed);
  EXPECT_EQ(credentials->InUse().authorities, authorities);
  const auto new_link = TlsContext::Open(tls.ToPeers(), TlsContext::Use::kPeer);
  ASSERT_TRUE(new_link.ok()) << new_link.status();
  EXPECT_EQ((*new_link)->ChainInUse(), renewed);

  std::ofstream(tls.files.crl) << ca.Crl({});
  std::ofstream(ca.path()) << authorities << authorities;
  ca.Issue("own", "", -1);
  EXPECT_TRUE(channels.HasChanged());
  EXPECT_THAT(ReloadCredentials(tls, FileWatch::Reload::kNow),
              testing::ElementsAre(testing::Key(tls.files.certificate)));
  EXPECT_EQ(credentials->InUse().chain, renewed);
  EXPECT_EQ(credentials->InUse().peer_authorities, authorities + authorities);
}

}  // namespace
}  // namespace blixard::rpc
