// Tracks what nodes and tenants use as a plan grows, to predict which changes the cluster refuses
// and which nodes end up overfull.
#ifndef BLIXARD_RPC_INVENTORY_PLAN_USAGE_H_
#define BLIXARD_RPC_INVENTORY_PLAN_USAGE_H_

#include <array>
#include <cstdint>
#include <map>
#include <string>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "rpc/inventory/plan/plan.h"
#include "rpc/inventory/sources/warnings.h"
#include "rpc/proto/placement.pb.h"

namespace blixard::rpc::inventory {

// vCPU thousandths, MiB of memory, GiB of disk and GPU thousandths.
using Amounts = std::array<int64_t, 4>;

// The API writes a ratio of 1 as 0 or as 1000.
inline uint32_t RatioOrDefault(uint32_t ratio) { return ratio == 0 ? 1000 : ratio; }
// The API writes the default tenant as "" or as "default".
inline std::string TenantOrDefault(const std::string& tenant) {
  return tenant.empty() ? "default" : tenant;
}

// An empty `model` counts all GPUs.
uint32_t CountGpus(const v1::Node& node, absl::string_view model);
Amounts UsageOf(const v1::Node& node);
void WarnIfOverfull(const v1::Node& node, const Amounts& used, Warnings& warnings);

class Usage {
 public:
  // `cluster` must outlive this object.
  explicit Usage(const ClusterView& cluster);

  void Add(const v1::Vm& vm) { Book(vm, 1); }
  void Remove(const v1::Vm& vm) { Book(vm, -1); }

  // Why the cluster would refuse to resize `from`, which has been added, to `to` on `node`. Only
  // the totals of nodes and tenants are modeled, so a real run must leave the decision to the
  // cluster.
  absl::Status CheckResize(const v1::Vm& from, const v1::Vm& to, const v1::Node& node) const;
  // Adoption ignores capacity and quotas, but a node's totals must stay representable.
  absl::Status CheckAdoption(const v1::Vm& vm, const v1::Node& node) const;

  // Warns about the overfull nodes and exceeded quotas that added VMs are part of.
  void Report(Warnings& warnings) const;

 private:
  struct Account {
    Amounts used{};
    Amounts quota{};  // tenants only
    bool is_affected = false;
  };

  void Book(const v1::Vm& vm, int sign);

  const ClusterView& cluster_;
  std::map<std::string, Account> nodes_;
  std::map<std::string, Account> tenants_;
};

}  // namespace blixard::rpc::inventory

#endif  // BLIXARD_RPC_INVENTORY_PLAN_USAGE_H_
