#include "scheduler/state/tenants.h"

#include <glog/logging.h>

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "scheduler/model/names.h"

namespace blixard::scheduler {
namespace {

TenantAmounts AmountsOf(const VmSpec& vm) {
  return {.vms = 1,
          .vcpu_milli = vm.resources.vcpu_milli,
          .memory_mib = vm.resources.memory_mib,
          .disk_gib = vm.resources.disk_gib,
          .device_thousandths = uint64_t{vm.devices.count} * vm.devices.share};
}

// Null: there is none of that name.
const NamedTotal* FindTotal(const std::vector<NamedTotal>& totals, absl::string_view name) {
  const auto found = std::find_if(totals.begin(), totals.end(),
                                  [&](const NamedTotal& total) { return total.name == name; });
  return found == totals.end() ? nullptr : &*found;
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
    absl::Status name = ValidateName({.field = place, .value = quota.others[i].name});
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
  if (index >= tenants_.size()) tenants_.resize(index + 1);
  tenants_[index] = {.name = std::string(name)};
  by_name_.emplace(std::string(name), index);
  return TenantId{index};
}

void TenantTable::DropIfIdle(TenantId id) {
  Tenant& tenant = tenants_[Index(id)];
  if (id == TenantId{0} || tenant.used.vms > 0 || tenant.quota != TenantQuota{}) return;
  by_name_.erase(tenant.name);
  tenant = {};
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
  if (tenant.quota == TenantQuota{}) return std::nullopt;  // most have none
  const TenantAmounts wanted = AmountsOf(vm);
  for (const TenantAmount& amount : kTenantAmounts) {
    const QuotaExcess asked = {.amount = amount.name,
                               .quota = tenant.quota.amounts.*amount.value,
                               .used = tenant.used.*amount.value,
                               .wanted = wanted.*amount.value};
    if (Exceeds(asked)) return asked;
  }
  for (const NamedAmount& other : vm.others) {
    const NamedTotal* quota = FindTotal(tenant.quota.others, other.name);
    if (quota == nullptr) continue;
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
  Tenant& tenant = tenants_[Index(id)];
  const TenantAmounts more = AmountsOf(vm);
  tenant.used.vms += more.vms * count;
  tenant.used.vcpu_milli += more.vcpu_milli * count;
  tenant.used.memory_mib += more.memory_mib * count;
  tenant.used.disk_gib += more.disk_gib * count;
  tenant.used.device_thousandths += more.device_thousandths * count;
  for (const NamedAmount& other : vm.others) {
    const NamedTotal* used = FindTotal(tenant.others_used, other.name);
    if (used == nullptr) used = &tenant.others_used.emplace_back(NamedTotal{.name = other.name});
    tenant.others_used[static_cast<size_t>(used - tenant.others_used.data())].amount +=
        other.amount * count;
  }
}

void TenantTable::Remove(TenantId id, const VmSpec& vm) {
  Tenant& tenant = tenants_[Index(id)];
  const TenantAmounts less = AmountsOf(vm);
  const auto take = [&](uint64_t& used, uint64_t amount) {
    CHECK(used >= amount) << tenant.name << " has " << used << ", and gives back " << amount;
    used -= amount;
  };
  take(tenant.used.vms, less.vms);
  take(tenant.used.vcpu_milli, less.vcpu_milli);
  take(tenant.used.memory_mib, less.memory_mib);
  take(tenant.used.disk_gib, less.disk_gib);
  take(tenant.used.device_thousandths, less.device_thousandths);
  for (const NamedAmount& other : vm.others) {
    const NamedTotal* used = FindTotal(tenant.others_used, other.name);
    CHECK(used != nullptr && used->amount >= other.amount) << tenant.name << ": " << other.name;
    const auto at = tenant.others_used.begin() + (used - tenant.others_used.data());
    at->amount -= other.amount;
    if (at->amount == 0) tenant.others_used.erase(at);
  }
}

}  // namespace blixard::scheduler
