#include "rpc/server/memory_budget.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <malloc.h>

#include <memory>
#include <string>
#include <vector>

#include "tests/rpc/conformance/interop.pb.h"
#include "tests/rpc/conformance/interop_server.h"
#include "tests/rpc/conformance/raw_client.h"

namespace blixard::rpc {
namespace {

// A request of about `bytes` that fails with NOT_FOUND, so that its response is small.
std::string RequestOf(size_t bytes) {
  interop::Request request;
  request.set_payload(std::string(bytes, 'a'));
  request.set_code(5);
  return Framed(request.SerializeAsString());
}

// 0 under the sanitizers, which replace malloc.
size_t HeapBytes() { return mallinfo2().uordblks + mallinfo2().hblkhd; }

class MemoryBudgetTest : public ::testing::Test {
 protected:
  void Start(const MemoryLimits& limits) {
    server_ = InteropServer::Start(ServerKind::kOurs, {}, limits);
  }

  std::unique_ptr<RawClient> Connect() {
    auto client = std::make_unique<RawClient>(server_->address());
    client->SendPreface();
    return client;
  }

  // The server buffers the request until the client half-closes the stream.
  static int32_t Hold(RawClient& client, size_t bytes) {
    const int32_t stream = client.Start("Unary");
    client.SendData(stream, RequestOf(bytes));
    EXPECT_TRUE(client.Sync());
    return stream;
  }

  std::unique_ptr<InteropServer> server_;
};

TEST_F(MemoryBudgetTest, ConnectionOverItsLimitIsRejectedUntilACallEnds) {
  Start({.connection_bytes = 150'000});
  const auto client = Connect();
  const int32_t held = Hold(*client, 100'000);
  EXPECT_EQ(client->Call("Unary", RequestOf(100'000)).outcome, "8");
  EXPECT_EQ(client->Call("Unary", RequestOf(100)).outcome, "5");
  EXPECT_EQ(Connect()->Call("Unary", RequestOf(100'000)).outcome, "5");
  client->Cancel(held);
  for (int i = 0; i < 5; ++i) EXPECT_EQ(client->Call("Unary", RequestOf(100'000)).outcome, "5");
}

TEST_F(MemoryBudgetTest, FullServerStillServesPeersAndTheGuaranteedShare) {
  Start({.server_bytes = 110'000, .guaranteed_bytes = 50'000});
  const auto greedy = Connect();
  Hold(*greedy, 100'000);
  const auto other = Connect();
  EXPECT_EQ(other->Call("Duplex", RequestOf(100'000)).outcome, "8");
  EXPECT_EQ(other->Call("Duplex", RequestOf(40'000)).outcome, "5");
  EXPECT_EQ(other->Call("PeerDuplex", RequestOf(100'000)).outcome, "5");
}

TEST_F(MemoryBudgetTest, UnreadResponsesCount) {
  Start({.connection_bytes = 1'500'000});
  interop::Request request;
  request.set_padding(1'000'000);
  const auto client = Connect();
  const int32_t unread = client->Start("Unary");
  client->SendData(unread, Framed(request.SerializeAsString()));
  client->HalfClose(unread);
  EXPECT_EQ(client->Call("Unary", Framed(request.SerializeAsString())).outcome, "8");
}

TEST_F(MemoryBudgetTest, PooledCallsReleaseLargeBuffers) {
  if (HeapBytes() == 0) GTEST_SKIP() << "needs the malloc of glibc";
  Start({});
  const auto client = Connect();
  const size_t before = HeapBytes();
  std::vector<int32_t> streams;
  for (int i = 0; i < 50; ++i) streams.push_back(Hold(*client, 200'000));
  EXPECT_GT(HeapBytes(), before + 10'000'000);
  for (const int32_t stream : streams) client->HalfClose(stream);
  for (const int32_t stream : streams) EXPECT_EQ(client->Await(stream).outcome, "5");
  EXPECT_LT(HeapBytes(), before + 1'000'000);
}

TEST_F(MemoryBudgetTest, ClosedStreamsTakeNoMemory) {
  if (HeapBytes() == 0) GTEST_SKIP() << "needs the malloc of glibc";
  Start({});
  const auto client = Connect();
  const size_t before = HeapBytes();
  for (int i = 0; i < 17'000; ++i) client->Cancel(client->Start("Unary"));
  ASSERT_TRUE(client->Sync());
  EXPECT_LT(HeapBytes(), before + 1'000'000);
}

}  // namespace
}  // namespace blixard::rpc
