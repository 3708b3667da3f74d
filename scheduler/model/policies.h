// Policies: which of the nodes that fit is the best. Each is a row of weights over the same few
// scores, and none needs code of its own.
#ifndef BLIXARD_SCHEDULER_MODEL_POLICIES_H_
#define BLIXARD_SCHEDULER_MODEL_POLICIES_H_

#include <array>
#include <cstdint>

#include "absl/strings/string_view.h"

namespace blixard::scheduler {

// All are lower for better nodes.
struct Weights {
  // Shares of the node that the VM leaves free: vCPU, and a quarter as much memory and disk, which
  // run out later.
  float left = 0;
  float few_vms = 0;   // how few VMs are there already: such nodes may soon be empty
  float uneven = 0;    // how far the shares of vCPU and memory that it leaves are apart
  float cost = 0;      // the node's label "cost", a number
  float unusable = 0;  // devices, or vCPUs, that become useless for what is usually asked for
  float starved = 0;   // how much larger a share of the devices is left than of the vCPUs
  float scarce = 0;    // devices of models that others insist on; disk and devices that it leaves
};

enum class Order : uint8_t {
  kBest,    // the lowest score; of nodes that look the same, the lowest id
  kNext,    // the next one that fits, after the one taken last
  kRandom,  // any that fits
};

struct Policy {
  absl::string_view name;
  Order order = Order::kBest;
  Weights weights{};
  // Beside the tenant's other VMs of this policy: in their zone and rack, or where fewest are.
  enum class Tenant : uint8_t { kIgnored, kTogether, kSpread } tenant = Tenant::kIgnored;
  // Beside VMs that end no sooner than this one is expected to: so that nodes become empty.
  bool by_lifetime = false;
  // Leaves room for required affinity groups to grow.
  bool leaves_headroom = false;
};

inline constexpr absl::string_view kDefaultPolicy = "balanced";
inline constexpr absl::string_view kManualPolicy = "manual";
inline constexpr absl::string_view kCostLabel = "cost";

// Chosen on the traces of bench/quality.
inline constexpr Weights kBalancedWeights = {
    .left = 0.005F, .few_vms = 0.001F, .unusable = 1, .starved = 2, .scarce = 2};

inline constexpr std::array kPolicies = {
    Policy{.name = kDefaultPolicy, .weights = kBalancedWeights, .leaves_headroom = true},
    Policy{.name = "least_available", .weights = {.left = 1}},
    Policy{.name = "most_available", .weights = {.left = -1}},
    Policy{.name = "fragmentation", .weights = {.left = 0.01F, .uneven = 1, .unusable = 1}},
    Policy{.name = "cost_optimized", .weights = {.left = 0.01F, .cost = 1}},
    Policy{
        .name = "locality_aware", .weights = {.left = 0.1F}, .tenant = Policy::Tenant::kTogether},
    Policy{.name = "spread_across_failure_domains",
           .weights = {.left = 0.1F},
           .tenant = Policy::Tenant::kSpread},
    Policy{.name = "lifetime_aware",
           .weights = kBalancedWeights,
           .by_lifetime = true,
           .leaves_headroom = true},
    Policy{.name = kManualPolicy},  // the request names the node
    Policy{.name = "round_robin", .order = Order::kNext},
    Policy{.name = "random", .order = Order::kRandom},
};

static_assert(kPolicies.front().name == kDefaultPolicy);

// Null: there is none of that name. The empty name is that of the default.
inline const Policy* FindPolicy(absl::string_view name) {
  if (name.empty()) return &kPolicies.front();
  for (const Policy& policy : kPolicies) {
    if (policy.name == name) return &policy;
  }
  return nullptr;
}

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_MODEL_POLICIES_H_
