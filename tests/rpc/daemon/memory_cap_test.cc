// blixardd under a limit on its data segment (RLIMIT_DATA).
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/resource.h>

#include <cstddef>
#include <cstdlib>
#include <fstream>
#include <iterator>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "rpc/daemon/child_process.h"
#include "rpc/daemon/reserved_port.h"
#include "tests/raft/storage/volatile_directory.h"
#include "tests/rpc/conformance/raw_client.h"

namespace blixard::rpc {
namespace {

constexpr size_t kMebibyte = size_t{1} << 20;

class MemoryCapTest : public ::testing::Test {
 protected:
  void StartWithHeadroom(size_t bytes, const std::string& log_format = "text") {
    const std::string program = absl::StrCat(std::getenv("TEST_SRCDIR"), "/",
                                             std::getenv("TEST_WORKSPACE"), "/rpc/daemon/blixardd");
    // Newer versions of mimalloc map a GiB at startup, which would add to the headroom.
    ASSERT_EQ(setenv("MIMALLOC_ARENA_RESERVE", "0", 1), 0);
    process_.emplace(
        ChildProcess::Start({program, "serve", "--id", "1", "--peer", "1=" + port_.address(),
                             "--reuse-port", "--data-dir", directory_.path() + "/data",
                             "--client-calls", "1000000", "--log-format", log_format},
                            log_)
            .value());
    const absl::Time deadline = absl::Now() + absl::Minutes(1);
    while (!absl::StrContains(Log(), "is listening on")) {
      ASSERT_LT(absl::Now(), deadline) << Log();
      absl::SleepFor(absl::Milliseconds(10));
    }
    const rlimit no_core = {0, 0};
    ASSERT_EQ(prlimit(process_->pid(), RLIMIT_CORE, &no_core, nullptr), 0);
    const rlim_t limit = DataBytes() + bytes;
    const rlimit cap = {limit, limit};
    ASSERT_EQ(prlimit(process_->pid(), RLIMIT_DATA, &cap, nullptr), 0);
  }

  size_t DataBytes() const {
    std::ifstream status(absl::StrCat("/proc/", process_->pid(), "/status"));
    std::string word;
    while (status >> word && word != "VmData:") continue;
    size_t kib = 0;
    status >> kib;
    return kib << 10;
  }

  std::string Log() const {
    std::ifstream file(log_);
    return {std::istreambuf_iterator<char>(file), {}};
  }

  struct Flood {
    std::string path;
    std::string request;
    int connections;
    int calls;  // per connection
  };

  // Leaves the calls open and their responses unread. Returns false if a connection ends.
  bool Run(const Flood& flood) {
    std::vector<RawClient*> clients;
    for (int i = 0; i < flood.connections; ++i) {
      clients.push_back(clients_.emplace_back(std::make_unique<RawClient>(port_.address())).get());
      clients.back()->SendPreface();
    }
    for (RawClient* client : clients) {
      for (int call = 1; call <= flood.calls; ++call) {
        client->SendData(client->Start("", {{":path", flood.path}}), flood.request);
        if ((call % 100 == 0 || call == flood.calls) && !client->Sync()) return false;
      }
    }
    return true;
  }

  static Flood UnfinishedRequests() {
    return {"/blixard.v1.Placement/CreateVm", Framed(std::string(200'000, 'x')), 400, 12};
  }

  const VolatileDirectory directory_;
  const std::string log_ = directory_.path() + "/log";
  const ReservedPort port_ = ReservedPort::Take().value();
  std::optional<ChildProcess> process_;
  std::vector<std::unique_ptr<RawClient>> clients_;
};

// Without budgets, each of the first two floods alone exceeds the cap.
TEST_F(MemoryCapTest, FloodsStayWithinTheDocumentedBound) {
  StartWithHeadroom(640 * kMebibyte);
  const std::string describe_operations =
      "\x22\x15"
      "blixard.v1.Operations";
  ASSERT_TRUE(Run({"/grpc.reflection.v1.ServerReflection/ServerReflectionInfo",
                   Framed(describe_operations), 8, 2000}))
      << Log();
  ASSERT_TRUE(Run(UnfinishedRequests())) << Log();
  ASSERT_TRUE(Run({"/blixard.v1.Placement/GetVm", "", 2, 5000})) << Log();
  RawClient admin(port_.address());
  admin.SendPreface();
  EXPECT_EQ(admin.Call("", Framed(""), {{":path", "/blixard.v1.Cluster/GetStatus"}}).outcome, "0");
  EXPECT_THAT(Log(), ::testing::Not(::testing::HasSubstr("out of memory")));
}

TEST_F(MemoryCapTest, RunningOutOfMemoryLeavesALogLine) {
  StartWithHeadroom(64 * kMebibyte, "json");
  EXPECT_FALSE(Run(UnfinishedRequests()));
  EXPECT_TRUE(process_->Wait(absl::Minutes(1)).has_value());
  EXPECT_THAT(Log(), ::testing::HasSubstr(R"("message":"out of memory)"));
}

}  // namespace
}  // namespace blixard::rpc
