#include "scheduler/replicated/store/settings_limits.h"

#include <cstdint>

#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "scheduler/state/fleet.h"

namespace blixard::scheduler {
namespace {

// Locally administered unicast addresses. VMs without a prefix use 52, and libvirt's tap devices
// fe.
bool IsValidMacPrefix(uint32_t prefix) {
  const uint32_t first = prefix >> 8;
  return prefix == 0 || (first < 0xfe && first != 0x52 && (first & 3) == 2);
}

}  // namespace

std::vector<std::string> FindInvalidSettings(const stored::Settings& all) {
  constexpr uint32_t kDay = 86'400;
  const struct {
    absl::string_view name;
    uint32_t value, min, max;
  } ranges[] = {{"lease_seconds", all.lease_seconds(), 1, kDay},
                {"migrations_per_node", all.migrations_per_node(), 1, 1000},
                {"migrations_per_cluster", all.migrations_per_cluster(), 1, 10'000},
                {"migration_timeout_seconds", all.migration_timeout_seconds(), 1, kDay},
                {"recoveries_per_minute", all.recoveries_per_minute(), 1, 1'000'000},
                {"recovery_hold_seconds", all.recovery_hold_seconds(), 0, 7 * kDay},
                {"mass_failure_percent", all.mass_failure_percent(), 0, 100},
                {"restart_backoff_seconds", all.restart_backoff_seconds(), 1, kDay},
                {"host_settle_seconds", all.host_settle_seconds(), 0, kDay},
                {"guest_boot_seconds", all.guest_boot_seconds(), 0, kDay},
                {"max_pending", all.max_pending(), 0, 1'000'000},
                {"failover_reserve_percent", all.failover_reserve_percent(), 0,
                 Fleet::kMaxFailoverReservePercent},
                {"balancer_mode", static_cast<uint32_t>(all.balancer_mode()), 0,
                 stored::Settings::BalancerMode_MAX},
                {"default_policy", static_cast<uint32_t>(all.default_policy()), 0,
                 stored::Settings::DefaultPolicy_MAX},
                {"load_interval_seconds", all.load_interval_seconds(), 1, 3600},
                {"load_threshold_percent", all.load_threshold_percent(), 10, 100},
                {"balancer_min_gain", all.balancer_min_gain(), 1, 100'000},
                {"balancer_rest_seconds", all.balancer_rest_seconds(), 1, 7 * kDay}};
  std::vector<std::string> problems;
  for (const auto& [name, value, min, max] : ranges) {
    if (value < min || value > max)
      problems.push_back(absl::StrCat(name, ": want ", min, " to ", max, ", got ", value));
  }
  if (!IsValidMacPrefix(all.mac_prefix()))
    problems.emplace_back(
        "mac_prefix: the first byte must end in 2, 6, a or e, and not be 52 or fe");
  return problems;
}

}  // namespace blixard::scheduler
