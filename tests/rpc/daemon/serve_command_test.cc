// A replica as its starter sees it: its HTTP port, its log, and what it takes up on SIGHUP.
#include <gmock/gmock.h>
#include <google/protobuf/struct.pb.h>
#include <google/protobuf/util/json_util.h>
#include <grpcpp/grpcpp.h>
#include <gtest/gtest.h>
#include <signal.h>

#include <cstdlib>
#include <fstream>
#include <functional>
#include <iterator>
#include <optional>
#include <string>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/time/clock.h"
#include "rpc/daemon/child_process.h"
#include "rpc/daemon/reserved_port.h"
#include "rpc/net/channel.h"
#include "rpc/net/tls.h"
#include "rpc/proto/backup.grpc.pb.h"
#include "rpc/proto/cluster.grpc.pb.h"
#include "rpc/proto/membership.grpc.pb.h"
#include "rpc/proto/placement.grpc.pb.h"
#include "tests/raft/storage/volatile_directory.h"
#include "tests/rpc/conformance/raw_client.h"
#include "tests/rpc/monitoring/http_client.h"
#include "tests/rpc/net/test_authority.h"

namespace blixard::rpc {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;
using ::testing::StartsWith;

constexpr absl::Duration kPatience = absl::Seconds(60);

class ServeCommandTest : public ::testing::Test {
 protected:
  void Configure(const std::string& more) const {
    std::ofstream(config_) << "id = 1\npeer = [\"1=" << port_.address()
                           << "\"]\nreuse-port = true\ndata-dir = \"" << directory_.path()
                           << "/data\"\nhttp = \"" << http_.address() << "\"\n"
                           << more;
  }

  void Start(int shutdown_delay_ms = 0) {
    auto started = ChildProcess::Start(
        {absl::StrCat(std::getenv("TEST_SRCDIR"), "/", std::getenv("TEST_WORKSPACE"),
                      "/rpc/daemon/blixardd"),
         "serve", "--config", config_, absl::StrCat("--shutdown-delay-ms=", shutdown_delay_ms)},
        log_);
    ASSERT_TRUE(started.ok()) << started.status();
    process_.emplace(*std::move(started));
    AwaitLog("health and metrics at");
  }

  std::string Log() const {
    std::ifstream file(log_);
    return {std::istreambuf_iterator<char>(file), {}};
  }
  void AwaitLog(const std::string& text) const {
    const absl::Time deadline = absl::Now() + kPatience;
    while (!absl::StrContains(Log(), text) && absl::Now() < deadline) {
      absl::SleepFor(absl::Milliseconds(10));
    }
    ASSERT_THAT(Log(), HasSubstr(text));
  }

  std::string Get(const std::string& path, const TlsFiles& tls = {}) const {
    return Fetch(http_.address(), absl::StrCat("GET ", path, " HTTP/1.1\r\n\r\n"), tls);
  }

  void AwaitPage(const std::string& path, const std::string& text) const {
    const absl::Time deadline = absl::Now() + kPatience;
    while (!absl::StrContains(Get(path), text)) {
      ASSERT_LT(absl::Now(), deadline) << text << " is not in " << Get(path);
      absl::SleepFor(absl::Milliseconds(50));
    }
  }

