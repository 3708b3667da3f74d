#include "rpc/server/reflection_service.h"

#include <google/protobuf/descriptor.h>
#include <google/protobuf/descriptor.pb.h>

#include <set>

#include "absl/strings/str_cat.h"
#include "rpc/proto/reflection.pb.h"
#include "rpc/server/standard_descriptors.h"

namespace blixard::rpc {
namespace {

using google::protobuf::DescriptorPool;
using google::protobuf::FileDescriptor;
using reflection::ServerReflectionRequest;
using reflection::ServerReflectionResponse;

const FileDescriptor* FindFile(const std::string& name) {
  const FileDescriptor* const file = StandardDescriptors().FindFileByName(name);
  return file != nullptr ? file : DescriptorPool::generated_pool()->FindFileByName(name);
}

const FileDescriptor* FindSymbol(const std::string& name) {
  const FileDescriptor* const file = StandardDescriptors().FindFileContainingSymbol(name);
  return file != nullptr ? file : DescriptorPool::generated_pool()->FindFileContainingSymbol(name);
}

std::string Describe(const FileDescriptor& file) {
  google::protobuf::FileDescriptorProto proto;
  file.CopyTo(&proto);
  return proto.SerializeAsString();
}

void AddNotFound(absl::string_view what, ServerReflectionResponse& response) {
  response.mutable_error_response()->set_error_code(grpc::StatusCode::NOT_FOUND);
  response.mutable_error_response()->set_error_message(absl::StrCat(what, ": not found"));
}

// With all that it imports, so that nothing has to be asked again.
void AddFile(const FileDescriptor& file, std::set<const FileDescriptor*>& added,
             ServerReflectionResponse& response) {
  if (!added.insert(&file).second) return;
  response.mutable_file_descriptor_response()->add_file_descriptor_proto(Describe(file));
  for (int i = 0; i < file.dependency_count(); ++i) AddFile(*file.dependency(i), added, response);
}

void AddFile(const FileDescriptor* file, const std::string& name,
             ServerReflectionResponse& response) {
  std::set<const FileDescriptor*> added;
  if (file == nullptr) return AddNotFound(name, response);
  AddFile(*file, added, response);
}

// Our messages have no extensions.
void Answer(const ServerReflectionRequest& request, const std::vector<std::string>& services,
            ServerReflectionResponse& response) {
  response.set_valid_host(request.host());
  *response.mutable_original_request() = request;
  switch (request.message_request_case()) {
    case ServerReflectionRequest::kFileByFilename:
      return AddFile(FindFile(request.file_by_filename()), request.file_by_filename(), response);
    case ServerReflectionRequest::kFileContainingSymbol:
      return AddFile(FindSymbol(request.file_containing_symbol()), request.file_containing_symbol(),
                     response);
    case ServerReflectionRequest::kListServices:
      for (const std::string& name : services) {
        response.mutable_list_services_response()->add_service()->set_name(name);
      }
      return;
    case ServerReflectionRequest::kFileContainingExtension:
      return AddNotFound(request.file_containing_extension().containing_type(), response);
    case ServerReflectionRequest::kAllExtensionNumbersOfType:
      if (FindSymbol(request.all_extension_numbers_of_type()) == nullptr) {
        return AddNotFound(request.all_extension_numbers_of_type(), response);
      }
      response.mutable_all_extension_numbers_response()->set_base_type_name(
          request.all_extension_numbers_of_type());
      return;
    case ServerReflectionRequest::MESSAGE_REQUEST_NOT_SET:
      response.mutable_error_response()->set_error_code(grpc::StatusCode::INVALID_ARGUMENT);
      response.mutable_error_response()->set_error_message("message_request is required");
      return;
  }
}

}  // namespace

// One question after the other; deletes itself when the call has ended.
class ReflectionService::Stream : public StreamHandler {
 public:
  Stream(const ReflectionService& owner, ServerStream& stream) : owner_(owner), stream_(stream) {
    stream_.StartRead(request_);
  }

  void OnReadDone(bool ok) override {
    if (!ok) return stream_.Finish(grpc::Status::OK);
    Answer(request_, owner_.services_, response_);
    stream_.StartWrite(response_);
  }
  void OnWriteDone(bool) override {
    // Frees both messages: an idle stream must not hold large ones.
    request_ = {};
    response_ = {};
    stream_.StartRead(request_);
  }
  void OnDone() override { delete this; }

 private:
  const ReflectionService& owner_;
  ServerStream& stream_;
  ServerReflectionRequest request_;
  ServerReflectionResponse response_;
};

ServiceMethods ReflectionService::Methods(absl::string_view version) {
  ServiceMethods methods(absl::StrCat("grpc.reflection.", version, ".ServerReflection"));
  methods.Add("ServerReflectionInfo", *this, &ReflectionService::ServerReflectionInfo);
  return methods;
}

StreamHandler* ReflectionService::ServerReflectionInfo(ServerStream& stream) {
  return new Stream(*this, stream);
}

}  // namespace blixard::rpc
