#include "rpc/server/message_reader.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "rpc/proto/placement.pb.h"

namespace blixard::rpc {
namespace {

using ::testing::HasSubstr;

v1::CreateVmRequest Named(const std::string& name) {
  v1::CreateVmRequest message;
  message.set_name(name);
  return message;
}

TEST(MessageReaderTest, MessagesComeInPiecesOfAnySize) {
  std::string bytes;
  for (const char* name : {"a", "", "a longer one"}) AppendFramed(Named(name), bytes);
  for (size_t piece = 1; piece <= bytes.size(); ++piece) {
    MessageReader reader;
    std::string names;
    for (size_t begin = 0; begin < bytes.size(); begin += piece) {
      ASSERT_TRUE(reader.Add(absl::string_view(bytes).substr(begin, piece)).ok());
      while (reader.has_message()) {
        v1::CreateVmRequest message;
        ASSERT_TRUE(reader.Take(message).ok());
        names += message.name() + ";";
      }
    }
    EXPECT_EQ(names, "a;;a longer one;") << piece;
    EXPECT_TRUE(reader.is_empty());
  }
}

TEST(MessageReaderTest, WhatIsNoMessageIsRefused) {
  struct Case {
    std::string bytes;
    MessageEncoding encoding;
    grpc::StatusCode code;
    std::string error;
  };
  const std::string broken("\0\0\0\0\x02\x0A\x7F", 7);
  const std::string packed("\1\0\0\0\x02xx", 7);
  for (const Case& one :
       {Case{broken, MessageEncoding::kIdentity, grpc::StatusCode::INTERNAL,
             "cannot decode the request"},
        Case{packed, MessageEncoding::kGzip, grpc::StatusCode::INTERNAL, "decompression failed"},
        Case{packed, MessageEncoding::kIdentity, grpc::StatusCode::INTERNAL, "grpc-encoding"},
        Case{packed, MessageEncoding::kUnknown, grpc::StatusCode::UNIMPLEMENTED,
             "grpc-encoding"}}) {
    MessageReader reader;
    reader.SetEncoding(one.encoding);
    ASSERT_TRUE(reader.Add(one.bytes).ok());
    ASSERT_TRUE(reader.has_message());
    v1::CreateVmRequest message;
    const grpc::Status status = reader.Take(message);
    EXPECT_EQ(status.error_code(), one.code);
    EXPECT_THAT(status.error_message(), HasSubstr(one.error));
  }
}

TEST(MessageReaderTest, OneThatIsTooLargeIsRefusedAtItsBegin) {
  MessageReader reader;
  EXPECT_TRUE(reader.Add(std::string("\0\x00\x40\x00\x00", 5)).ok()) << "4 MiB";
  reader.Clear();
  const grpc::Status status = reader.Add(std::string("\0\x00\x40\x00\x01", 5));
  EXPECT_EQ(status.error_code(), grpc::StatusCode::RESOURCE_EXHAUSTED);
  EXPECT_THAT(status.error_message(), HasSubstr("got 4194305"));
}

}  // namespace
}  // namespace blixard::rpc
