#include <deque>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "memory_optimization/byte_reader.h"
#include "memory_optimization/flat_map.h"
#include "scheduler/model/names.h"
#include "scheduler/model/node_view.h"
#include "scheduler/model/resources.h"
#include "scheduler/replicated/outcome.h"
#include "scheduler/replicated/resources_codec.h"
#include "scheduler/replicated/snapshot_buffering.h"
#include "scheduler/replicated/spec_codec.h"
#include "scheduler/replicated/state_format.h"
#include "scheduler/replicated/state_rows.h"
#include "scheduler/replicated/state_snapshot.h"

namespace blixard::scheduler {
namespace {

using namespace state_format;

struct Header {
  StateOptions options;
  raft::LogIndex applied{};
  ClusterCounters counters;
  uint64_t nodes = 0;
  uint64_t vms = 0;
  uint64_t requests = 0;
  uint64_t checkpoints = 0;
  uint64_t definitions = 0;
};

absl::Status Bad(absl::string_view field, absl::string_view want, uint64_t got) {
  return absl::DataLossError(
      absl::StrCat("state snapshot: ", field, ": want ", want, ", got ", got));
}

// An option of the snapshot against this replica's.
absl::Status CheckOption(absl::string_view name, uint64_t ours, uint64_t theirs) {
  if (ours == theirs) return absl::OkStatus();
  return absl::FailedPreconditionError(absl::StrCat(name, ": the snapshot was taken with ", theirs,
                                                    ", but this replica uses ", ours,
                                                    "; the value must match on all replicas"));
}

// Reads one piece after the other into a state of its own. ClusterState CHECKs what it is given, so
// everything is looked at before.
class StateReader {
 public:
  StateReader(raft::SnapshotSource& source, const StateOptions& options)
      : in_(source), options_(options), checkpoints_(options.checkpoint_interval) {}

  absl::StatusOr<RestoredState> Read() {
    absl::Status status = ReadHeader();
    if (status.ok()) status = CheckHeader();
    if (!status.ok()) return status;
    cluster_ = std::make_unique<ClusterState>(options_.limits);
    if (timed_) cluster_->Raise();
    cluster_->RestoreCounters(header_.counters);
    for (uint64_t i = 0; status.ok() && i < header_.definitions; ++i) status = ReadDefinition();
    for (uint64_t i = 0; status.ok() && i < header_.nodes; ++i) status = ReadNode();
    for (uint64_t i = 0; status.ok() && i < header_.vms; ++i) status = ReadVm();
    for (uint64_t i = 0; status.ok() && i < header_.requests; ++i) status = ReadRequest();
    for (uint64_t i = 0; status.ok() && i < header_.checkpoints; ++i) status = ReadCheckpoint();
    if (status.ok()) status = CheckDigest();
    if (status.ok()) status = in_.ExpectEnd();
    if (!status.ok()) return status;
    return RestoredState{
        .cluster = std::move(cluster_), .checkpoints = checkpoints_, .applied = header_.applied};
  }

 private:
  absl::Status ReadStart() {
    const absl::StatusOr<absl::string_view> bytes = in_.Take(kStartBytes);
    if (!bytes.ok()) return bytes.status();
    if (bytes->substr(0, kMagic.size()) != kMagic) {
      return absl::DataLossError("state snapshot: want \"BXSTATE\" first, got other bytes");
    }
    const uint8_t version = memory::ByteReader(bytes->substr(kMagic.size())).Get<uint8_t>();
    if (version != kPlainStateFormat && version != kTimedStateFormat) {
      return Bad("format version", "1 or 2", version);
    }
    timed_ = version == kTimedStateFormat;
    return absl::OkStatus();
  }

