#include "scheduler/replicated/store/state_builder.h"

#include <string>

#include "absl/strings/str_cat.h"
#include "scheduler/replicated/format/spec_codec.h"
#include "scheduler/replicated/store/shown_node.h"

namespace blixard::scheduler {
namespace {

// An option of the snapshot against this replica's.
absl::Status CheckOption(absl::string_view name, uint64_t ours, uint64_t theirs) {
  if (ours == theirs) return absl::OkStatus();
  return absl::FailedPreconditionError(absl::StrCat(name, ": the snapshot was taken with ", theirs,
                                                    ", but this replica uses ", ours,
                                                    "; the value must match on all replicas"));
}

absl::Status Corrupt(absl::string_view object, const absl::Status& cause) {
  if (cause.ok()) return cause;
  return absl::DataLossError(absl::StrCat("state snapshot: ", object, ": ", cause.message()));
}

}  // namespace

absl::Status BadSnapshotField(absl::string_view field, absl::string_view want, uint64_t got) {
  return absl::DataLossError(
      absl::StrCat("state snapshot: ", field, ": want ", want, ", got ", got));
}

absl::Status StateBuilder::Begin(const Header& header) {
  header_ = header;
  const ClusterLimits& ours = options_.limits;
  const ClusterLimits& theirs = header_.options.limits;
  absl::Status status = CheckOption("max_nodes", ours.max_nodes, theirs.max_nodes);
  status.Update(CheckOption("max_vms", ours.max_vms, theirs.max_vms));
  status.Update(
      CheckOption("remembered_requests", ours.remembered_requests, theirs.remembered_requests));
  status.Update(CheckOption("checkpoint_interval", options_.checkpoint_interval,
                            header_.options.checkpoint_interval));
  if (header_.counters.last_known_by_row > header_.counters.last_registration) {
    status.Update(BadSnapshotField("last node known by its row", "one that was registered",
                                   static_cast<uint64_t>(header_.counters.last_known_by_row)));
  }
  if (header_.counters.next_vm_id == kNoVm)
    status.Update(BadSnapshotField("next VM id", "above 0", 0));
  if (header.counters.time.value > UINT32_MAX) {
    status.Update(
        BadSnapshotField("number of seconds", "at most 4294967295", header.counters.time.value));
  }
  if (!status.ok()) return status;
  cluster_ = std::make_unique<ClusterState>(options_.limits, options_.cache_bytes);
  if (header.level >= 1) cluster_->RaiseTo(header.level);
  cluster_->RestoreCounters(header.counters);
  return absl::OkStatus();
}

absl::Status StateBuilder::AddDefinition(DefinitionKey key, absl::string_view value) {
  const uint64_t kind = static_cast<uint8_t>(key.kind);
  if (!IsValidKey(key) || key <= last_definition_) {
    return BadSnapshotField("definition", "known kinds in the order of their names", kind);
  }
  last_definition_ = std::move(key);
  return Corrupt("definition", cluster_->RestoreDefinition(last_definition_, value));
}

absl::Status StateBuilder::AddNode(NodeSpec node, const Fleet::Place& place,
                                   absl::string_view traits) {
  const uint64_t id = static_cast<uint32_t>(place.id);
  if (place.id <= last_node_) return BadSnapshotField("node id", "to rise", id);
  if (id > MaxNodesOf(*cluster_)) return BadSnapshotField("node id", "at most max_nodes", id);
  if (place.registration == kNoRegistration ||
      place.registration > header_.counters.last_registration) {
    return BadSnapshotField("registration", "one that was given",
                            static_cast<uint64_t>(place.registration));
  }
  if (!IsValidResources(node.capacity))
    return BadSnapshotField("capacity", "a valid one at node", id);
  if (cluster_->ledger().fleet().Find(node.name) != kNoNode) {
    return BadSnapshotField("name", "another at node", id);
  }
  absl::Status status = DecodeTraits(traits, node);
  if (status.ok()) status = cluster_->RestoreNode(node, place);
  if (!status.ok()) return Corrupt(absl::StrCat("node ", id), status);
  std::string canonical;
  EncodeTraits(cluster_->ledger().fleet().spec(place.id), canonical);
  if (canonical != traits) return BadSnapshotField("traits", "them in order at node", id);
  last_node_ = place.id;
  return absl::OkStatus();
}

absl::Status StateBuilder::AddVm(uint32_t slot, const VmKey& key, const NewVm& texts,
                                 const VmPlacement& placement) {
  const auto id = static_cast<uint64_t>(placement.id);
  if (!IsValidName(key.name) || !IsTenantKey(key.tenant) || !DecodeLabels(texts.labels).ok()) {
    return absl::DataLossError(
        absl::StrCat("state snapshot: VM ", id, " has an invalid name, tenant or label"));
  }
  if (absl::Status status = CheckVm(slot, key, placement); !status.ok()) return status;
  next_slot_ = slot + 1;
  const absl::Status status = cluster_->RestoreVm(slot, key, texts, placement);
  return status.ok() ? status : Corrupt(absl::StrCat("node of VM ", id), status);
}

absl::Status StateBuilder::CheckVm(uint32_t slot, const VmKey& key,
                                   const VmPlacement& placement) const {
  const uint64_t id = static_cast<uint64_t>(placement.id);
  if (slot < next_slot_) return BadSnapshotField("slot", "to rise", slot);
  if (slot >= options_.limits.max_vms) return BadSnapshotField("slot", "below max_vms", slot);
  if (placement.id == kNoVm || placement.id >= header_.counters.next_vm_id) {
    return BadSnapshotField("VM id", "one that was given", id);
  }
  if (!IsValidResources(placement.resources))
    return BadSnapshotField("resources", "valid ones at VM", id);
  const Fleet& fleet = cluster_->ledger().fleet();
  // Later states may have nodes with more on them than they are for.
  const bool fits =
      fleet.Contains(placement.node) &&
      (header_.level > 0 ||
       fleet.Check(placement.node, {.resources = placement.resources}) == Misfit::kNone);
  if (!fits) return BadSnapshotField("node of VM", "one with room at VM", id);
  if (cluster_->FindVm(key)) return BadSnapshotField("name", "another at VM", id);
  return absl::OkStatus();
}

absl::Status StateBuilder::AddCheckpoint(const Checkpoint& checkpoint) {
  const raft::LogIndex before =
      checkpoints_.latest() ? checkpoints_.latest()->index : raft::LogIndex{};
  if (checkpoint.index <= before || checkpoint.index > header_.applied) {
    return BadSnapshotField("checkpoint", "to rise up to the entry applied last",
                            checkpoint.index.value);
  }
  checkpoints_.Add(checkpoint);
  return absl::OkStatus();
}

absl::Status StateBuilder::CheckDigest(const StateDigest& digest) const {
  if (digest == cluster_->digest()) return absl::OkStatus();
  return absl::DataLossError(absl::StrCat("state snapshot: digest mismatch: the contents have ",
                                          FormatDigest(cluster_->digest()),
                                          ", but the snapshot states ", FormatDigest(digest)));
}

}  // namespace blixard::scheduler
