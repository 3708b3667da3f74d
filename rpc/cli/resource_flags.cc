#include "rpc/cli/resource_flags.h"

#include <fmt/format.h>

#include <cmath>
#include <cstdint>
#include <string_view>

#include "absl/status/statusor.h"
#include "rpc/cli/size_flag.h"
#include "rpc/replay/traces/amount.h"
#include "scheduler/core/resources.h"

namespace blixard::rpc {
namespace {

struct Scaled {
  std::string_view flag;
  double value;
  double units;  // of the service in one unit of the flag
};

constexpr double kMaxUnits = 2'147'483'647;  // what the service takes

absl::StatusOr<uint32_t> ToUnits(const Scaled& scaled) {
  const double units = std::ceil(scaled.value * scaled.units);
  if (units >= 1 && units <= kMaxUnits) return static_cast<uint32_t>(units);
  return absl::InvalidArgumentError(fmt::format("{}: want above 0 and up to {}, got {}",
                                                scaled.flag, kMaxUnits / scaled.units,
                                                scaled.value));
}

}  // namespace

std::string Describe(const v1::Resources& resources) {
  return fmt::format("{} vCPU, {} GiB memory, {} GiB disk", resources.vcpu_milli() / 1000.0,
                     resources.memory_mib() / 1024.0, resources.disk_gib());
}

void ResourceFlags::AddTo(CLI::App& command, Asked asked) {
  const bool required = asked == Asked::kAlways;
  command.add_option("--vcpu", vcpu, "Number of vCPUs, in steps of 0.001")->required(required);
  TakeSizes(command.add_option(
                "--memory-gib", memory_gib,
                "Memory, in GiB (rounded up to whole MiB) or with a unit, e.g. 4G or 512MiB"),
            {.unit_bytes = traces::kMib, .most_bytes = scheduler::kMaxAmount * traces::kMib})
      ->required(required);
  TakeSizes(
      command.add_option("--disk-gib", disk_gib, "Disk, in GiB or with a unit, e.g. 100G or 1.5T"),
      {.unit_bytes = traces::kGib, .most_bytes = scheduler::kMaxAmount * traces::kGib})
      ->default_str(required ? "0" : "");
}

void ResourceFlags::Complete(const v1::Resources& resources) {
  if (vcpu == 0) vcpu = resources.vcpu_milli() / 1000.0;
  if (memory_gib == 0) memory_gib = resources.memory_mib() / 1024.0;
  if (disk_gib == 0) disk_gib = resources.disk_gib();
}

absl::Status ResourceFlags::FillIn(v1::Resources* resources) const {
  const absl::StatusOr<uint32_t> vcpu_milli =
      ToUnits({.flag = "--vcpu", .value = vcpu, .units = 1000});
  if (!vcpu_milli.ok()) return vcpu_milli.status();
  const absl::StatusOr<uint32_t> memory_mib =
      ToUnits({.flag = "--memory-gib", .value = memory_gib, .units = 1024});
  if (!memory_mib.ok()) return memory_mib.status();
  resources->set_vcpu_milli(*vcpu_milli);
  resources->set_memory_mib(*memory_mib);
  resources->set_disk_gib(disk_gib);
  return absl::OkStatus();
}

}  // namespace blixard::rpc
