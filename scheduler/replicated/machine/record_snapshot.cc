#include "scheduler/replicated/machine/record_snapshot.h"

#include <glog/logging.h>

#include <cstddef>
#include <cstdint>
#include <deque>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "absl/types/span.h"
#include "memory_optimization/byte_reader.h"
#include "memory_optimization/byte_writer.h"
#include "scheduler/replicated/format/lifecycle_limits.h"
#include "scheduler/replicated/format/records.pb.h"
#include "scheduler/replicated/format/spec_codec.h"
#include "scheduler/replicated/store/lifecycle_records.h"
#include "scheduler/replicated/store/record_fields.h"

namespace blixard::scheduler {
namespace {

// A block ends once its records may take this much. One more VM with its texts still fits a buffer.
constexpr size_t kBlockBytes = size_t{24} << 10;
constexpr size_t kMaxRecordOverhead = 192;
static_assert(kBlockBytes + 2 * kMaxSpecBytes + 8 * kMaxRecordOverhead <= kSnapshotBlockBytes);
static_assert(kBlockBytes + kMaxLifecycleRecordBytes + 8 * kMaxRecordOverhead <=
              kSnapshotBlockBytes);

// Its hundreds of strings and records are reused by the thread's next snapshot.
stored::SnapshotBlock& EmptyBlock() {
  thread_local stored::SnapshotBlock block;
  block.Clear();
  return block;
}

class RecordWriter {
 public:
  RecordWriter(const StateImage& image, BufferedSink& out)
      : image_(image), cluster_(image.cluster), out_(out) {}

  absl::Status Write() {
    WriteHeader();
    for (const auto& [key, value] : *cluster_.definitions) {
      stored::Definition& record = *block_.add_definitions();
      record.set_kind(static_cast<stored::Definition::Kind>(key.kind));
      record.set_name(key.name);
      record.set_value(value);
      EndRecord(value.size());
    }
    ForEachSlot(cluster_.node_rows, [&](uint32_t row) { WriteNode(cluster_.nodes[row]); });
    ForEachSlot(cluster_.vms.slots, [&](uint32_t slot) { WriteVm(slot, cluster_.vms.vms[slot]); });
    cluster_.lifecycle->ForEach([&](const LifecycleRecord& record) {
      block_.add_lifecycle(record.bytes);
      EndRecord(record.bytes.size());
    });
    cluster_.remembered->ForEach([&](absl::string_view row) {
      SetText(row, block_.add_requests());
      EndRecord(row.size());
      return status_.ok();
    });
    image_.checkpoints.ForEach([&](const Checkpoint& checkpoint) {
      SetCheckpoint(checkpoint, *block_.add_checkpoints());
      EndRecord(0);
    });
    SetCheckpoint({.digest = cluster_.digest}, *block_.mutable_end());
    Append(block_);
    return status_;
  }

 private:
  void ForEachSlot(const SlotSet& slots, const auto& visit) const {
    for (uint32_t at = slots.NextTaken(0); at != SlotSet::kMaxSlots && status_.ok();
         at = slots.NextTaken(at + 1)) {
      visit(at);
    }
  }

  static void SetCheckpoint(const Checkpoint& checkpoint, stored::Checkpoint& record) {
    record.set_index(checkpoint.index.value);
    record.set_digest_high(checkpoint.digest.high);
    record.set_digest_low(checkpoint.digest.low);
  }

  void WriteHeader() {
    stored::SnapshotHeader header;
    header.set_level(cluster_.level);
    header.set_max_nodes(cluster_.limits.max_nodes);
    header.set_max_vms(cluster_.limits.max_vms);
    header.set_remembered_requests(cluster_.limits.remembered_requests);
    header.set_checkpoint_interval(image_.checkpoints.interval());
    header.set_applied_index(image_.applied.value);
    header.set_next_vm_id(static_cast<uint64_t>(cluster_.counters.next_vm_id));
    header.set_last_registration(static_cast<uint64_t>(cluster_.counters.last_registration));
    header.set_last_known_by_row(static_cast<uint64_t>(cluster_.counters.last_known_by_row));
    header.set_time(cluster_.counters.time.value);
    header.set_generation(cluster_.counters.generation);
    Append(header);
  }

  void WriteNode(const ClusterImage::Node& node) {
    stored::Node& record = *block_.add_nodes();
    record.set_id(static_cast<uint32_t>(node.id));
    record.set_registration(static_cast<uint64_t>(node.registration));
    SetText(node.name.view(), record.mutable_name());
    SetResources(node.capacity, record);
    record.set_traits(NumberOf(node.traits));
    EndRecord(0);
  }

  void WriteVm(uint32_t slot, const Vm& vm) {
    stored::Vm& record = *block_.add_vms();
    record.set_slot(slot);
    SetText(vm.name.view(), record.mutable_name());
    SetPlacement(vm.placement, record);
    record.set_tenant(NumberOf(vm.texts.tenant));
    record.set_needs(NumberOf(vm.texts.needs));
    if (vm.texts.labels != 0) record.set_labels(NumberOf(vm.texts.labels));
    EndRecord(0);
  }

  // Texts are renumbered by first use, because the state's numbers differ between replicas.
  uint32_t NumberOf(TextNumber text) {
    if (text == 0) return 0;
    if (text >= numbers_.size()) numbers_.resize(text + 1);
    if (numbers_[text] != 0) return numbers_[text];
    std::string& bytes = *block_.add_texts();
    cluster_.texts.Read(text, bytes);
    block_bytes_ += bytes.size();
    return numbers_[text] = ++texts_;
  }

  void EndRecord(size_t payload_bytes) {
    block_bytes_ += payload_bytes + kMaxRecordOverhead;
    if (block_bytes_ < kBlockBytes) return;
    Append(block_);
    block_.Clear();
    block_bytes_ = 0;
  }