  absl::Status ReadHeader() {
    if (absl::Status status = ReadStart(); !status.ok()) return status;
    const absl::StatusOr<absl::string_view> bytes =
        in_.Take(timed_ ? kTimedStateHeaderBytes : kPlainStateHeaderBytes);
    if (!bytes.ok()) return bytes.status();
    memory::ByteReader in(*bytes);
    header_.options.limits.max_nodes = in.Get<uint64_t>();
    header_.options.limits.max_vms = in.Get<uint64_t>();
    header_.options.limits.remembered_requests = in.Get<uint64_t>();
    header_.options.checkpoint_interval = in.Get<uint64_t>();
    header_.applied = {in.Get<uint64_t>()};
    header_.counters.next_vm_id = VmId{in.Get<uint64_t>()};
    header_.counters.last_registration = RegistrationId{in.Get<uint64_t>()};
    if (timed_) header_.counters.last_known_by_row = RegistrationId{in.Get<uint64_t>()};
    (timed_ ? header_.counters.time.value : header_.counters.first_request) = in.Get<uint64_t>();
    header_.nodes = in.Get<uint64_t>();
    header_.vms = in.Get<uint64_t>();
    header_.requests = in.Get<uint64_t>();
    header_.checkpoints = in.Get<uint64_t>();
    if (timed_) header_.definitions = in.Get<uint64_t>();
    return absl::OkStatus();
  }

  absl::Status CheckHeader() const {
    const ClusterLimits& ours = options_.limits;
    const ClusterLimits& theirs = header_.options.limits;
    absl::Status status = CheckOption("max_nodes", ours.max_nodes, theirs.max_nodes);
    status.Update(CheckOption("max_vms", ours.max_vms, theirs.max_vms));
    status.Update(
        CheckOption("remembered_requests", ours.remembered_requests, theirs.remembered_requests));
    status.Update(CheckOption("checkpoint_interval", options_.checkpoint_interval,
                              header_.options.checkpoint_interval));
    status.Update(CheckCount("nodes", header_.nodes, MaxNodes()));
    status.Update(CheckCount("definitions", header_.definitions, kMaxGroups + kMaxTenants));
    status.Update(CheckCount("VMs", header_.vms, ours.max_vms));
    // In format 2 a leader bounds them, and each is read before the next takes memory.
    if (!timed_) {
      status.Update(CheckCount("requests", header_.requests, ours.remembered_requests));
    }
    status.Update(CheckCount("seconds", header_.counters.time.value, UINT32_MAX));
    status.Update(CheckCount("checkpoints", header_.checkpoints, CheckpointRing::kKept));
    if (header_.counters.last_known_by_row > header_.counters.last_registration) {
      status.Update(Bad("last node known by its row", "one that was registered",
                        static_cast<uint64_t>(header_.counters.last_known_by_row)));
    }
    if (header_.counters.next_vm_id == kNoVm) status.Update(Bad("next VM id", "above 0", 0));
    if (header_.counters.first_request + header_.requests < header_.requests) {
      status.Update(Bad("first request", "a position", header_.counters.first_request));
    }
    return status;
  }

  static absl::Status CheckCount(absl::string_view what, uint64_t count, uint64_t limit) {
    if (count <= limit) return absl::OkStatus();
    return Bad(absl::StrCat("number of ", what), absl::StrCat("at most ", limit), count);
  }

  absl::StatusOr<absl::string_view> TakeName(uint8_t size) {
    absl::StatusOr<absl::string_view> name = in_.Take(size);
    if (name.ok() && !IsValidName(*name)) return Bad("name", "a valid name, its length", size);
    return name;
  }

  size_t MaxNodes() const {
    const size_t most = options_.limits.max_nodes;
    return timed_ && most == kMaxNodesAtLevel0 ? Fleet::kMaxNodes : most;
  }

  absl::StatusOr<absl::string_view> TakeLong() {
    const absl::StatusOr<absl::string_view> size = in_.Take(4);
    if (!size.ok()) return size.status();
    const uint32_t bytes = memory::ByteReader(*size).Get<uint32_t>();
    if (bytes == 0 || bytes > kMaxSpecBytes) {
      return Bad("text", absl::StrCat("1 to ", kMaxSpecBytes, " bytes"), bytes);
    }
    return in_.Take(bytes);
  }

