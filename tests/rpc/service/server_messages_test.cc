// The server's private messages behave exactly like the public ones.
#include <gmock/gmock.h>
#include <google/protobuf/descriptor.h>
#include <google/protobuf/descriptor.pb.h>
#include <google/protobuf/text_format.h>
#include <gtest/gtest.h>

#include <fstream>
#include <sstream>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "rpc/proto/server_messages.pb.h"
#include "rpc/service/change_requests.h"
#include "rpc/service/specs.h"
#include "scheduler/replicated/format/spec_codec.h"
#include "scheduler/replicated/format/vm_batch.h"
#include "tests/rpc/service/service_cluster.h"

namespace blixard::rpc {
namespace {

std::string WireSchema(const google::protobuf::Descriptor& type) {
  std::string schema;
  for (int i = 0; i < type.field_count(); ++i) {
    const google::protobuf::FieldDescriptor& field = *type.field(i);
    absl::StrAppend(&schema, field.is_repeated() ? "repeated " : "", field.type_name(), " ",
                    field.name(), " = ", field.number(), " ", field.options().ShortDebugString(),
                    "\n");
    if (field.message_type() == nullptr) continue;
    absl::StrAppend(&schema, "{\n", WireSchema(*field.message_type()), "}\n");
  }
  return schema;
}

// Encodes `vm` without reusing any memory.
std::string ReferenceBody(const v1::CreateVmRequest& vm) {
  std::string needs;
  std::string labels;
  std::string body;
  scheduler::EncodeNeeds(ToNeeds(vm.resources(), vm.needs()), needs);
  scheduler::EncodeLabels(ToLabels(vm.labels()), labels);
  scheduler::VmBatchWriter(1, 0, body)
      .Add({.name = vm.name(),
            .resources = ToResources(vm.resources()),
            .needs = needs,
            .labels = labels});
  return body;
}

void ExpectReferenceEncoding(const std::string& text) {
  server::CreateVmRequest parsed;
  ASSERT_TRUE(parsed.ParseFromString(VmNamed("a", "blue").SerializeAsString()));
  ASSERT_TRUE(google::protobuf::TextFormat::MergeFromString(text, &parsed));
  v1::CreateVmRequest sent;
  ASSERT_TRUE(sent.ParseFromString(parsed.SerializeAsString()));
  std::string body;
  scheduler::Request request;
  ASSERT_EQ(Convert(parsed, body, request), absl::OkStatus()) << text;
  EXPECT_EQ(body, ReferenceBody(sent)) << text;
}

TEST(ServerMessagesTest, SchemasMatchThePublicMessages) {
  EXPECT_EQ(WireSchema(*server::CreateVmResponse::descriptor()),
            WireSchema(*v1::CreateVmResponse::descriptor()));
  EXPECT_EQ(WireSchema(*server::CreateVmRequest::descriptor()),
            WireSchema(*v1::CreateVmRequest::descriptor()));
}

TEST(ServerMessagesTest, LastEntryForALabelWinsAsInAMap) {
  std::string text;
  for (int i = 200; i > 0; --i) {
    absl::StrAppend(&text, "labels { key: 'k", i % 7, "' value: '", i, "' }");
  }
  ExpectReferenceEncoding(text);
}

TEST(ServerMessagesTest, EncodingDoesNotDependOnThePreviousRequest) {
  const std::vector<std::string> texts = {
      "",
      "labels { key: 'b' value: '1' } labels { key: 'a' }",
      "needs { required { key: 'z' values: ['a', 'b'] } groups: 'g' lifetime_s: 9 }",
      "needs { required { key: 'y' op: EXISTS } tolerations { any_value: true } }",
      "needs { preferred { expression { key: 'z' values: 'c' } weight: 5 } cells: 2 }",
      "needs { preferred { expression { key: 'y' op: EXISTS } } policy: 'balanced' }",
      "needs { gpus { count: 1 share_milli: 500 models: 'T4' } }",
      "needs { others { name: 'fpga' amount: 2 } tolerations { key: 'k' value: 'v' } }"};
  for (const std::string& first : texts) {
    for (const std::string& second : texts) {
      ExpectReferenceEncoding(first);
      ExpectReferenceEncoding(second);
    }
  }
}

using ServerMessagesClusterTest = ServiceCluster;

TEST_F(ServerMessagesClusterTest, AuditRecordOfAForwardedCallShowsLabelsAsAnObject) {
  Secure();
  Start();
  v1::CreateVmRequest request = VmNamed("a");
  (*request.mutable_labels())["app"] = "web";
  ASSERT_TRUE(Create(follower(), request, WithToken()).ok());
  ASSERT_EQ(StopAndReadAudit("CreateVm").size(), 1U);
  std::ostringstream log;
  log << std::ifstream(options_.audit_log).rdbuf();
  EXPECT_THAT(log.str(), ::testing::HasSubstr(R"("labels":{"app":"web"})"));
}

}  // namespace
}  // namespace blixard::rpc