  void Append(const google::protobuf::MessageLite& record) {
    if (!status_.ok()) return;
    bytes_.assign(sizeof(uint32_t), '\0');
    CHECK(record.AppendToString(&bytes_));
    memory::ByteWriter(absl::MakeSpan(bytes_))
        .Put(static_cast<uint32_t>(bytes_.size() - sizeof(uint32_t)));
    status_ = out_.Append(bytes_);
  }

  const StateImage& image_;
  const ClusterImage& cluster_;
  BufferedSink& out_;
  absl::Status status_;  // the first error
  stored::SnapshotBlock& block_ = EmptyBlock();
  size_t block_bytes_ = 0;
  std::vector<uint32_t> numbers_;  // by TextNumber; 0: not written yet
  uint32_t texts_ = 0;
  std::string bytes_;
};

absl::Status Malformed(absl::string_view what) {
  return absl::DataLossError(absl::StrCat("state snapshot: ", what));
}

absl::Status TakeRecord(BufferedSource& in, google::protobuf::MessageLite& record) {
  absl::StatusOr<absl::string_view> bytes = in.Take(sizeof(uint32_t));
  if (!bytes.ok()) return bytes.status();
  const auto size = memory::ByteReader(*bytes).Get<uint32_t>();
  if (size > kSnapshotBlockBytes)
    return Malformed(absl::StrCat("a block of ", size, " bytes is too large"));
  bytes = in.Take(size);
  if (!bytes.ok()) return bytes.status();
  return record.ParseFromArray(bytes->data(), static_cast<int>(size))
             ? absl::OkStatus()
             : Malformed("a block cannot be parsed");
}

class RecordReader {
 public:
  RecordReader(BufferedSource& in, StateBuilder& builder) : in_(in), builder_(builder) {}

  absl::Status Read() {
    absl::Status status = ReadHeader();
    stored::SnapshotBlock block;
    const auto add_all = [&](const auto& records) {
      for (int i = 0; status.ok() && i < records.size(); ++i) status = Add(records[i]);
    };
    while (status.ok() && !block.has_end()) {
      status = TakeRecord(in_, block);
      texts_.insert(texts_.end(), block.texts().begin(), block.texts().end());
      add_all(block.definitions());
      add_all(block.nodes());
      add_all(block.vms());
      for (const std::string& record : block.lifecycle()) {
        if (status.ok() && !builder_.cluster().PutRecord(record))
          status = Malformed("a lifecycle record is invalid");
      }
      add_all(block.requests());
      add_all(block.checkpoints());
    }
    return status.ok() ? builder_.CheckDigest(DigestOf(block.end())) : status;
  }

 private:
  static StateDigest DigestOf(const stored::Checkpoint& record) {
    return {.high = record.digest_high(), .low = record.digest_low()};
  }

  absl::Status ReadHeader() {
    stored::SnapshotHeader header;
    if (absl::Status status = TakeRecord(in_, header); !status.ok()) return status;
    if (header.level() < 2 || header.level() > kNewestLevel) {
      return Malformed(absl::StrCat("this version cannot read feature level ", header.level()));
    }
    return builder_.Begin(
        {.level = header.level(),
         .options = {.limits = {.max_nodes = header.max_nodes(),
                                .max_vms = header.max_vms(),
                                .remembered_requests = header.remembered_requests()},
                     .checkpoint_interval = header.checkpoint_interval()},
         .applied = {header.applied_index()},
         .counters = {.next_vm_id = VmId{header.next_vm_id()},
                      .last_registration = RegistrationId{header.last_registration()},
                      .last_known_by_row = RegistrationId{header.last_known_by_row()},
                      .time = {header.time()},
                      .generation = header.generation()}});
  }

  bool HasText(uint32_t number) const {
    return number < texts_.size() && texts_[number].size() <= kMaxSpecBytes;
  }

  absl::Status Add(const stored::Definition& record) {
    return builder_.AddDefinition(
        {.kind = static_cast<DefinitionKind>(record.kind()), .name = record.name()},
        record.value());
  }

  absl::Status Add(const stored::Node& record) {
    if (!HasText(record.traits())) return Malformed("a node refers to a missing text");
    return builder_.AddNode(
        {.name = record.name(), .capacity = ResourcesOf(record)},
        {.id = NodeId{record.id()}, .registration = RegistrationId{record.registration()}},
        texts_[record.traits()]);
  }

  absl::Status Add(const stored::Vm& record) {
    if (!HasText(record.tenant()) || !HasText(record.needs()) || !HasText(record.labels())) {
      return Malformed("a VM refers to a missing text");
    }
    return builder_.AddVm(record.slot(), {texts_[record.tenant()], record.name()},
                          {.needs = texts_[record.needs()], .labels = texts_[record.labels()]},
                          PlacementOf(record));
  }

  absl::Status Add(const std::string& request) {
    return builder_.cluster().RestoreRequest(request);
  }

  absl::Status Add(const stored::Checkpoint& record) {
    return builder_.AddCheckpoint({.index = {record.index()}, .digest = DigestOf(record)});
  }

  BufferedSource& in_;
  StateBuilder& builder_;
  std::deque<std::string> texts_ = {""};  // by number
};

}  // namespace

absl::Status WriteRecords(const StateImage& image, BufferedSink& out) {
  return RecordWriter(image, out).Write();
}

absl::Status ReadRecords(BufferedSource& in, StateBuilder& builder) {
  return RecordReader(in, builder).Read();
}

uint32_t ReadLevel(BufferedSource& in) {
  stored::SnapshotHeader header;
  return TakeRecord(in, header).ok() ? header.level() : 0;
}

}  // namespace blixard::scheduler
