#include "rpc/server/standard_descriptors.h"

#include <glog/logging.h>
#include <google/protobuf/descriptor.pb.h>
#include <google/protobuf/duration.pb.h>
#include <google/protobuf/text_format.h>

#include <string>

#include "absl/strings/str_replace.h"
#include "absl/strings/string_view.h"
#include "rpc/proto/cluster.pb.h"
#include "rpc/proto/health.pb.h"
#include "rpc/proto/reflection.pb.h"

namespace blixard::rpc {
namespace {

using google::protobuf::DescriptorPool;
using google::protobuf::FileDescriptor;
using google::protobuf::FileDescriptorProto;
using google::protobuf::TextFormat;

// Moves `file` to `package`, and to the directory that goes with that package.
FileDescriptorProto InPackage(const FileDescriptor& file, absl::string_view package) {
  FileDescriptorProto proto;
  file.CopyTo(&proto);
  std::string text;
  CHECK(TextFormat::PrintToString(proto, &text));
  const std::string directory = absl::StrReplaceAll(package, {{".", "/"}});
  absl::StrReplaceAll({{file.package(), package}, {"rpc/proto", directory}}, &text);
  CHECK(TextFormat::ParseFromString(text, &proto));
  return proto;
}

FileDescriptorProto ErrorDetails() {
  FileDescriptorProto file;
  file.set_name("google/rpc/error_details.proto");
  file.set_package("google.rpc");
  file.set_syntax("proto3");
  file.add_dependency("google/protobuf/duration.proto");
  v1::ErrorInfo::descriptor()->CopyTo(file.add_message_type());
  google::protobuf::DescriptorProto& retry = *file.add_message_type();
  v1::RetryInfo::descriptor()->CopyTo(&retry);
  retry.clear_nested_type();
  retry.mutable_field(0)->set_type_name(".google.protobuf.Duration");
  return file;
}

const DescriptorPool* BuildPool() {
  FileDescriptorProto duration;
  google::protobuf::Duration::descriptor()->file()->CopyTo(&duration);
  const FileDescriptor& health = *health::HealthCheckRequest::descriptor()->file();
  const FileDescriptor& reflection = *reflection::ServerReflectionRequest::descriptor()->file();
  auto* const pool = new DescriptorPool();
  for (const FileDescriptorProto& file :
       {duration, ErrorDetails(), InPackage(health, "grpc.health.v1"),
        InPackage(reflection, "grpc.reflection.v1"),
        InPackage(reflection, "grpc.reflection.v1alpha")}) {
    CHECK(pool->BuildFile(file) != nullptr) << file.name();
  }
  return pool;
}

}  // namespace

const DescriptorPool& StandardDescriptors() {
  static const DescriptorPool* const pool = BuildPool();
  return *pool;
}

}  // namespace blixard::rpc
