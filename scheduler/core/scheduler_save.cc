// Scheduler::Save and Scheduler::Load.
#include <algorithm>
#include <cstddef>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "absl/types/span.h"
#include "scheduler/core/codec.h"
#include "scheduler/core/save_stream.h"
#include "scheduler/core/scheduler.h"
#include "scheduler/core/scheduler_parts.h"
#include "scheduler/core/stored_values.h"
#include "scheduler/model/cpu_features.h"
#include "scheduler/state/ledger.h"

namespace blixard::scheduler {
namespace {

using stored_values::SavedNode;
using stored_values::SavedSettings;

std::vector<QuotaSpec> ListQuotasByTenant(const TenantTable& tenants) {
  std::vector<QuotaSpec> quotas;
  tenants.ForEach([&](const TenantTable::Tenant& tenant) {
    if (tenant.quota != TenantQuota{}) quotas.push_back({tenant.name, tenant.quota});
  });
  std::ranges::sort(quotas, {}, &QuotaSpec::tenant);
  return quotas;
}

// Writes the values of a save, in an order that does not depend on the scheduler's history.
class Saver {
 public:
  Saver(const Scheduler& scheduler, internal::SaveWriter::Write write)
      : scheduler_(scheduler), out_(write) {}

  absl::Status Run() {
    const Fleet& fleet = scheduler_.fleet();
    const std::vector<NodeId> nodes = scheduler_.ListNodes();
    Add(SavedSettings{.failover_reserve_percent = fleet.failover_reserve_percent()});
    for (const PoolId pool : fleet.pools().List()) Add(fleet.pools().at(pool).spec);
    for (const NodeId node : nodes) {
      Add(SavedNode{.spec = fleet.spec(node),
                    .cpu_features = SplitCpuFeatures(fleet.cpu_features(Fleet::RowOf(node))),
                    .is_unavailable = fleet.is_unavailable(node)});
    }
    for (const GroupSpec& group : scheduler_.ListGroups()) Add(group);
    for (const QuotaSpec& quota : ListQuotasByTenant(scheduler_.tenants())) Add(quota);
    for (const NodeId node : nodes) {
      if (status_.ok() && out_.status().ok()) AddVmsOn(node);
    }
    return status_.ok() ? out_.Finish() : status_;
  }

 private:
  void Add(const auto& value) {
    value_.clear();
    status_.Update(stored_values::Append(value, value_));
    out_.Add(value_);
  }

  // Sorts by the encoded records, because a VM needs no ID. Only one node's are in memory.
  void AddVmsOn(NodeId node) {
    const std::vector<PlacedVm> vms = scheduler_.VmsOn(node);
    records_.resize(std::max(records_.size(), vms.size()));
    const auto records = absl::MakeSpan(records_).first(vms.size());
    for (size_t i = 0; i < vms.size(); ++i) {
      records[i].clear();
      status_.Update(scheduler_.GetRecord(vms[i], record_));
      status_.Update(Encode(record_, records[i]));
    }
    std::ranges::sort(records);
    for (const std::string& record : records) out_.Add(record);
  }

  const Scheduler& scheduler_;
  internal::SaveWriter out_;
  absl::Status status_;
  // Buffers that keep their capacity.
  std::string value_;
  Scheduler::VmRecord record_;
  std::vector<std::string> records_;
};

// Books the values of a save in a scheduler, which validates them.
class Loader {
 public:
  // `ledger` is that of `scheduler`.
  Loader(Scheduler& scheduler, Ledger& ledger) : scheduler_(scheduler), ledger_(ledger) {}

  absl::Status LoadBlock(absl::string_view values) {
    absl::Status status;
    while (status.ok() && !values.empty()) status = LoadNext(values);
    if (status.ok() || absl::IsUnimplemented(status)) return status;
    return absl::DataLossError(absl::StrCat("the saved scheduler is invalid: ", status.message()));
  }

 private:
  absl::Status LoadNext(absl::string_view& in) {
    using enum stored_values::Type;
    const absl::StatusOr<stored_values::Frame> frame = stored_values::ReadFrame(in);
    if (!frame.ok()) return frame.status();
    switch (frame->type) {
      case kSavedSettings:
        return Load(in, SavedSettings{});
      case kPool:
        return Load(in, PoolSpec{});
      case kSavedNode:
        return Load(in, SavedNode{});
      case kGroup:
        return Load(in, GroupSpec{});
      case kQuota:
        return Load(in, QuotaSpec{});
      default:
        return Load(in, record_);  // refuses every other type
    }
  }

  absl::Status Load(absl::string_view& in, auto&& value) {
    const absl::Status status = stored_values::Consume(in, value);
    return status.ok() ? Book(value) : status;
  }

  absl::Status Book(const SavedSettings& settings) {
    return scheduler_.SetFailoverReserve(settings.failover_reserve_percent);
  }
  absl::Status Book(const PoolSpec& pool) { return scheduler_.SetPool(pool); }
  absl::Status Book(const SavedNode& node) {
    const absl::StatusOr<NodeId> id = scheduler_.AddNode(node.spec);
    if (!id.ok()) return id.status();
    ledger_.SetUnavailable(*id, node.is_unavailable);
    return scheduler_.SetCpuFeatures(*id, node.cpu_features);
  }
  absl::Status Book(const GroupSpec& group) {
    return scheduler_.DefineGroup(group.name, group.rules);
  }
  absl::Status Book(const QuotaSpec& quota) {
    return scheduler_.SetQuota(quota.tenant, quota.quota);
  }
  absl::Status Book(const Scheduler::VmRecord& record) {
    return scheduler_.Restore(record).status();
  }

  Scheduler& scheduler_;
  Ledger& ledger_;
  Scheduler::VmRecord record_;  // keeps its capacity
};

}  // namespace

absl::Status Scheduler::Save(absl::FunctionRef<absl::Status(absl::string_view)> write) const {
  return Saver(*this, write).Run();
}

absl::Status Scheduler::Load(absl::FunctionRef<absl::StatusOr<size_t>(absl::Span<char>)> read) {
  if (parts_->changes.recordings > 0)
    return absl::FailedPreconditionError("cannot load a scheduler while a Recording is open");
  Scheduler loaded(parts_->options);
  // Continuing the count keeps earlier handles, also those of copies, from naming a loaded VM.
  loaded.parts_->last_generation = parts_->last_generation + 1;
  Loader loader(loaded, *loaded.parts_->ledger);
  absl::Status status =
      internal::ReadSave(read, [&](absl::string_view values) { return loader.LoadBlock(values); });
  if (!status.ok()) return status;

  // An engine refers to its ledger, so the parts cannot move as a whole.
  *parts_->ledger = std::move(*loaded.parts_->ledger);
  auto parts = std::make_unique<Parts>(parts_->ledger, parts_->options);
  static_cast<internal::VmRecords&>(*parts) = std::move(*loaded.parts_);
  parts->engine.plugins = std::move(parts_->engine.plugins);
  parts_ = std::move(parts);
  return absl::OkStatus();
}

}  // namespace blixard::scheduler
