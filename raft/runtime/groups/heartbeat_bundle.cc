#include "raft/runtime/groups/heartbeat_bundle.h"

#include <glog/logging.h>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "memory_optimization/byte_reader.h"
#include "memory_optimization/byte_writer.h"
#include "raft/core/checksum.h"

namespace blixard::raft {
namespace {

using memory::AppendLittleEndian;
using memory::LoadLittleEndian;
using memory::StoreLittleEndian;

constexpr size_t kChecksumBytes = 4;
constexpr size_t kLengthOffset = 4;
constexpr size_t kVersionOffset = 8;
constexpr size_t kReservedOffset = 9;
constexpr size_t kReservedBytes = 3;
constexpr size_t kCountOffset = 12;
constexpr size_t kFromOffset = 16;
constexpr size_t kToOffset = 24;
constexpr size_t kFlagsOffset = kHeartbeatRecordBytes - 1;  // in a record
constexpr size_t kIdentityOffset = kHeartbeatRecordBytes;   // likewise

enum Flag : uint8_t { kReply = 1, kReject = 2, kLostData = 4, kAllFlags = 7 };

size_t RecordBytes(absl::string_view frame) {
  return frame[kVersionOffset] == kIdentityBundleVersion ? kIdentityRecordBytes
                                                         : kHeartbeatRecordBytes;
}

uint32_t ChecksumOf(absl::string_view frame) {
  return ExtendCrc32c(0, frame.substr(kChecksumBytes));
}

absl::Status CheckShape(absl::string_view frame) {
  if (frame.size() < kHeartbeatBundleHeaderBytes) {
    return absl::DataLossError(absl::StrCat("heartbeats: want ", kHeartbeatBundleHeaderBytes,
                                            " bytes at least, got ", frame.size()));
  }
  const auto length = LoadLittleEndian<uint32_t>(frame.data() + kLengthOffset);
  if (length != frame.size()) {
    return absl::DataLossError(absl::StrCat("heartbeats: length at byte 4: want ", frame.size(),
                                            " (the bytes there are), got ", length));
  }
  const auto want = LoadLittleEndian<uint32_t>(frame.data());
  if (const uint32_t got = ChecksumOf(frame); got != want) {
    return absl::DataLossError(
        absl::StrFormat("heartbeats: checksum at byte 0: want %08x, got %08x", got, want));
  }
  return absl::OkStatus();
}

absl::Status CheckContent(absl::string_view frame) {
  if (!IsHeartbeatBundle(frame)) {
    return absl::InvalidArgumentError(
        absl::StrCat("heartbeats: format version at byte 8: want ", int{kHeartbeatBundleVersion},
                     " or ", int{kIdentityBundleVersion}, ", got ", int{frame[kVersionOffset]}));
  }
  for (size_t i = kReservedOffset; i < kReservedOffset + kReservedBytes; ++i) {
    if (frame[i] == 0) continue;
    return absl::InvalidArgumentError(absl::StrCat("heartbeats: byte ", i, ": want 0, got ",
                                                   int{static_cast<uint8_t>(frame[i])}));
  }
  const uint64_t count = LoadLittleEndian<uint32_t>(frame.data() + kCountOffset);
  const size_t record_bytes = RecordBytes(frame);
  if (count == 0 || kHeartbeatBundleHeaderBytes + count * record_bytes != frame.size()) {
    return absl::InvalidArgumentError(
        absl::StrCat("heartbeats: number of records at byte 12: want what ", frame.size(),
                     " bytes hold, got ", count));
  }
  for (uint64_t i = 0; i < count; ++i) {
    const char* const record = frame.data() + kHeartbeatBundleHeaderBytes + i * record_bytes;
    const auto flags = static_cast<uint8_t>(record[kFlagsOffset]);
    if (flags > kAllFlags) {
      return absl::InvalidArgumentError(absl::StrCat(
          "heartbeats: flags of record ", i, ": want 0 to ", int{kAllFlags}, ", got ", int{flags}));
    }
    if (record_bytes == kIdentityRecordBytes &&
        LoadLittleEndian<uint64_t>(record + kIdentityOffset) == 0) {
      return absl::InvalidArgumentError(
          absl::StrCat("heartbeats: identity of record ", i, ": want one, got 0"));
    }
  }
  return absl::OkStatus();
}

}  // namespace

HeartbeatBundle::HeartbeatBundle(Route route, size_t max_bytes)
    : route_(route), max_bytes_(max_bytes) {
  CHECK_GE(max_bytes, kHeartbeatBundleHeaderBytes + record_bytes());
  frame_.reserve(max_bytes);
  Clear();
}

HeartbeatBundle::Route HeartbeatBundle::RouteOf(const Message& message) {
  return {.from = message.from, .to = message.to, .with_identity = message.identity != kNoIdentity};
}

bool HeartbeatBundle::CanCarry(const Message& message) {
  const bool is_reply = message.type == MessageType::kHeartbeatReply;
  if (message.type != MessageType::kHeartbeat && !is_reply) return false;
  return !message.urgent && !message.force && !message.wants_snapshot && message.entries.empty() &&
         message.payload.size() == 0 && message.log == EntryId{} &&
         message.founding_mark() == kNoIdentity;
}

void HeartbeatBundle::Add(const Message& message) {
  CHECK(CanCarry(message) && !full());
  CHECK(RouteOf(message) == route_) << "from " << message.from << " to " << message.to;
  AppendLittleEndian(static_cast<uint64_t>(message.cluster), frame_);
  AppendLittleEndian(message.term.value, frame_);
  AppendLittleEndian(message.commit.value, frame_);
  AppendLittleEndian(message.context, frame_);
  const bool is_reply = message.type == MessageType::kHeartbeatReply;
  frame_.push_back(static_cast<char>((is_reply ? kReply : 0) | (message.reject ? kReject : 0) |
                                     (message.lost_data ? kLostData : 0)));
  if (route_.with_identity) AppendLittleEndian(static_cast<uint64_t>(message.identity), frame_);
  ++records_;
}

absl::string_view HeartbeatBundle::Seal() {
  CHECK(!empty());
  char* const header = frame_.data();
  StoreLittleEndian(static_cast<uint32_t>(frame_.size()), header + kLengthOffset);
  header[kVersionOffset] = route_.with_identity ? kIdentityBundleVersion : kHeartbeatBundleVersion;
  StoreLittleEndian(records_, header + kCountOffset);
  StoreLittleEndian(static_cast<uint64_t>(route_.from), header + kFromOffset);
  StoreLittleEndian(static_cast<uint64_t>(route_.to), header + kToOffset);
  StoreLittleEndian(ChecksumOf(frame_), header);
  return frame_;
}

void HeartbeatBundle::Clear() {
  frame_.assign(kHeartbeatBundleHeaderBytes, '\0');
  records_ = 0;
}

bool IsHeartbeatBundle(absl::string_view frame) {
  return frame.size() > kVersionOffset && (frame[kVersionOffset] == kHeartbeatBundleVersion ||
                                           frame[kVersionOffset] == kIdentityBundleVersion);
}

absl::StatusOr<HeartbeatBundleReader> HeartbeatBundleReader::Open(absl::string_view frame) {
  if (absl::Status shape = CheckShape(frame); !shape.ok()) return shape;
  if (absl::Status content = CheckContent(frame); !content.ok()) return content;
  HeartbeatBundleReader reader;
  reader.from_ = ReplicaId{LoadLittleEndian<uint64_t>(frame.data() + kFromOffset)};
  reader.to_ = ReplicaId{LoadLittleEndian<uint64_t>(frame.data() + kToOffset)};
  reader.record_bytes_ = RecordBytes(frame);
  reader.records_ = frame.substr(kHeartbeatBundleHeaderBytes);
  return reader;
}

void HeartbeatBundleReader::Next(Message& message) {
  CHECK_GE(records_.size(), record_bytes_);
  const char* const record = records_.data();
  const auto flags = static_cast<uint8_t>(record[kFlagsOffset]);
  message.Reset();
  message.type = (flags & kReply) != 0 ? MessageType::kHeartbeatReply : MessageType::kHeartbeat;
  message.reject = (flags & kReject) != 0;
  message.lost_data = (flags & kLostData) != 0;
  message.from = from_;
  message.to = to_;
  message.cluster = ClusterId{LoadLittleEndian<uint64_t>(record)};
  message.term.value = LoadLittleEndian<uint64_t>(record + 8);
  message.commit.value = LoadLittleEndian<uint64_t>(record + 16);
  message.context = LoadLittleEndian<uint64_t>(record + 24);
  if (record_bytes_ == kIdentityRecordBytes) {
    message.identity = GroupIdentity{LoadLittleEndian<uint64_t>(record + kIdentityOffset)};
  }
  records_.remove_prefix(record_bytes_);
}

}  // namespace blixard::raft
