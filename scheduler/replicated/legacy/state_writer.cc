#include <array>
#include <string>
#include <vector>

#include "absl/types/span.h"
#include "memory_optimization/byte_writer.h"
#include "scheduler/replicated/format/outcome.h"
#include "scheduler/replicated/format/snapshot_buffering.h"
#include "scheduler/replicated/legacy/positional_snapshot.h"
#include "scheduler/replicated/legacy/state_format.h"
#include "scheduler/replicated/store/state_rows.h"
#include "scheduler/state/slot_set.h"

namespace blixard::scheduler {
namespace {

// Writes one piece after the other; the first error stays.
class StateWriter {
 public:
  StateWriter(const StateImage& image, BufferedSink& out) : image_(image), out_(out) {}

  absl::Status Write() {
    WriteHeader();
    for (const auto& [key, definition] : *image_.cluster.definitions) {
      Put([&, kind = key.kind, &name = key.name](memory::ByteWriter& out) {
        out.Put(static_cast<uint8_t>(kind));
        out.PutText(name);
      });
      PutLong(definition);
    }
    WriteNodes();
    WriteVms();
    WriteRequests();
    image_.checkpoints.ForEach([this](const Checkpoint& checkpoint) {
      Put([&](memory::ByteWriter& out) {
        out.Put(checkpoint.index.value);
        PutDigest(checkpoint.digest, out);
      });
    });
    Put([this](memory::ByteWriter& out) { PutDigest(image_.cluster.digest, out); });
    return status_;
  }

 private:
  template <class Fill>
  void Put(Fill&& fill) {
    if (!status_.ok()) return;
    std::array<char, 1 + UINT8_MAX> bytes;  // a text with its length, as a remembered request is
    memory::ByteWriter writer(absl::MakeSpan(bytes));
    fill(writer);
    status_ = out_.Append(writer.written());
  }

  void PutLong(absl::string_view text) {
    Put([&](memory::ByteWriter& out) { out.Put(static_cast<uint32_t>(text.size())); });
    if (status_.ok()) status_ = out_.Append(text);
  }

  void PutSharedText(TextNumber text) {
    if (text >= numbers_.size()) numbers_.resize(text + 1);
    uint32_t& number = numbers_[text];
    const bool is_new = text != 0 && number == 0;
    if (is_new) number = ++texts_;
    Put([&](memory::ByteWriter& out) { out.Put(number); });
    if (!is_new) return;
    image_.cluster.texts.Read(text, text_);
    PutLong(text_);
  }

  static void PutDigest(const StateDigest& digest, memory::ByteWriter& out) {
    out.Put(digest.high);
    out.Put(digest.low);
  }

  void WriteHeader() {
    const ClusterImage& cluster = image_.cluster;
    Put([&](memory::ByteWriter& out) {
      out.Put(uint64_t{cluster.limits.max_nodes});
      out.Put(uint64_t{cluster.limits.max_vms});
      out.Put(uint64_t{cluster.limits.remembered_requests});
      out.Put(image_.checkpoints.interval());
      out.Put(image_.applied.value);
      out.Put(static_cast<uint64_t>(cluster.counters.next_vm_id));
      out.Put(static_cast<uint64_t>(cluster.counters.last_registration));
      if (cluster.remembered) {
        out.Put(static_cast<uint64_t>(cluster.counters.last_known_by_row));
      }
      out.Put(cluster.remembered ? cluster.counters.time.value : cluster.counters.first_request);
      out.Put(uint64_t{cluster.node_rows.size()});
      out.Put(uint64_t{cluster.vms.slots.size()});
      out.Put(uint64_t{cluster.remembered ? cluster.remembered->size() : cluster.requests.size});
      out.Put(uint64_t{image_.checkpoints.kept()});
      if (cluster.remembered) out.Put(uint64_t{cluster.definitions->size()});
    });
  }

  void WriteNodes() {
    const SlotSet& rows = image_.cluster.node_rows;
    for (uint32_t row = rows.NextTaken(0); row != SlotSet::kMaxSlots && status_.ok();
         row = rows.NextTaken(row + 1)) {
      WriteNode(image_.cluster.nodes[row]);
    }
  }

  void WriteNode(const ClusterImage::Node& node) {
    Put([&](memory::ByteWriter& out) {
      PutNodeHead(node, out);
      out.PutText(node.name.view());
    });
    if (image_.cluster.remembered) PutSharedText(node.traits);
  }

  void WriteVms() {
    const VmTableImage& table = image_.cluster.vms;
    for (uint32_t slot = table.slots.NextTaken(0); slot != VmTable::kNoSlot && status_.ok();
         slot = table.slots.NextTaken(slot + 1)) {
      WriteVm(slot, table.vms[slot]);
    }
  }

  void WriteVm(uint32_t slot, const Vm& vm) {
    const bool more = HasMore(vm);
    Put([&](memory::ByteWriter& out) {
      PutVm(slot, vm, out);
      if (image_.cluster.remembered) out.Put(static_cast<uint8_t>(more));
      if (more) PutMore(vm, out);
    });
    if (!more) return;
    for (const TextNumber text : {vm.texts.tenant, vm.texts.needs, vm.texts.labels}) {
      PutSharedText(text);
    }
  }

  void WriteRequests() {
    if (image_.cluster.remembered) {
      return image_.cluster.remembered->ForEach([this](absl::string_view row) {
        Put([&](memory::ByteWriter& out) { out.PutText(row); });
        return status_.ok();
      });
    }
    const RequestTableImage& table = image_.cluster.requests;
    for (uint64_t at = table.first_position(); at != table.next_position && status_.ok(); ++at) {
      const RecordedRequest& request = table.at(at);
      Put([&](memory::ByteWriter& out) {
        out.Put(request.id.client_id);
        out.Put(request.id.sequence);
        for (const char byte : EncodeOutcome(request.outcome)) out.Put(static_cast<uint8_t>(byte));
      });
    }
  }

  const StateImage& image_;
  BufferedSink& out_;
  absl::Status status_;
  std::vector<uint32_t> numbers_;  // by text: its number here; 0: it did not come yet
  uint32_t texts_ = 0;
  std::string text_;
};

}  // namespace

absl::Status WritePositional(const StateImage& image, BufferedSink& out) {
  return StateWriter(image, out).Write();
}

}  // namespace blixard::scheduler