  // Valid until the next one is read.
  absl::StatusOr<absl::string_view> TakeSharedText() {
    const absl::StatusOr<absl::string_view> bytes = in_.Take(4);
    if (!bytes.ok()) return bytes.status();
    const uint32_t number = memory::ByteReader(*bytes).Get<uint32_t>();
    if (number == 0) return absl::string_view();
    if (number <= texts_.size()) return absl::string_view(texts_[number - 1]);
    if (number != texts_.size() + 1) return Bad("text", "the next number or a known one", number);
    const absl::StatusOr<absl::string_view> text = TakeLong();
    if (!text.ok()) return text.status();
    if (!known_texts_.insert(std::string(*text)).second) return Bad("text", "each once", number);
    return absl::string_view(texts_.emplace_back(*text));
  }

  absl::Status ReadDefinition() {
    const absl::StatusOr<absl::string_view> bytes = in_.Take(2);
    if (!bytes.ok()) return bytes.status();
    memory::ByteReader in(*bytes);
    DefinitionKey key = {.kind = static_cast<DefinitionKind>(in.Get<uint8_t>())};
    const absl::StatusOr<absl::string_view> name = TakeName(in.Get<uint8_t>());
    if (!name.ok()) return name.status();
    key.name = std::string(*name);
    const absl::StatusOr<absl::string_view> definition = TakeLong();
    if (!definition.ok()) return definition.status();
    const uint64_t kind = static_cast<uint8_t>(key.kind);
    if (kind < 1 || kind > 2 || key <= last_definition_) {
      return Bad("definition", "known kinds in the order of their names", kind);
    }
    const absl::Status defined = cluster_->RestoreDefinition(key, *definition);
    last_definition_ = std::move(key);
    return defined.ok() ? defined
                        : absl::DataLossError(absl::StrCat("state snapshot: ", defined.message()));
  }

  absl::Status ReadNode() {
    const absl::StatusOr<absl::string_view> bytes = in_.Take(kNodeBytes);
    if (!bytes.ok()) return bytes.status();
    memory::ByteReader in(*bytes);
    const Fleet::Place place = {.id = NodeId{in.Get<uint32_t>()},
                                .registration = RegistrationId{in.Get<uint64_t>()}};
    NodeSpec node;
    node.capacity = GetResources(in);
    const absl::StatusOr<absl::string_view> name = TakeName(in.Get<uint8_t>());
    if (!name.ok()) return name.status();
    node.name = std::string(*name);
    if (absl::Status status = CheckNode(node, place); !status.ok()) return status;
    const absl::StatusOr<absl::string_view> traits =
        timed_ ? TakeSharedText() : absl::string_view();
    if (!traits.ok()) return traits.status();
    absl::Status status = DecodeTraits(*traits, node);
    if (status.ok()) status = cluster_->RestoreNode(node, place);
    if (!status.ok()) {
      return absl::DataLossError(
          absl::StrCat("state snapshot: node ", node.name, ": ", status.message()));
    }
    text_.clear();
    EncodeTraits(cluster_->ledger().fleet().spec(place.id), text_);
    if (text_ != *traits) return Bad("traits", "them in order at node", RowOf(place));
    last_node_ = place.id;
    return absl::OkStatus();
  }

  static uint64_t RowOf(const Fleet::Place& place) { return static_cast<uint32_t>(place.id); }

