#include "rpc/cli/json.h"

#include <google/protobuf/util/json_util.h>
#include <gtest/gtest.h>

#include <limits>
#include <string>

#include "rpc/proto/output.pb.h"
#include "rpc/proto/placement.pb.h"

namespace blixard::rpc {
namespace {

TEST(JsonTest, LargeNumbersAreNumbers) {
  v1::GetVmResponse response;
  response.mutable_vm()->set_vm_id((uint64_t{1} << 53) - 1);
  response.set_applied_index(7);
  EXPECT_EQ(ToJson(response),
            R"({"vm":{"vm_id":9007199254740991,"name":"","node_id":0,"node_name":"","tenant":"",)"
            R"("labels":{},"cells":[],"gpus":[],"version":0},)"
            R"("applied_index":7,"consistency":"CONSISTENCY_LINEARIZABLE"})");
}

TEST(JsonTest, TextStaysText) {
  v1::Vm vm;
  (*vm.mutable_labels())["k"] = "\"</script>\\\n\x01 caf\xc3\xa9";
  EXPECT_NE(ToJson(vm).find(R"({"k":"\"\u003c/script\u003e\\\n\u0001 caf)"
                            "\xc3\xa9\"}"),
            std::string::npos)
      << ToJson(vm);
}

TEST(JsonTest, WhatIsOptionalAndAbsentIsLeftOut) {
  v1::TenantAmounts amounts;
  EXPECT_EQ(ToJson(amounts), R"({"others":{}})");
  amounts.set_vms(0);
  EXPECT_EQ(ToJson(amounts), R"({"vms":0,"others":{}})");
}

// What has no number of 64 bits is as protobuf writes it.
TEST(JsonTest, OtherwiseItIsThatOfProtobuf) {
  v1::ReplayResult result;
  result.set_requested(12);
  result.set_seconds(0.1);
  result.set_placements_per_s(1234567.25);
  result.set_fsyncs(1e300);
  result.mutable_latency_us()->set_p50(1.0 / 3);
  result.set_digests_equal(true);
  result.add_replicas()->set_digest("ab");
  result.add_replicas()->set_replica_id(std::numeric_limits<double>::infinity());
  google::protobuf::util::JsonPrintOptions options;
  options.preserve_proto_field_names = true;
  options.always_print_primitive_fields = true;
  std::string theirs;
  ASSERT_TRUE(google::protobuf::util::MessageToJsonString(result, &theirs, options).ok());
  EXPECT_EQ(ToJson(result), theirs);
}

}  // namespace
}  // namespace blixard::rpc