  const VolatileDirectory directory_;
  const std::string config_ = directory_.path() + "/config";
  const std::string log_ = directory_.path() + "/log";
  const ReservedPort port_ = ReservedPort::Take().value();
  const ReservedPort http_ = ReservedPort::Take().value();
  std::optional<ChildProcess> process_;
};

TEST_F(ServeCommandTest, ShowsHealthAndMetrics) {
  Configure("");
  Start();
  const absl::Time deadline = absl::Now() + kPatience;
  while (!absl::StartsWith(Get("/readyz"), "HTTP/1.1 200") && absl::Now() < deadline) {
    absl::SleepFor(absl::Milliseconds(10));
  }
  EXPECT_THAT(Get("/readyz"), HasSubstr("reads: yes\nwrites: yes\n"));
  EXPECT_THAT(Get("/healthz"), StartsWith("HTTP/1.1 200"));
  const std::string metrics = Get("/metrics");
  EXPECT_THAT(metrics, HasSubstr("\nblixard_is_leader 1\n"));
  EXPECT_THAT(metrics, HasSubstr("\nblixard_replica_info{cluster_id=\"1\",replica_id=\"1\"} 1\n"));
  EXPECT_THAT(metrics, Not(HasSubstr("\nprocess_open_fds 0\n")));
  EXPECT_THAT(metrics, Not(HasSubstr("\nprocess_start_time_seconds 0\n")));
  process_->Signal(SIGTERM);
  EXPECT_EQ(process_->Wait(kPatience), 0) << Log();
}

TEST_F(ServeCommandTest, CountsTheChangesOfWhoAsksTooMuch) {
  Configure("client-calls-per-second = 1\n");
  Start();
  const auto client = v1::Placement::NewStub(MakeChannel(port_.address(), Proxy::kNever, {}));
  constexpr char kNone[] = "{reason=\"client_limit\"} 0\n";
  EXPECT_THAT(Get("/metrics"), HasSubstr(kNone));
  const absl::Time deadline = absl::Now() + kPatience;
  while (absl::StrContains(Get("/metrics"), kNone) && absl::Now() < deadline) {
    grpc::ClientContext context;
    v1::CreateVmResponse response;
    client->CreateVm(&context, {}, &response);
  }
  EXPECT_THAT(Get("/metrics"), Not(HasSubstr(kNone)));
}

TEST_F(ServeCommandTest, CallsOfEveryServiceCount) {
  Configure("client-calls-per-second = 1\n");
  Start();
  const auto channel = MakeChannel(port_.address(), Proxy::kNever, {});
  const auto status = [&](grpc::ClientContext& context) {
    v1::ReplicaStatus response;
    return v1::Cluster::NewStub(channel)->GetStatus(&context, {}, &response);
  };
  const auto members = [&](grpc::ClientContext& context) {
    v1::ListMembersResponse response;
    return v1::Membership::NewStub(channel)->ListMembers(&context, {}, &response);
  };
  const auto backup = [&](grpc::ClientContext& context) {
    const auto stream = v1::Backup::NewStub(channel)->Save(&context, {});
    for (v1::BackupPiece piece; stream->Read(&piece);) {
    }
    return stream->Finish();
  };
  const absl::Time deadline = absl::Now() + kPatience;
  for (const std::function<grpc::Status(grpc::ClientContext&)>& call :
       {std::function<grpc::Status(grpc::ClientContext&)>(status), {members}, {backup}}) {
    grpc::Status answer;
    do {
      grpc::ClientContext context;
      answer = call(context);
    } while (!absl::StrContains(answer.error_message(), "client-calls-per-second") &&
             absl::Now() < deadline);
    EXPECT_EQ(answer.error_code(), grpc::StatusCode::RESOURCE_EXHAUSTED) << answer.error_message();
  }
}

TEST_F(ServeCommandTest, WithTlsMetricsWantTheRoleViewer) {
  const TestAuthority replicas(directory_.path(), "replicas");
  const TlsFiles own = replicas.Issue("replica", "IP:127.0.0.1");
  const std::string tokens = directory_.path() + "/tokens";
  std::ofstream(tokens)
      << "2bb80d537b1da3e38bd30361aa855686bde0eacd7162fef6a25fe97bf527a25b viewer "
         "prometheus\n";  // SHA-256 of secret
  Configure(absl::StrCat("tokens = \"", tokens, "\"\ntls = \"only\"\ntls-ca = \"", replicas.path(),
                         "\"\ntls-peer-ca = \"", replicas.path(), "\"\ntls-cert = \"",
                         own.certificate, "\"\ntls-key = \"", own.key, "\"\n"));
  Start();
  const auto with = [&](const std::string& role) {
    TlsFiles files = replicas.Issue("client", role);
    files.authority = replicas.path();
    return files;
  };
  const TlsFiles nobody = {.authority = replicas.path()};
  EXPECT_THAT(Get("/healthz", nobody), StartsWith("HTTP/1.1 200"));
  EXPECT_THAT(Get("/metrics", nobody), StartsWith("HTTP/1.1 401"));
  EXPECT_THAT(Get("/metrics", with("URI:blixard:tenant:blue")), StartsWith("HTTP/1.1 403"));
  EXPECT_THAT(Get("/metrics", with("URI:blixard:viewer")), StartsWith("HTTP/1.1 200"));
  EXPECT_THAT(Get("/metrics", with("URI:blixard:operator")), StartsWith("HTTP/1.1 200"));
  const auto with_token = [&](const std::string& token) {
    return Fetch(http_.address(),
                 absl::StrCat("GET /metrics HTTP/1.1\r\nAuthorization: Bearer ", token, "\r\n\r\n"),
                 nobody);
  };
  EXPECT_THAT(with_token("secret"), StartsWith("HTTP/1.1 200"));
  EXPECT_THAT(with_token("secrets"), StartsWith("HTTP/1.1 401"));
}

TEST_F(ServeCommandTest, TakesUpNewSettingsWhileItRuns) {
  Configure("log-format = \"json\"\n");
  Start();
  Configure("log-format = \"json\"\nlog-level = \"warning\"\nsnapshot-log-mib = 128\n");
  process_->Signal(SIGHUP);
  AwaitLog("snapshot-log-mib=128 takes effect after a restart");
  EXPECT_THAT(Log(), Not(HasSubstr("log-level: done"))) << "which is no warning";
  Configure("log-format = \"json\"\nsnapshot-log-mib = 0\n");
  process_->Signal(SIGHUP);
  AwaitLog("reload failed, keeping the current settings: ");
  process_->Signal(SIGTERM);
  EXPECT_EQ(process_->Wait(kPatience), 0) << Log();
  for (const absl::string_view line : absl::StrSplit(Log(), '\n', absl::SkipEmpty())) {
    google::protobuf::Struct record;
    ASSERT_TRUE(google::protobuf::util::JsonStringToMessage(std::string(line), &record).ok())
        << line;
    for (const char* const name : {"time", "level", "source", "message"}) {
      EXPECT_EQ(record.fields().count(name), 1u) << name << " in " << line;
    }
  }
}

RawClient::Response CheckHealth(RawClient& client, const std::string& service) {
  const std::string request = std::string{'\n', static_cast<char>(service.size())} + service;
  return client.Call("", Framed(request), {{":path", "/grpc.health.v1.Health/Check"}});
}

TEST_F(ServeCommandTest, ChecksEveryServiceAndCountsCallsByMethodAndCode) {
  Configure("");
  Start();
  RawClient client(port_.address());
  client.SendPreface();
  EXPECT_EQ(CheckHealth(client, "blixard.v1.Nodes").body, Framed("\x08\x01"));
  EXPECT_EQ(CheckHealth(client, "blixard.v1.Operations").body, Framed("\x08\x01"));
  CheckHealth(client, "other");
  client.Call("Missing", Framed(""));
  AwaitPage("/metrics", R"(blixard_calls_total{method="unknown",code="UNIMPLEMENTED"} 1)");
  AwaitPage("/metrics", R"({method="grpc.health.v1.Health/Check",code="OK"} 2)");
  AwaitPage("/metrics", R"({method="grpc.health.v1.Health/Check",code="NOT_FOUND"} 1)");
}

TEST_F(ServeCommandTest, ServesOnWhileUnreadyAfterSigterm) {
  Configure("");
  Start(600'000);
  AwaitPage("/readyz", "reads: yes");
  process_->Signal(SIGTERM);
  AwaitPage("/readyz", "shutting down");
  RawClient client(port_.address());
  client.SendPreface();
  EXPECT_EQ(CheckHealth(client, "reads").body, Framed("\x08\x02"));
  EXPECT_EQ(client.Call("", Framed(""), {{":path", "/blixard.v1.Placement/ListVms"}}).outcome, "0");
  EXPECT_THAT(client.Call("", Framed(""), {{":path", "/blixard.v1.Cluster/GetStatus"}}).body,
              HasSubstr("shutting down"));
  AwaitPage("/metrics", "\nblixard_ready 0");
  process_->Signal(SIGKILL);
}

TEST_F(ServeCommandTest, AnnouncesItsShutdownWithAFirstGoAway) {
  Configure("");
  Start(250);
  RawClient client(port_.address());
  client.SendPreface();
  ASSERT_TRUE(client.Sync());
  process_->Signal(SIGTERM);
  EXPECT_THAT(client.AwaitFrame(NGHTTP2_GOAWAY).value().payload, StartsWith("\x7f\xff\xff\xff"));
  EXPECT_TRUE(client.AwaitFrame(NGHTTP2_GOAWAY).has_value());
  EXPECT_EQ(process_->Wait(kPatience), 0) << Log();
}

}  // namespace
}  // namespace blixard::rpc