  absl::Status CheckNode(const NodeSpec& node, const Fleet::Place& place) const {
    const uint64_t id = RowOf(place);
    if (place.id <= last_node_) return Bad("node id", "to rise", id);
    if (id > MaxNodes()) return Bad("node id", "at most max_nodes", id);
    if (place.registration == kNoRegistration ||
        place.registration > header_.counters.last_registration) {
      return Bad("registration", "one that was given", static_cast<uint64_t>(place.registration));
    }
    if (!IsValidResources(node.capacity)) return Bad("capacity", "a valid one at node", id);
    if (cluster_->ledger().fleet().Find(node.name) != kNoNode) {
      return Bad("name", "another at node", id);
    }
    return absl::OkStatus();
  }

  absl::Status ReadVm() {
    const absl::StatusOr<absl::string_view> bytes = in_.Take(kVmBytes);
    if (!bytes.ok()) return bytes.status();
    memory::ByteReader in(*bytes);
    const uint32_t slot = in.Get<uint32_t>();
    VmPlacement placement;
    placement.id = VmId{in.Get<uint64_t>()};
    placement.node = NodeId{in.Get<uint32_t>()};
    placement.resources = GetResources(in);
    const absl::StatusOr<absl::string_view> read = TakeName(in.Get<uint8_t>());
    if (!read.ok()) return read.status();
    const InlineName name(*read);
    VmTextsRead texts;
    if (timed_) {
      if (absl::Status status = ReadMoreOfVm(placement, texts); !status.ok()) return status;
    }
    const VmKey key(texts.tenant, name.view());
    if (absl::Status status = CheckVm(slot, key, placement); !status.ok()) return status;
    const absl::Status restored = cluster_->RestoreVm(
        slot, key, {.resources = placement.resources, .needs = texts.needs, .labels = texts.labels},
        placement);
    if (!restored.ok()) {
      return absl::DataLossError(absl::StrCat("state snapshot: node of VM: ", restored.message(),
                                              " at VM ", static_cast<uint64_t>(placement.id)));
    }
    next_slot_ = slot + 1;
    return absl::OkStatus();
  }

  struct VmTextsRead {
    std::string tenant{};
    std::string needs{};
    std::string labels{};
  };

  absl::Status ReadMoreOfVm(VmPlacement& placement, VmTextsRead& texts) {
    const absl::StatusOr<absl::string_view> flag = in_.Take(1);
    if (!flag.ok()) return flag.status();
    const uint8_t more = static_cast<uint8_t>(flag->front());
    if (more == 0) return absl::OkStatus();
    const absl::StatusOr<absl::string_view> bytes = in_.Take(kMoreBytes);
    if (!bytes.ok()) return bytes.status();
    memory::ByteReader in(*bytes);
    placement.until = in.Get<uint32_t>();
    placement.devices = in.Get<uint16_t>();
    placement.cells = in.Get<uint8_t>();
    for (std::string* text : {&texts.tenant, &texts.needs, &texts.labels}) {
      const absl::StatusOr<absl::string_view> read = TakeSharedText();
      if (!read.ok()) return read.status();
      text->assign(read->data(), read->size());
    }
    const bool says_something = placement.until > 0 || placement.devices > 0 ||
                                placement.cells > 0 || !texts.tenant.empty() ||
                                !texts.needs.empty() || !texts.labels.empty();
    if (more > 1 || !says_something || !IsTenantKey(texts.tenant) ||
        !cluster_->known_needs().IsValid(texts.needs) || !DecodeLabels(texts.labels).ok()) {
      return Bad("more of VM", "valid texts at VM", static_cast<uint64_t>(placement.id));
    }
    return absl::OkStatus();
  }

  absl::Status CheckVm(uint32_t slot, const VmKey& key, const VmPlacement& placement) const {
    const uint64_t id = static_cast<uint64_t>(placement.id);
    if (slot < next_slot_) return Bad("slot", "to rise", slot);
    if (slot >= options_.limits.max_vms) return Bad("slot", "below max_vms", slot);
    if (placement.id == kNoVm || placement.id >= header_.counters.next_vm_id) {
      return Bad("VM id", "one that was given", id);
    }
    if (!IsValidResources(placement.resources)) return Bad("resources", "valid ones at VM", id);
    const Fleet& fleet = cluster_->ledger().fleet();
    // Later states may have nodes with more on them than they are for.
    const bool fits = fleet.Contains(placement.node) &&
                      (timed_ || fleet.Check(placement.node, {.resources = placement.resources}) ==
                                     Misfit::kNone);
    if (!fits) return Bad("node of VM", "one with room at VM", id);
    if (cluster_->FindVm(key)) return Bad("name", "another at VM", id);
    return absl::OkStatus();
  }

