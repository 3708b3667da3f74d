#include "rpc/server/parsed_size.h"

#include <google/protobuf/io/coded_stream.h>

#include <cstdint>

namespace blixard::rpc {
namespace {

using google::protobuf::Descriptor;
using google::protobuf::FieldDescriptor;
using google::protobuf::io::CodedInputStream;

// Approximate heap cost of one field in addition to its wire bytes.
constexpr size_t kMessageBytes = 160;
constexpr size_t kStringBytes = 48;
constexpr size_t kScalarBytes = 16;  // if it is stored as an unknown field

enum WireType : uint32_t {
  kVarint = 0,
  kFixed64 = 1,
  kDelimited = 2,
  kStartGroup = 3,
  kEndGroup = 4,
  kFixed32 = 5
};

class Scanner {
 public:
  Scanner(absl::string_view wire, size_t limit_bytes)
      : input_(reinterpret_cast<const uint8_t*>(wire.data()), static_cast<int>(wire.size())),
        limit_bytes_(limit_bytes),
        bytes_(wire.size()) {}

  // Returns false if the scan must stop.
  bool ScanMessage(const Descriptor& type) {
    int open_groups = 0;  // proto3 has no groups, so every field inside one is unknown
    while (const uint32_t tag = input_.ReadTag()) {
      open_groups +=
          static_cast<int>((tag & 7) == kStartGroup) - static_cast<int>((tag & 7) == kEndGroup);
      if (!ScanField(open_groups == 0 ? &type : nullptr, tag) || bytes_ > limit_bytes_)
        return false;
    }
    return true;
  }

  size_t bytes() const { return bytes_; }

 private:
  bool ScanField(const Descriptor* type, uint32_t tag) {
    bytes_ += kScalarBytes;
    uint64_t ignored = 0;
    switch (tag & 7) {
      case kVarint:
        return input_.ReadVarint64(&ignored);
      case kFixed64:
        return input_.Skip(8);
      case kFixed32:
        return input_.Skip(4);
      case kDelimited:
        return ScanDelimited(type == nullptr ? nullptr
                                             : type->FindFieldByNumber(static_cast<int>(tag >> 3)));
      case kStartGroup:
      case kEndGroup:
        return true;
      default:
        return false;
    }
  }

  bool ScanDelimited(const FieldDescriptor* field) {
    int length = 0;
    if (!input_.ReadVarintSizeAsInt(&length)) return false;
    if (field == nullptr || field->message_type() == nullptr) {
      bytes_ += kStringBytes;
      return input_.Skip(length);
    }
    bytes_ += kMessageBytes;
    const auto [outer_limit, depth_left] = input_.IncrementRecursionDepthAndPushLimit(length);
    return depth_left >= 0 && ScanMessage(*field->message_type()) &&
           input_.DecrementRecursionDepthAndPopLimit(outer_limit);
  }

  CodedInputStream input_;
  const size_t limit_bytes_;
  size_t bytes_;
};

}  // namespace

size_t EstimateParsedBytes(const Descriptor& type, absl::string_view wire, size_t limit_bytes) {
  Scanner scanner(wire, limit_bytes);
  scanner.ScanMessage(type);
  return scanner.bytes();
}

}  // namespace blixard::rpc
