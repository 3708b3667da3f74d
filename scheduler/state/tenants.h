// What tenants have, and how much they may have.
#ifndef BLIXARD_SCHEDULER_STATE_TENANTS_H_
#define BLIXARD_SCHEDULER_STATE_TENANTS_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "memory_optimization/flat_map.h"
#include "scheduler/model/vm_spec.h"
#include "scheduler/state/pooled_name.h"
#include "scheduler/state/slot_set.h"

namespace blixard::scheduler {

inline constexpr absl::string_view kDefaultTenant = "default";
// Where tenants are part of a key, the default one is the empty text, and so has one form.
inline absl::string_view TenantKey(absl::string_view tenant) {
  return tenant == kDefaultTenant ? absl::string_view() : tenant;
}
bool IsTenantKey(absl::string_view text);

inline constexpr size_t kMaxTenants = size_t{1} << 20;

// Sums over many VMs.
struct TenantAmounts {
  uint64_t vms = 0;
  uint64_t vcpu_milli = 0;
  uint64_t memory_mib = 0;
  uint64_t disk_gib = 0;
  uint64_t device_thousandths = 0;

  friend bool operator==(const TenantAmounts&, const TenantAmounts&) = default;
};

inline constexpr uint64_t kNoLimit = std::numeric_limits<uint64_t>::max();
inline constexpr TenantAmounts kUnlimited = {.vms = kNoLimit,
                                             .vcpu_milli = kNoLimit,
                                             .memory_mib = kNoLimit,
                                             .disk_gib = kNoLimit,
                                             .device_thousandths = kNoLimit};

// The table that every loop over the sums walks.
struct TenantAmount {
  absl::string_view name;
  uint64_t TenantAmounts::* value;
};
inline constexpr std::array<TenantAmount, 5> kTenantAmounts = {{
    {.name = "vms", .value = &TenantAmounts::vms},
    {.name = "vcpu_milli", .value = &TenantAmounts::vcpu_milli},
    {.name = "memory_mib", .value = &TenantAmounts::memory_mib},
    {.name = "disk_gib", .value = &TenantAmounts::disk_gib},
    {.name = "device_thousandths", .value = &TenantAmounts::device_thousandths},
}};

// Of a named resource.
struct NamedTotal {
  std::string name;
  uint64_t amount = 0;

  friend bool operator==(const NamedTotal&, const NamedTotal&) = default;
};

struct TenantQuota {
  TenantAmounts amounts = kUnlimited;
  std::vector<NamedTotal> others{};  // named resources; those that are not here have no bound

  friend bool operator==(const TenantQuota&, const TenantQuota&) = default;
};
inline constexpr size_t kMaxQuotaOthers = 64;

// kInvalidArgument naming "<field>.others[i]", expectation and value.
absl::Status ValidateQuota(absl::string_view field, const TenantQuota& quota);

// What a VM would pass.
struct QuotaExcess {
  absl::string_view amount;  // a name of kTenantAmounts, or of a resource
  uint64_t quota = 0;
  uint64_t used = 0;
  uint64_t wanted = 0;
};

// kResourceExhausted that says so of `tenant`.
absl::Status ExcessStatus(absl::string_view tenant, const QuotaExcess& excess);

// Knows tenants that have VMs, disks or a quota. Copyable. Not thread-safe.
class TenantTable {
 public:
  enum class TenantId : uint32_t {};  // 0: the default tenant, which is always there

  struct Tenant {
    std::string name{};
    TenantQuota quota{};
    TenantAmounts used{};
    std::vector<NamedTotal> others_used{};
  };

  TenantTable();

  // kInvalidArgument for a name that is none; kResourceExhausted past kMaxTenants. The empty name
  // is that of the default tenant. Undone by DropIfIdle.
  absl::StatusOr<TenantId> FindOrAdd(absl::string_view name);
  void DropIfIdle(TenantId tenant);

  const Tenant* Find(absl::string_view name) const;  // null: it has no VM and no quota
  const Tenant& at(TenantId tenant) const { return tenants_[Index(tenant)]; }
  const TenantAmounts& used(TenantId tenant) const { return at(tenant).used; }

  // From now on; what the tenant has stays.
  void SetQuota(TenantId tenant, TenantQuota quota);

  bool has_quota(TenantId tenant) const { return at(tenant).quota != TenantQuota{}; }
  // What of the quota one more such VM would pass; nothing: it may have it.
  std::optional<QuotaExcess> FindExcess(TenantId tenant, const VmSpec& vm) const {
    return FindExcess(at(tenant), vm);
  }
  static std::optional<QuotaExcess> FindExcess(const Tenant& tenant, const VmSpec& vm);
  // Checks only the amounts that are larger than in `before`, which must not be counted as used.
  static std::optional<QuotaExcess> FindExcess(const Tenant& tenant, const VmSpec& vm,
                                               const VmSpec* before);
  // The same as kResourceExhausted.
  absl::Status Check(TenantId tenant, const VmSpec& vm) const;
  void Add(TenantId tenant, const VmSpec& vm, uint64_t count = 1);
  void Remove(TenantId tenant, const VmSpec& vm);  // does not drop it

  // In no order.
  template <class Visit>
  void ForEach(const Visit& visit) const {
    for (uint32_t id = numbers_.NextTaken(0); id != SlotSet::kMaxSlots;
         id = numbers_.NextTaken(id + 1)) {
      visit(tenants_[id]);
    }
  }

 private:
  friend class Ledger;
  friend class Transaction;

  // `times` is negative to give amounts back.
  void Count(TenantId tenant, const TenantAmounts& amounts, int64_t times);
  void CountOther(TenantId tenant, absl::string_view name, int64_t amount);
  void Count(TenantId tenant, const VmSpec& vm, int64_t times);

  static size_t Index(TenantId tenant) { return static_cast<uint32_t>(tenant); }

  std::vector<Tenant> tenants_;
  SlotSet numbers_;
  std::vector<PooledName> names_;                         // by ID
  memory::FlatMap<absl::string_view, uint32_t> by_name_;  // keys point to names_
};

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_STATE_TENANTS_H_