  absl::Status ReadRow() {
    const absl::StatusOr<absl::string_view> size = in_.Take(1);
    if (!size.ok()) return size.status();
    const absl::StatusOr<absl::string_view> row = in_.Take(static_cast<uint8_t>(size->front()));
    return row.ok() ? cluster_->RestoreRequest(*row) : row.status();
  }

  absl::Status ReadRequest() {
    if (timed_) return ReadRow();
    const absl::StatusOr<absl::string_view> bytes = in_.Take(kRequestBytes);
    if (!bytes.ok()) return bytes.status();
    memory::ByteReader in(*bytes);
    RequestId id;
    id.client_id = in.Get<uint64_t>();
    id.sequence = in.Get<uint64_t>();
    const absl::StatusOr<Outcome> outcome = DecodeOutcome(in.rest());
    if (!outcome.ok()) {
      return absl::DataLossError(absl::StrCat("state snapshot: ", outcome.status().message()));
    }
    if (cluster_->FindOutcome(id)) return Bad("request", "each once, sequence", id.sequence);
    cluster_->RestoreOutcome(id, *outcome);
    return absl::OkStatus();
  }

  absl::StatusOr<StateDigest> ReadDigest() {
    const absl::StatusOr<absl::string_view> bytes = in_.Take(kDigestBytes);
    if (!bytes.ok()) return bytes.status();
    memory::ByteReader in(*bytes);
    StateDigest digest;
    digest.high = in.Get<uint64_t>();
    digest.low = in.Get<uint64_t>();
    return digest;
  }

  absl::Status ReadCheckpoint() {
    const absl::StatusOr<absl::string_view> bytes = in_.Take(kCheckpointBytes - kDigestBytes);
    if (!bytes.ok()) return bytes.status();
    const raft::LogIndex index{memory::ByteReader(*bytes).Get<uint64_t>()};
    const absl::StatusOr<StateDigest> digest = ReadDigest();
    if (!digest.ok()) return digest.status();
    const raft::LogIndex before =
        checkpoints_.latest() ? checkpoints_.latest()->index : raft::LogIndex{};
    if (index <= before || index > header_.applied) {
      return Bad("checkpoint", "to rise up to the entry applied last", index.value);
    }
    checkpoints_.Add({.index = index, .digest = *digest});
    return absl::OkStatus();
  }

  absl::Status CheckDigest() {
    const absl::StatusOr<StateDigest> digest = ReadDigest();
    if (!digest.ok()) return digest.status();
    if (*digest == cluster_->digest()) return absl::OkStatus();
    return absl::DataLossError(absl::StrCat("state snapshot: digest: want ",
                                            FormatDigest(cluster_->digest()),
                                            " for what was read, got ", FormatDigest(*digest)));
  }

  BufferedSource in_;
  const StateOptions& options_;
  Header header_;
  bool timed_ = false;
  std::unique_ptr<ClusterState> cluster_;
  CheckpointRing checkpoints_;
  NodeId last_node_ = kNoNode;
  uint32_t next_slot_ = 0;
  DefinitionKey last_definition_;
  std::deque<std::string> texts_;  // by number, from 1
  memory::FlatSet<std::string> known_texts_;
  std::string text_;
};

}  // namespace

absl::StatusOr<RestoredState> ReadState(raft::SnapshotSource& source, const StateOptions& options) {
  return StateReader(source, options).Read();
}

}  // namespace blixard::scheduler
