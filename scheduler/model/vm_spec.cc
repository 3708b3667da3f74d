#include "scheduler/model/vm_spec.h"

#include <algorithm>
#include <bit>

#include "absl/strings/str_cat.h"
#include "scheduler/model/names.h"
#include "scheduler/model/pool_spec.h"

namespace blixard::scheduler {
namespace {

absl::Status CheckDevices(const DeviceWish& wish) {
  if (wish.count > kMaxDevices) {
    return absl::InvalidArgumentError(
        absl::StrCat("devices.count: want at most ", kMaxDevices, ", got ", wish.count));
  }
  if (wish.share == 0 || wish.share > kWholeDevice ||
      (wish.share < kWholeDevice && wish.count > 1)) {
    return absl::InvalidArgumentError(absl::StrCat(
        "devices.share: want 1 to ", kWholeDevice, " thousandths for one GPU, or ", kWholeDevice,
        " for multiple GPUs, got ", wish.share, " with a count of ", wish.count));
  }
  if (wish.models.size() > kMaxDevices) {
    return absl::InvalidArgumentError(
        absl::StrCat("devices.models: want at most ", kMaxDevices, ", got ", wish.models.size()));
  }
  for (size_t i = 0; i < wish.models.size(); ++i) {
    if (IsValidName(wish.models[i])) continue;
    return ValidateName(
        {.field = absl::StrCat("devices.models[", i, "]"), .value = wish.models[i]});
  }
  return absl::OkStatus();
}

absl::Status CheckExpressions(const VmSpec& vm) {
  if (vm.required.size() > kMaxLabels || vm.preferred.size() > kMaxLabels) {
    return absl::InvalidArgumentError(absl::StrCat("required, preferred: want at most ", kMaxLabels,
                                                   " each, got ", vm.required.size(), " and ",
                                                   vm.preferred.size()));
  }
  for (size_t i = 0; i < vm.required.size(); ++i) {
    if (absl::Status valid = ValidateExpression("", vm.required[i]); !valid.ok()) {
      return absl::InvalidArgumentError(absl::StrCat("required[", i, "]", valid.message()));
    }
  }
  for (size_t i = 0; i < vm.preferred.size(); ++i) {
    if (absl::Status valid = ValidateExpression("", vm.preferred[i].expression); !valid.ok()) {
      return absl::InvalidArgumentError(absl::StrCat("preferred[", i, "]", valid.message()));
    }
    const uint32_t weight = vm.preferred[i].weight;
    if (weight >= 1 && weight <= 100) continue;
    return absl::InvalidArgumentError(
        absl::StrCat("preferred[", i, "].weight: want 1 to 100, got ", weight));
  }
  return absl::OkStatus();
}

absl::Status CheckAlternatives(const VmSpec& vm) {
  size_t total = 0;
  for (size_t i = 0; i < vm.alternatives.size(); ++i) {
    const std::vector<LabelExpression>& expressions = vm.alternatives[i];
    if (expressions.empty()) {
      return absl::InvalidArgumentError(
          absl::StrCat("alternatives[", i, "]: want at least 1 expression, got 0"));
    }
    total += expressions.size();
    for (size_t j = 0; j < expressions.size(); ++j) {
      if (absl::Status valid = ValidateExpression("", expressions[j]); !valid.ok()) {
        return absl::InvalidArgumentError(
            absl::StrCat("alternatives[", i, "][", j, "]", valid.message()));
      }
    }
  }
  if (total <= kMaxLabels) return absl::OkStatus();
  return absl::InvalidArgumentError(absl::StrCat("alternatives: want at most ", kMaxLabels,
                                                 " expressions in total, got ", total));
}

absl::Status CheckPools(const VmSpec& vm) {
  if (vm.pools.size() > kMaxPoolsOfAVm) {
    return absl::InvalidArgumentError(
        absl::StrCat("pools: want at most ", kMaxPoolsOfAVm, ", got ", vm.pools.size()));
  }
  for (const auto& [name, amount] : vm.pools) {
    if (!IsValidName(name)) return ValidateName({.field = "pools.name", .value = name});
    if (amount > kMaxAmount) {
      return absl::InvalidArgumentError(
          absl::StrCat("pools.amount: want at most ", kMaxAmount, ", got ", amount));
    }
    if (std::ranges::count(vm.pools, name, &NamedAmount::name) > 1) {
      return absl::InvalidArgumentError(absl::StrCat("pools: duplicate pool \"", name, "\""));
    }
  }
  if (vm.storage_pool.empty()) return absl::OkStatus();
  if (vm.local_disks) {
    return absl::InvalidArgumentError("a VM cannot have both local disks and a storage pool");
  }
  return ValidateName({.field = "storage_pool", .value = vm.storage_pool});
}

absl::Status CheckDeviceLocality(const VmSpec& vm) {
  if (vm.device_locality > DeviceLocality::kRequired) {
    return absl::InvalidArgumentError(
        absl::StrCat("gpu_locality: unknown value ", static_cast<int>(vm.device_locality)));
  }
  if (vm.device_locality == DeviceLocality::kAny || (vm.cells > 0 && vm.devices.count > 0))
    return absl::OkStatus();
  return absl::InvalidArgumentError("gpu_locality: the VM must ask for NUMA cells and GPUs");
}

absl::Status CheckHugePages(const VmSpec& vm) {
  constexpr uint32_t kMaxPageMib = 16 << 10;
  if (vm.huge_page_mib == 0) return absl::OkStatus();
  if (!std::has_single_bit(vm.huge_page_mib) || vm.huge_page_mib > kMaxPageMib) {
    return absl::InvalidArgumentError(absl::StrCat("huge_page_mib: want a power of two up to ",
                                                   kMaxPageMib, ", got ", vm.huge_page_mib));
  }
  const std::string name = HugePagesName(vm.huge_page_mib);
  if (vm.others.size() < kMaxOthers && std::ranges::count(vm.others, name, &NamedAmount::name) == 0)
    return absl::OkStatus();
  return absl::InvalidArgumentError(absl::StrCat("others: a VM with huge pages may have up to ",
                                                 kMaxOthers - 1, " extended resources, and not \"",
                                                 name, "\""));
}

bool MatchesAll(absl::Span<const Label> labels, absl::Span<const LabelExpression> expressions) {
  return std::ranges::all_of(expressions, [&](const auto& each) { return Matches(labels, each); });
}

}  // namespace

std::string HugePagesName(uint32_t page_mib) {
  return page_mib < 1024 ? absl::StrCat(kHugePagesPrefix, page_mib, "Mi")
                         : absl::StrCat(kHugePagesPrefix, page_mib / 1024, "Gi");
}

uint32_t CountHugePages(const VmSpec& vm) {
  const uint64_t cells = std::max(vm.cells, 1U);
  const uint64_t stripe_mib = cells * vm.huge_page_mib;
  return static_cast<uint32_t>(std::min<uint64_t>(
      (vm.resources.memory_mib + stripe_mib - 1) / stripe_mib * cells, kMaxAmount));
}

absl::Status ValidateVm(const VmSpec& vm) {
  absl::Status status = ValidateResources("resources", vm.resources);
  status.Update(ValidateOthers("others", vm.others));
  if (vm.cells > kMaxCells) {
    status.Update(absl::InvalidArgumentError(
        absl::StrCat("cells: want at most ", kMaxCells, ", got ", vm.cells)));
  }
  status.Update(CheckDevices(vm.devices));
  status.Update(CheckDeviceLocality(vm));
  status.Update(CheckHugePages(vm));
  status.Update(CheckPools(vm));
  status.Update(CheckExpressions(vm));
  status.Update(CheckAlternatives(vm));
  status.Update(ValidateTolerations("tolerations", vm.tolerations));
  return status;
}

bool MatchesAlternatives(absl::Span<const Label> labels, const VmSpec& vm) {
  const auto matches = [&](const auto& alternative) { return MatchesAll(labels, alternative); };
  return vm.alternatives.empty() || std::ranges::any_of(vm.alternatives, matches);
}

bool MatchesSelector(absl::Span<const Label> labels, const VmSpec& vm) {
  return MatchesAll(labels, vm.required) && MatchesAlternatives(labels, vm);
}

}  // namespace blixard::scheduler
