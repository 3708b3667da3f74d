// Takes the bytes of a call apart into messages, as gRPC frames them.
#ifndef BLIXARD_RPC_SERVER_MESSAGE_READER_H_
#define BLIXARD_RPC_SERVER_MESSAGE_READER_H_

#include <google/protobuf/message.h>
#include <grpcpp/support/status.h>

#include <cstddef>
#include <string>

#include "absl/strings/string_view.h"

namespace blixard::rpc {

enum class MessageEncoding { kIdentity, kGzip, kDeflate, kUnknown };

// Keeps its memory from call to call.
class MessageReader {
 public:
  static constexpr size_t kPrefixBytes = 5;  // whether it is compressed, and its length
  static constexpr size_t kMaxMessageBytes = size_t{4} << 20;  // decompressed, too
  static constexpr size_t kMaxParsedBytes = size_t{32} << 20;  // see parsed_size.h

  void Clear();
  // Frees the unused part of the buffer if that is more than `spare_bytes` and most of the buffer.
  void Shrink(size_t spare_bytes);
  void SetEncoding(MessageEncoding encoding) { encoding_ = encoding; }

  // RESOURCE_EXHAUSTED for the begin of a message that is too large.
  grpc::Status Add(absl::string_view bytes);

  bool has_message() const;  // a whole one
  bool is_empty() const { return begin_ == bytes_.size(); }
  bool has_bytes_after_message() const {
    return has_message() && buffered_bytes() > kPrefixBytes + FirstLength();
  }
  size_t buffered_bytes() const { return bytes_.size() - begin_; }
  size_t capacity_bytes() const { return bytes_.capacity(); }
  // Whether the next message, of which all is there, is compressed or large.
  bool is_expensive() const;
  // The estimated memory of the message that Take parsed last.
  size_t parsed_bytes() const { return parsed_bytes_; }

  // The next message, of which all is there. INTERNAL for one that cannot be read,
  // RESOURCE_EXHAUSTED for one that is too large when it is decompressed or parsed, UNIMPLEMENTED
  // for an unknown encoding.
  grpc::Status Take(google::protobuf::Message& message);

 private:
  size_t FirstLength() const;  // without its prefix, which is there
  grpc::Status CheckFirst() const;

  std::string bytes_;
  size_t begin_ = 0;  // of what was not taken
  size_t parsed_bytes_ = 0;
  MessageEncoding encoding_ = MessageEncoding::kIdentity;
};

// Appends `message` to `bytes` in the same form.
void AppendFramed(const google::protobuf::MessageLite& message, std::string& bytes);

// What stands before a message of that length.
void AppendPrefix(size_t length, std::string& bytes);

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_SERVER_MESSAGE_READER_H_
