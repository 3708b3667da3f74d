#include "rpc/server/message_reader.h"

#include <arpa/inet.h>
#include <glog/logging.h>
#include <zlib.h>

#include <cstdint>
#include <cstring>
#include <utility>

#include "absl/strings/str_cat.h"
#include "rpc/server/parsed_size.h"

namespace blixard::rpc {
namespace {

grpc::Status TooLarge(size_t bytes) {
  return {grpc::StatusCode::RESOURCE_EXHAUSTED,
          absl::StrCat("request: want at most ", MessageReader::kMaxMessageBytes, " bytes, got ",
                       bytes)};
}

grpc::Status Unreadable(absl::string_view why) {
  return {grpc::StatusCode::INTERNAL, absl::StrCat("cannot decode the request: ", why)};
}

grpc::Status Decompress(absl::string_view packed, std::string& text) {
  constexpr int kEitherHeader = 32;  // that of gzip or of zlib, which HTTP calls deflate
  constexpr size_t kAtOnce = size_t{16} << 10;
  z_stream stream = {};
  CHECK_EQ(inflateInit2(&stream, MAX_WBITS + kEitherHeader), Z_OK);
  stream.next_in = reinterpret_cast<Bytef*>(const_cast<char*>(packed.data()));
  stream.avail_in = static_cast<uInt>(packed.size());
  int result = Z_OK;
  while (result == Z_OK && text.size() <= MessageReader::kMaxMessageBytes) {
    const size_t size = text.size();
    text.resize(size + kAtOnce);
    stream.next_out = reinterpret_cast<Bytef*>(text.data() + size);
    stream.avail_out = kAtOnce;
    result = inflate(&stream, Z_NO_FLUSH);
    text.resize(size + kAtOnce - stream.avail_out);
  }
  inflateEnd(&stream);
  if (text.size() > MessageReader::kMaxMessageBytes) return TooLarge(text.size());
  return result == Z_STREAM_END ? grpc::Status::OK : Unreadable("decompression failed");
}

}  // namespace

void MessageReader::Clear() {
  bytes_.clear();
  begin_ = 0;
  encoding_ = MessageEncoding::kIdentity;
}

void MessageReader::Shrink(size_t spare_bytes) {
  if (bytes_.capacity() <= spare_bytes + 4 * buffered_bytes()) return;
  bytes_.erase(0, std::exchange(begin_, 0));
  bytes_.shrink_to_fit();
}

grpc::Status MessageReader::Add(absl::string_view bytes) {
  bytes_.append(bytes.data(), bytes.size());
  return CheckFirst();
}

size_t MessageReader::FirstLength() const {
  uint32_t length = 0;
  std::memcpy(&length, bytes_.data() + begin_ + 1, sizeof(length));
  return ntohl(length);
}

grpc::Status MessageReader::CheckFirst() const {
  if (bytes_.size() - begin_ < kPrefixBytes || FirstLength() <= kMaxMessageBytes) {
    return grpc::Status::OK;
  }
  return TooLarge(FirstLength());
}

bool MessageReader::has_message() const {
  const size_t left = bytes_.size() - begin_;
  return left >= kPrefixBytes && left - kPrefixBytes >= FirstLength();
}

bool MessageReader::is_expensive() const {
  constexpr size_t kMaxCheapBytes = size_t{16} << 10;
  return bytes_[begin_] != 0 || FirstLength() > kMaxCheapBytes;
}

grpc::Status MessageReader::Take(google::protobuf::Message& message) {
  const bool is_compressed = bytes_[begin_] != 0;
  const absl::string_view framed(bytes_.data() + begin_ + kPrefixBytes, FirstLength());
  std::string decompressed;
  if (is_compressed) {
    if (bytes_[begin_] != 1)
      return {grpc::StatusCode::INTERNAL, "the compressed flag is neither 0 nor 1"};
    if (encoding_ == MessageEncoding::kIdentity) {
      return {grpc::StatusCode::INTERNAL,
              "the message is compressed, but grpc-encoding names no algorithm"};
    }
    if (encoding_ == MessageEncoding::kUnknown) {
      return {grpc::StatusCode::UNIMPLEMENTED,
              "unsupported grpc-encoding; use identity, gzip or deflate"};
    }
    if (grpc::Status done = Decompress(framed, decompressed); !done.ok()) return done;
  }
  const absl::string_view text = is_compressed ? absl::string_view(decompressed) : framed;
  constexpr size_t kScanAboveBytes = 256;  // smaller messages cannot grow enough to matter
  parsed_bytes_ = text.size() <= kScanAboveBytes
                      ? text.size()
                      : EstimateParsedBytes(*message.GetDescriptor(), text, kMaxParsedBytes);
  if (parsed_bytes_ > kMaxParsedBytes) {
    return {grpc::StatusCode::RESOURCE_EXHAUSTED,
            absl::StrCat("the request has too many fields: parsing it needs more than ",
                         kMaxParsedBytes >> 20, " MiB; split it into smaller requests")};
  }
  if (!message.ParseFromArray(text.data(), static_cast<int>(text.size()))) {
    return Unreadable("invalid protobuf message");
  }
  begin_ += kPrefixBytes + framed.size();
  if (is_empty()) {
    bytes_.clear();
    begin_ = 0;
  } else if (begin_ > bytes_.size() / 2) {
    bytes_.erase(0, begin_);
    begin_ = 0;
  }
  return CheckFirst();
}

void AppendFramed(const google::protobuf::MessageLite& message, std::string& bytes) {
  AppendPrefix(message.ByteSizeLong(), bytes);
  message.AppendToString(&bytes);
}

void AppendPrefix(size_t length, std::string& bytes) {
  constexpr char kNotCompressed = 0;
  const uint32_t in_order = htonl(static_cast<uint32_t>(length));
  bytes.push_back(kNotCompressed);
  bytes.append(reinterpret_cast<const char*>(&in_order), sizeof(in_order));
}

}  // namespace blixard::rpc
