// The layout of each value that codec.h and Scheduler::Save write. README.md describes the format,
// and how to change it.
#ifndef BLIXARD_SCHEDULER_CORE_STORED_VALUES_H_
#define BLIXARD_SCHEDULER_CORE_STORED_VALUES_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "memory_optimization/byte_writer.h"
#include "scheduler/archive/spec_archive.h"
#include "scheduler/core/codec.h"
#include "scheduler/core/scheduler.h"

namespace blixard::scheduler::stored_values {

inline constexpr uint8_t kVersion = 1;
inline constexpr uint8_t kRestartVersion = 2;  // of a record with `restarts`

enum class Type : uint8_t {
  kNode = 1,
  kPool = 2,
  kGroup = 3,
  kQuota = 4,
  kVm = 5,
  kRequest = 6,
  kRecord = 7,
  kSavedNode = 8,
  kSavedSettings = 9,
  kChanges = 10,  // see change_format.h
};

struct SavedNode {
  NodeSpec spec{};
  std::vector<std::string> cpu_features{};
  bool is_unavailable = false;
};

struct SavedSettings {
  uint32_t failover_reserve_percent = 0;
};

// A Layout has the type of a value, and Walk, which passes its fields to a Writer or a Reader.
// A NodeSpec or a VmSpec extends to the end of the bytes, so it comes last.
template <class Value>
struct Layout;

template <>
struct Layout<NodeSpec> {
  static constexpr Type kType = Type::kNode;
  static void Walk(auto& archive, auto& node) { Each(archive, node.name, node.capacity, node); }
};

template <>
struct Layout<PoolSpec> {
  static constexpr Type kType = Type::kPool;
  static void Walk(auto& archive, auto& pool) { Each(archive, pool.name, pool); }
};

template <>
struct Layout<GroupSpec> {
  static constexpr Type kType = Type::kGroup;
  static void Walk(auto& archive, auto& group) { Each(archive, group.name, group.rules); }
};

template <>
struct Layout<QuotaSpec> {
  static constexpr Type kType = Type::kQuota;
  static void Walk(auto& archive, auto& quota) { Each(archive, quota.tenant, quota.quota); }
};

template <>
struct Layout<VmSpec> {
  static constexpr Type kType = Type::kVm;
  static void Walk(auto& archive, auto& vm) {
    BaseFields(archive, vm);
    ExtensionFields(archive, vm, /*trailing_bytes=*/0);
  }
};

template <>
struct Layout<PlaceRequest> {
  static constexpr Type kType = Type::kRequest;
  static void Walk(auto& archive, auto& request) {
    archive.Long(request.name);
    Each(archive, request.id, request.tenant, request.groups, request.labels, request.until,
         request.node, request.devices, request.cells);
    Layout<VmSpec>::Walk(archive, request.vm);
  }
};

template <>
struct Layout<Scheduler::VmRecord> {
  static constexpr Type kType = Type::kRecord;
  static void Walk(auto& archive, auto& record) {
    auto& options = record.options;
    archive(options.priority);
    archive.TaggedExtension([&] { return record.restarts; }, record.restarts);
    Each(archive, options.is_preemptible, options.is_pinned, options.eviction, options.is_stopped,
         options.can_migrate_live, options.disks_moved);
    archive.Long(options.cpu_features);
    Each(archive, record.target_node, record.target_devices, record.target_cells);
    Layout<PlaceRequest>::Walk(archive, record.request);
  }
};

template <>
struct Layout<SavedNode> {
  static constexpr Type kType = Type::kSavedNode;
  static void Walk(auto& archive, auto& node) {
    archive.Long(node.cpu_features);
    archive(node.is_unavailable);
    Layout<NodeSpec>::Walk(archive, node.spec);
  }
};

template <>
struct Layout<SavedSettings> {
  static constexpr Type kType = Type::kSavedSettings;
  static void Walk(auto& archive, auto& settings) { archive(settings.failover_reserve_percent); }
};

// A value has the oldest version that can hold it, so that older releases read what they can.
uint8_t VersionOf(const auto& /*value*/) { return kVersion; }
inline uint8_t VersionOf(const Scheduler::VmRecord& record) {
  return record.restarts ? kRestartVersion : kVersion;
}

// kUnimplemented if it is above `newest`; kDataLoss if no release writes it.
absl::Status CheckVersion(uint8_t version, uint8_t newest = kVersion);

// The value at the front of some bytes.
struct Frame {
  uint8_t version = 0;
  Type type{};
  absl::string_view fields{};
  absl::string_view rest{};  // the bytes after the value
};
// Errors: as CheckVersion; kDataLoss if the value is truncated.
absl::StatusOr<Frame> ReadFrame(absl::string_view bytes);
absl::Status WrongTypeError(Type want, const Frame& got);  // kInvalidArgument

// As Encode of codec.h.
template <class Value>
absl::Status Append(const Value& value, std::string& out) {
  const size_t start = out.size();
  spec_archive::Writer writer(out);
  writer(VersionOf(value));
  writer(Layout<Value>::kType);
  writer(uint32_t{0});  // the length, which is not known yet
  const size_t fields = out.size();
  Layout<Value>::Walk(writer, value);
  const size_t length = out.size() - fields;
  if (!writer.ok() || length > UINT32_MAX) {
    out.resize(start);
    return absl::InvalidArgumentError(
        "cannot encode the value: a list has more than 255 items, or a string more than 255 bytes");
  }
  memory::StoreLittleEndian(static_cast<uint32_t>(length), &out[fields - sizeof(uint32_t)]);
  return absl::OkStatus();
}

// As Decode of codec.h.
template <class Value>
absl::Status Consume(absl::string_view& in, Value& value,
                     internal::SpareElements* spare = nullptr) {
  const absl::StatusOr<Frame> frame = ReadFrame(in);
  if (!frame.ok()) return frame.status();
  if (frame->type != Layout<Value>::kType) return WrongTypeError(Layout<Value>::kType, *frame);
  spec_archive::Reader reader(frame->fields, spare);
  Layout<Value>::Walk(reader, value);
  if (!reader.IsDone() || frame->version != VersionOf(value))
    return absl::DataLossError("the encoded value is damaged");
  in = frame->rest;
  return absl::OkStatus();
}

}  // namespace blixard::scheduler::stored_values

#endif  // BLIXARD_SCHEDULER_CORE_STORED_VALUES_H_
