#include "rpc/cli/resource_flags.h"

#include <fmt/format.h>

#include <cmath>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "rpc/cli/size_flag.h"
#include "rpc/parsing/amount.h"
#include "scheduler/model/resources.h"

namespace blixard::rpc {
namespace {

struct Scaled {
  std::string flag;
  double value;
  double units;  // of the service in one unit of the flag
  bool may_be_zero;
};

constexpr double kMaxUnits = 2'147'483'647;  // what the service takes

absl::StatusOr<uint32_t> ToUnits(const Scaled& scaled) {
  // In binary, 2.007 * 1000 is slightly above 2007, which must not round up.
  const double units = std::ceil(scaled.value * scaled.units * (1 - 1e-15));
  const bool is_enough = units >= 1 || (scaled.may_be_zero && scaled.value == 0);
  if (is_enough && units <= kMaxUnits) return static_cast<uint32_t>(units);
  return absl::InvalidArgumentError(fmt::format("{}: want {} 0 and up to {}, got {}", scaled.flag,
                                                scaled.may_be_zero ? "at least" : "above",
                                                kMaxUnits / scaled.units, scaled.value));
}

std::string FlagName(const ResourceFlags& flags, const char* resource) {
  return fmt::format("--{}{}", flags.is_reservation ? "reserved-" : "", resource);
}

}  // namespace

v1::Resources Patched(v1::Resources resources, const v1::ResourcesPatch& patch) {
  if (patch.has_vcpu_milli()) resources.set_vcpu_milli(patch.vcpu_milli());
  if (patch.has_memory_mib()) resources.set_memory_mib(patch.memory_mib());
  if (patch.has_disk_gib()) resources.set_disk_gib(patch.disk_gib());
  return resources;
}

void ResourceFlags::AddTo(CLI::App& command, Asked asked) {
  const bool required = asked == Asked::kAlways;
  const auto add = [&](const char* resource, auto& value, const char* what, const char* unit) {
    const std::string flag = FlagName(*this, resource);
    const absl::string_view alias = absl::StripSuffix(flag, "-gib");
    return command.add_option(
        alias == flag ? flag : absl::StrCat(flag, ",", alias), value,
        fmt::format("{}{}, {}", what, is_reservation ? " reserved for the host" : "", unit));
  };
  add("vcpu", vcpu, "Number of vCPUs", "in steps of 0.001")->required(required);
  TakeSizes(add("memory-gib", memory_gib, "Memory",
                "in GiB (rounded up to whole MiB) or with a unit, e.g. 4G or 512MiB"),
            {.unit_bytes = traces::kMib, .most_bytes = scheduler::kMaxAmount * traces::kMib})
      ->required(required);
  TakeSizes(add("disk-gib", disk_gib, "Disk", "in GiB or with a unit, e.g. 100G or 1.5T"),
            {.unit_bytes = traces::kGib, .most_bytes = scheduler::kMaxAmount * traces::kGib})
      ->default_str(required ? "0" : "");
}

ResourceFlags ResourceFlags::WithoutZeros() const {
  ResourceFlags given = *this;
  if (vcpu == 0.0) given.vcpu.reset();
  if (memory_gib == 0.0) given.memory_gib.reset();
  if (disk_gib == 0u) given.disk_gib.reset();
  return given;
}

absl::Status ResourceFlags::FillIn(v1::Resources* resources) const {
  ResourceFlags all = *this;
  all.vcpu = vcpu.value_or(0);
  all.memory_gib = memory_gib.value_or(0);
  v1::ResourcesPatch patch;
  absl::Status valid = all.FillIn(&patch);
  if (valid.ok()) *resources = Patched({}, patch);
  return valid;
}

absl::Status ResourceFlags::FillIn(v1::ResourcesPatch* patch) const {
  if (vcpu) {
    const auto milli = ToUnits({.flag = FlagName(*this, "vcpu"),
                                .value = *vcpu,
                                .units = 1000,
                                .may_be_zero = is_reservation});
    if (!milli.ok()) return milli.status();
    patch->set_vcpu_milli(*milli);
  }
  if (memory_gib) {
    const auto mib = ToUnits({.flag = FlagName(*this, "memory-gib"),
                              .value = *memory_gib,
                              .units = 1024,
                              .may_be_zero = is_reservation});
    if (!mib.ok()) return mib.status();
    patch->set_memory_mib(*mib);
  }
  if (disk_gib) patch->set_disk_gib(*disk_gib);
  return absl::OkStatus();
}

}  // namespace blixard::rpc
