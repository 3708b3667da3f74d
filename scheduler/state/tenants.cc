#include "scheduler/state/tenants.h"

#include <glog/logging.h>

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "scheduler/model/labels.h"
#include "scheduler/model/names.h"

namespace blixard::scheduler {
namespace {

TenantAmounts AmountsOf(const VmSpec& vm) {
  return {.vms = 1,
          .vcpu_milli = vm.resources.vcpu_milli,
          .memory_mib = vm.huge_page_mib == 0 ? vm.resources.memory_mib
                                              : uint64_t{CountHugePages(vm)} * vm.huge_page_mib,
          .disk_gib = vm.resources.disk_gib,
          .device_thousandths = uint64_t{vm.devices.count} * vm.devices.share};
}

// Null: there is none of that name.
const NamedTotal* FindTotal(const std::vector<NamedTotal>& totals, absl::string_view name) {
  const auto found = std::find_if(totals.begin(), totals.end(),
                                  [&](const NamedTotal& total) { return total.name == name; });
  return found == totals.end() ? nullptr : &*found;
}

bool Covers(const VmSpec& vm, const NamedAmount& wanted) {
  const auto found = std::ranges::find(vm.others, wanted.name, &NamedAmount::name);
  return found != vm.others.end() && found->amount >= wanted.amount;
}

bool Exceeds(const QuotaExcess& asked) {
  return asked.wanted > 0 && (asked.used > asked.quota || asked.wanted > asked.quota - asked.used);
}

// How messages show a quota amount.
struct QuotaUnit {
  absl::string_view resource;
  double divisor = 1;
  absl::string_view suffix{};
};

QuotaUnit UnitOf(absl::string_view amount) {
  if (amount == "vms") return {.resource = "VM"};
  if (amount == "vcpu_milli") return {.resource = "vCPU", .divisor = 1000};
  if (amount == "memory_mib") return {.resource = "memory", .divisor = 1024, .suffix = " GiB"};
  if (amount == "disk_gib") return {.resource = "disk", .suffix = " GiB"};
  if (amount == "device_thousandths") return {.resource = "GPU", .divisor = 1000};
  return {.resource = amount};
}

}  // namespace

bool IsTenantKey(absl::string_view text) {
  return text.empty() || (text != kDefaultTenant && IsValidName(text));
}

absl::Status ValidateQuota(absl::string_view field, const TenantQuota& quota) {
  if (quota.others.size() > kMaxQuotaOthers) {
    return absl::InvalidArgumentError(absl::StrCat(field, ".others: want at most ", kMaxQuotaOthers,
                                                   ", got ", quota.others.size()));
  }
  for (size_t i = 0; i < quota.others.size(); ++i) {
    const std::string place = absl::StrCat(field, ".others[", i, "].name");
    absl::Status name = ValidateResourceName(place, quota.others[i].name);
    if (!name.ok()) return name;
    if (FindTotal(quota.others, quota.others[i].name) == &quota.others[i]) continue;
    return absl::InvalidArgumentError(
        absl::StrCat(place, ": duplicate resource \"", quota.others[i].name, "\""));
  }
  return absl::OkStatus();
}

absl::Status ExcessStatus(absl::string_view tenant, const QuotaExcess& excess) {
  const QuotaUnit unit = UnitOf(excess.amount);
  const auto show = [&](uint64_t amount) {
    return absl::StrFormat("%.15g%s", static_cast<double>(amount) / unit.divisor, unit.suffix);
  };
  return absl::ResourceExhaustedError(absl::StrCat(
      unit.resource, " quota of tenant \"", tenant, "\" exceeded: requested ", show(excess.wanted),
      ", used ", show(excess.used), ", limit ", show(excess.quota)));
}

TenantTable::TenantTable() { FindOrAdd(kDefaultTenant).IgnoreError(); }

absl::StatusOr<TenantTable::TenantId> TenantTable::FindOrAdd(absl::string_view name) {
  if (name.empty()) return TenantId{0};
  const auto found = by_name_.find(name);
  if (found != by_name_.end()) return TenantId{found->second};
  if (absl::Status status = ValidateName({.field = "tenant", .value = name}); !status.ok()) {
    return status;
  }
  if (numbers_.size() >= kMaxTenants) {
    return absl::ResourceExhaustedError(absl::StrCat(
        "cannot add tenant \"", name, "\": the limit of ", kMaxTenants, " tenants is reached"));
  }
  const uint32_t index = numbers_.TakeLowest();
  if (index >= tenants_.size()) {
    tenants_.resize(index + 1);
    names_.resize(index + 1);
  }
  tenants_[index].name.assign(name.data(), name.size());
  names_[index] = PooledName(name);
  by_name_.emplace(names_[index].view(), index);
  return TenantId{index};
}

void TenantTable::DropIfIdle(TenantId id) {
  Tenant& tenant = tenants_[Index(id)];
  if (id == TenantId{0} || tenant.used != TenantAmounts{} || tenant.quota != TenantQuota{}) return;
  if (tenant.name.empty()) return;  // already dropped
  by_name_.erase(tenant.name);
  names_[Index(id)] = {};
  tenant.name.clear();
  numbers_.Release(static_cast<uint32_t>(id));
}

const TenantTable::Tenant* TenantTable::Find(absl::string_view name) const {
  const auto found = by_name_.find(name.empty() ? kDefaultTenant : name);
  return found == by_name_.end() ? nullptr : &tenants_[found->second];
}

void TenantTable::SetQuota(TenantId tenant, TenantQuota quota) {
  tenants_[Index(tenant)].quota = std::move(quota);
}

std::optional<QuotaExcess> TenantTable::FindExcess(const Tenant& tenant, const VmSpec& vm) {
  return FindExcess(tenant, vm, nullptr);
}

std::optional<QuotaExcess> TenantTable::FindExcess(const Tenant& tenant, const VmSpec& vm,
                                                   const VmSpec* before) {
  if (tenant.quota == TenantQuota{}) return std::nullopt;  // most have none
  const TenantAmounts wanted = AmountsOf(vm);
  const TenantAmounts had = before == nullptr ? TenantAmounts{} : AmountsOf(*before);
  for (const TenantAmount& amount : kTenantAmounts) {
    if (wanted.*amount.value <= had.*amount.value) continue;
    const QuotaExcess asked = {.amount = amount.name,
                               .quota = tenant.quota.amounts.*amount.value,
                               .used = tenant.used.*amount.value,
                               .wanted = wanted.*amount.value};
    if (Exceeds(asked)) return asked;
  }
  for (const NamedAmount& other : vm.others) {
    const NamedTotal* quota = FindTotal(tenant.quota.others, other.name);
    if (quota == nullptr || (before != nullptr && Covers(*before, other))) continue;
    const NamedTotal* used = FindTotal(tenant.others_used, other.name);
    const QuotaExcess asked = {.amount = quota->name,
                               .quota = quota->amount,
                               .used = used == nullptr ? 0 : used->amount,
                               .wanted = other.amount};
    if (Exceeds(asked)) return asked;
  }
  return std::nullopt;
}

absl::Status TenantTable::Check(TenantId id, const VmSpec& vm) const {
  const std::optional<QuotaExcess> excess = FindExcess(id, vm);
  if (!excess) return absl::OkStatus();
  return ExcessStatus(at(id).name, *excess);
}

void TenantTable::Add(TenantId id, const VmSpec& vm, uint64_t count) {
  Count(id, vm, static_cast<int64_t>(count));
}

void TenantTable::Remove(TenantId id, const VmSpec& vm) { Count(id, vm, -1); }

void TenantTable::Count(TenantId id, const VmSpec& vm, int64_t times) {
  Count(id, AmountsOf(vm), times);
  for (const NamedAmount& other : vm.others) CountOther(id, other.name, other.amount * times);
}

void TenantTable::Count(TenantId id, const TenantAmounts& amounts, int64_t times) {
  Tenant& tenant = tenants_[Index(id)];
  for (const TenantAmount& amount : kTenantAmounts) {
    uint64_t& used = tenant.used.*amount.value;
    CHECK(times >= 0 || used >= amounts.*amount.value) << tenant.name << ": " << amount.name;
    used += amounts.*amount.value * static_cast<uint64_t>(times);
  }
}

// The totals are sorted by name, so that a rollback also restores their order.
void TenantTable::CountOther(TenantId id, absl::string_view name, int64_t amount) {
  std::vector<NamedTotal>& totals = tenants_[Index(id)].others_used;
  auto total = std::ranges::find_if(totals, [&](const NamedTotal& at) { return at.name >= name; });
  if (total == totals.end() || total->name != name) {
    total = totals.insert(total, {.name = std::string(name)});
  }
  CHECK(amount >= 0 || total->amount >= static_cast<uint64_t>(-amount))
      << at(id).name << ": " << name;
  total->amount += static_cast<uint64_t>(amount);
  if (total->amount == 0) totals.erase(total);
}

}  // namespace blixard::scheduler
