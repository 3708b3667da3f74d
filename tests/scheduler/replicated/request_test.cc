#include "scheduler/replicated/format/request.h"

#include <gtest/gtest.h>

#include <array>
#include <string>
#include <vector>

#include "absl/strings/string_view.h"

namespace blixard::scheduler {
namespace {

constexpr Resources kSize = {.vcpu_milli = 1500, .memory_mib = 2048, .disk_gib = 3};

std::vector<Request> Samples() {
  const RequestId id = {.client_id = 0x1122334455667788, .sequence = 9};
  return {{.op = RequestOp::kRegisterNode, .id = id, .name = "node-1", .resources = kSize},
          {.op = RequestOp::kRemoveNode, .id = id, .name = "node-1"},
          {.op = RequestOp::kCreateVm, .id = id, .name = "v", .resources = kSize},
          {.op = RequestOp::kDeleteVm, .id = id, .name = "vm.with_a-longer-name.0123456789"}};
}

// A client that gives terms.
Request WithTerms(Request request) {
  request.terms = {.answered_through = {8}, .repeat_seconds = 30};
  return request;
}

Request WithKeptTraits(Request request) {
  request.kept_traits = 0x3000;
  return request;
}

std::string Encode(const Request& request) {
  std::string bytes;
  EncodeRequest(request, &bytes);
  return bytes;
}

void ExpectSame(const Request& left, const Request& right) {
  EXPECT_EQ(left.op, right.op);
  EXPECT_EQ(left.id, right.id);
  EXPECT_EQ(left.name, right.name);
  EXPECT_EQ(left.resources, right.resources);
  EXPECT_EQ(left.terms, right.terms);
  EXPECT_EQ(left.kept_traits, right.kept_traits);
}

TEST(RequestTest, ComesBackAsItWasWritten) {
  std::vector<Request> requests = Samples();
  requests.push_back(WithKeptTraits(Samples().front()));
  for (const Request& request : Samples()) requests.push_back(WithTerms(request));
  for (const Request& request : requests) {
    const std::string bytes = Encode(request);
    EXPECT_EQ(bytes.size(), EncodedRequestBytes(request));
    const absl::StatusOr<Request> back = DecodeRequest(bytes);
    ASSERT_TRUE(back.ok()) << back.status();
    ExpectSame(*back, request);
  }
}

TEST(RequestTest, TheLargestRequestHasTheStatedSize) {
  const std::string name(kMaxNameBytes, 'n');
  Request request = WithTerms(Samples().front());
  request.name = name;
  EXPECT_EQ(EncodedRequestBytes(request), kMaxRequestBytes);
  std::array<char, kMaxRequestBytes> bytes;
  EXPECT_EQ(EncodeRequest(request, absl::MakeSpan(bytes)), kMaxRequestBytes);
}

TEST(RequestTest, TheBytesAreLittleEndianAndStayAsTheyAre) {
  const Request request = {.op = RequestOp::kCreateVm,
                           .id = {.client_id = 0x0102, .sequence = 3},
                           .name = "ab",
                           .resources = {.vcpu_milli = 4, .memory_mib = 5, .disk_gib = 6}};
  EXPECT_EQ(Encode(request), std::string("\x03"
                                         "\x02\x01\0\0\0\0\0\0"
                                         "\x03\0\0\0\0\0\0\0"
                                         "\x02"
                                         "ab"
                                         "\x04\0\0\0\x05\0\0\0\x06\0\0\0",
                                         32));
}

TEST(RequestTest, AppendsToWhatIsThere) {
  std::string bytes = "before";
  EncodeRequest(Samples().front(), &bytes);
  EXPECT_EQ(bytes, "before" + Encode(Samples().front()));
}

TEST(RequestTest, EveryTruncationIsRefused) {
  for (const Request& request : Samples()) {
    const std::string bytes = Encode(request);
    for (size_t size = 0; size < bytes.size(); ++size) {
      EXPECT_EQ(DecodeRequest(absl::string_view(bytes).substr(0, size)).status().code(),
                absl::StatusCode::kInvalidArgument)
          << size << " bytes";
    }
    EXPECT_FALSE(DecodeRequest(bytes + "x").ok());
  }
}

TEST(RequestTest, FlippedBytesAreRefusedOrDecodeToAValidRequest) {
  std::vector<Request> requests = Samples();
  requests.push_back(WithKeptTraits(Samples().front()));
  requests.push_back(WithTerms(Samples().front()));
  for (const Request& request : requests) {
    const std::string good = Encode(request);
    for (size_t at = 0; at < good.size(); ++at) {
      for (int flip = 1; flip < 256; ++flip) {
        std::string bad = good;
        bad[at] = static_cast<char>(bad[at] ^ flip);
        const absl::StatusOr<Request> decoded = DecodeRequest(bad);
        if (decoded.ok()) {
          ASSERT_EQ(Encode(*decoded), bad);
        }
      }
    }
  }
}

TEST(RequestTest, ValidationNamesTheFieldOfTheProto) {
  struct Case {
    absl::string_view error;
    Request request;
  };
  const RequestId id = {.client_id = 1, .sequence = 1};
  for (
      const Case& c : std::vector<Case>{
          {"request_id.client_id: want a random number, got 0",
           {.id = {.client_id = 0, .sequence = 1}, .name = "v", .resources = kSize}},
          {"request_id.sequence: want 1 or more, got 0",
           {.id = {.client_id = 1, .sequence = 0}, .name = "v", .resources = kSize}},
          {"request_id.repeat_seconds: want at most 3600, got 3601",
           {.id = id, .terms = {.repeat_seconds = 3601}, .name = "v", .resources = kSize}},
          {"request_id.answered_through: want less than sequence, 1, and 0 without repeat_seconds, "
           "got 1 with repeat_seconds 30",
           {.id = id,
            .terms = {.answered_through = {1}, .repeat_seconds = 30},
            .name = "v",
            .resources = kSize}},
          {"request_id.answered_through: want less than sequence, 9, and 0 without repeat_seconds, "
           "got 1 with repeat_seconds 0",
           {.id = {.client_id = 1, .sequence = 9},
            .terms = {.answered_through = {1}},
            .name = "v",
            .resources = kSize}},
          {"name: want 1 to 63 characters of A-Z a-z 0-9 . _ -, got \"\" (0 bytes)",
           {.id = id, .name = "", .resources = kSize}},
          {"resources.memory_mib: want 1 to 2147483647, got 0",
           {.id = id, .name = "v", .resources = {.vcpu_milli = 1}}},
          {"capacity.vcpu_milli: want 1 to 2147483647, got 0",
           {.op = RequestOp::kRegisterNode, .id = id, .name = "n"}},
          {"op: want 1 to 4 or 8 to 21, got 127", {.op = RequestOp{127}, .id = id, .name = "n"}},
          {"", {.op = RequestOp::kDeleteVm, .id = id, .name = "n"}},
          {"", {.op = RequestOp::kCreateVm, .id = id, .name = "n", .resources = kSize}}}) {
    EXPECT_EQ(ValidateRequest(c.request).message(), c.error);
  }
}

TEST(RequestTest, ABatchHasNoNameOfItsOwn) {
  std::string bytes;
  EncodeRequest({.op = RequestOp::kPlaceVms, .id = {.client_id = 1, .sequence = 2}, .body = "b"},
                &bytes);
  ASSERT_TRUE(DecodeRequest(bytes).ok());
  const size_t name_size = 1 + 8 + 8 + 2 + 1;
  const std::string named = bytes.substr(0, name_size) + "\1n" + bytes.substr(name_size + 1);
  EXPECT_EQ(DecodeRequest(named).status().message(), "name: want none for a batch, got n");
}

TEST(RequestDeathTest, AnInvalidRequestIsNotWritten) {
  std::string bytes;
  EXPECT_DEATH(EncodeRequest({.name = "v", .resources = kSize}, &bytes), "client_id");
}

}  // namespace
}  // namespace blixard::scheduler
