#include "scheduler/model/vm_spec.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "scheduler/model/names.h"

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

bool MatchesAll(absl::Span<const Label> labels, absl::Span<const LabelExpression> expressions) {
  return std::ranges::all_of(expressions, [&](const auto& each) { return Matches(labels, each); });
}

}  // namespace

absl::Status ValidateVm(const VmSpec& vm) {
  absl::Status status = ValidateResources("resources", vm.resources);
  status.Update(ValidateOthers("others", vm.others));
  if (vm.cells > kMaxCells) {
    status.Update(absl::InvalidArgumentError(
        absl::StrCat("cells: want at most ", kMaxCells, ", got ", vm.cells)));
  }
  status.Update(CheckDevices(vm.devices));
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
