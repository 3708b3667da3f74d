// Reads the images of a scheduler's objects, for its journal and its digest.
#include "scheduler/core/change_scope.h"

#include <glog/logging.h>

#include <cstddef>
#include <cstdint>
#include <string>

#include "absl/status/status.h"
#include "scheduler/core/change_format.h"
#include "scheduler/core/change_journal.h"
#include "scheduler/core/codec.h"
#include "scheduler/core/scheduler.h"
#include "scheduler/core/scheduler_parts.h"
#include "scheduler/core/stored_values.h"
#include "scheduler/state/pooled_name.h"

namespace blixard::scheduler {

using internal::ChangeJournal;
using internal::FeatureSource;
using internal::ObjectKey;
using stored_values::Type;

PooledName Scheduler::Parts::AppendImage(const ObjectKey& key, std::string& out) {
  const auto append = [&](const auto& value) {
    CHECK_EQ(stored_values::Append(value, out), absl::OkStatus());
  };
  if (key.type == Type::kRecord) {
    if (!IsTaken(key.slot)) return {};
    ReadRecord(key.slot, changes.to_encode, &changes.spare);
    append(changes.to_encode);
    return cpu_features.Share(key.slot);
  }
  if (key.type == Type::kSavedNode) {
    const NodeId node = fleet().Find(key.name);
    if (node == kNoNode) return {};
    append(stored_values::SavedNode{.spec = fleet().spec(node),
                                    .is_unavailable = fleet().is_unavailable(node)});
    return fleet().shared_cpu_features(Fleet::RowOf(node));
  }
  if (key.type == Type::kPool) {
    const PoolId pool = fleet().pools().Find(key.name);
    if (pool != kNoPool) append(fleet().pools().at(pool).spec);
  } else if (key.type == Type::kGroup) {
    const auto group = ledger->groups().Find(key.name);
    if (group.ok() && !IsPolicyGroup(key.name)) append(DescribeGroup(*group));
  } else if (key.type == Type::kQuota) {
    const TenantTable::Tenant* tenant = ledger->tenants().Find(key.name);
    if (tenant != nullptr && tenant->quota != TenantQuota{})
      append(QuotaSpec{tenant->name, tenant->quota});
  } else {
    append(stored_values::SavedSettings{fleet().failover_reserve_percent()});
  }
  return {};
}

uint64_t Scheduler::Parts::ComputeHash(const ObjectKey& key) {
  changes.value.clear();
  const PooledName features = AppendImage(key, changes.value);
  return internal::HashImage({changes.value, features.view()});
}

uint64_t Scheduler::Parts::ComputeDigest() {
  if (digest) return *digest;
  uint64_t sum = ComputeHash({Type::kSavedSettings});
  for (const PoolId pool : fleet().pools().List())
    sum += ComputeHash({Type::kPool, fleet().pools().at(pool).spec.name});
  for (const GroupTable::GroupId group : ledger->groups().List())
    sum += ComputeHash({Type::kGroup, ledger->groups().name(group)});
  ledger->tenants().ForEach(
      [&](const TenantTable::Tenant& tenant) { sum += ComputeHash({Type::kQuota, tenant.name}); });
  for (size_t row = 0; row < fleet().rows(); ++row) {
    if (fleet().room(row).is_node())
      sum += ComputeHash({Type::kSavedNode, fleet().name(Fleet::IdOfRow(row))});
  }
  for (uint32_t slot = 0; slot < vms.size(); ++slot) sum += ComputeHash({.slot = slot});
  return digest.emplace(sum);
}

internal::LocalState Scheduler::Parts::ReadLocalState(const ObjectKey& key) const {
  internal::LocalState local = {.slot = key.slot};
  if (key.type == Type::kSavedNode) {
    const NodeId node = fleet().Find(key.name);
    if (node != kNoNode) local.node = {node, fleet().registration(node)};
  } else if (key.type == Type::kRecord && IsTaken(key.slot)) {
    local.generation = vms[key.slot].generation;
    if (const auto state = mobility.find(key.slot); state != mobility.end()) {
      local.previous_node = state->second.previous_node;
      local.moved_in = state->second.moved_in;
    }
    if (const LoadHistory* load = FindLoad(key.slot)) local.load = *load;
  }
  return local;
}

void Scheduler::Parts::ChangeScope::Begin(const ObjectKey& key, Origin origin) {
  ChangeJournal& journal = parts_.changes;
  journal.name.assign(key.name.data(), key.name.size());  // the view may be the object's own
  ChangeJournal::Entry& entry = journal.entries.emplace_back(
      ChangeJournal::Entry{.type = key.type,
                           .name = journal.images.size(),
                           .encoded = journal.encoded.size(),
                           .digest_before = parts_.digest.value(),
                           .local_before = parts_.ReadLocalState(key)});
  journal.images += journal.name;
  entry.before = journal.images.size();
  if (origin == Origin::kCurrent) entry.features_before = parts_.AppendImage(key, journal.images);
  entry.after = journal.images.size();
  if (key.type == Type::kRecord && entry.after > entry.before) {
    vm_id_ = parts_.vms[key.slot].id;
    vm_node_ = parts_.vms[key.slot].node();
  }
  has_begun_ = true;
}

void Scheduler::Parts::ChangeScope::End() {
  ChangeJournal& journal = parts_.changes;
  ChangeJournal::Entry& entry = journal.entries.back();
  const ObjectKey key = {entry.type, journal.name, entry.local_before.slot};
  entry.features_after = parts_.AppendImage(key, journal.images);
  entry.end = journal.images.size();
  const internal::ObjectImage before = journal.ImageBefore(entry);
  const internal::ObjectImage after = journal.ImageAfter(entry);
  if (before == after) return journal.PopEntry();

  const auto find_feature_source = [&] {
    if (after.cpu_features.empty()) return FeatureSource::kNone;
    if (after.cpu_features == before.cpu_features) return FeatureSource::kUnchanged;
    const bool has_those_of_node =
        key.type == Type::kRecord &&
        after.cpu_features ==
            parts_.fleet().cpu_features(Fleet::RowOf(parts_.vms[key.slot].node()));
    return has_those_of_node ? FeatureSource::kNode : FeatureSource::kListed;
  };
  const uint64_t hash_before = internal::HashImage(before);
  internal::AppendChange({.type = key.type,
                          .existed = !before.value.empty(),
                          .name = vm_node_ == kNoNode ? key.name : parts_.fleet().name(vm_node_),
                          .vm_id = vm_id_,
                          .vm_hash = hash_before,
                          .value = after.value,
                          .feature_source = find_feature_source(),
                          .cpu_features = after.cpu_features},
                         journal.encoded);
  parts_.digest = entry.digest_before - hash_before + internal::HashImage(after);
}

}  // namespace blixard::scheduler
