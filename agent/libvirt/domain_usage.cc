#include "agent/libvirt/domain_usage.h"

#include <glog/logging.h>

#include <algorithm>
#include <array>
#include <thread>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/match.h"
#include "agent/libvirt/connection.h"

namespace blixard::agent {
namespace {

// The negative instance keeps this counter from being compared with one that includes the delay.
std::optional<GuestUsage> ReadCpuTime(virDomain* domain) {
  virDomainInfo info{};
  if (virDomainGetInfo(domain, &info) < 0) return std::nullopt;
  return GuestUsage{.instance = -int64_t{virDomainGetID(domain)},
                    .cpu_demand = std::chrono::nanoseconds(info.cpuTime)};
}

}  // namespace

// cpu.time includes the emulator's threads, and needs a cgroup in older versions of libvirt. A
// vCPU's `delay` is its time on the run queue, which KVM shows to the guest as steal time.
std::optional<GuestUsage> ParseUsage(absl::Span<virTypedParameter> statistics) {
  GuestUsage usage;
  uint64_t process_ns = 0;
  uint64_t vcpus_ns = 0;
  uint64_t delay_ns = 0;
  for (const virTypedParameter& parameter : statistics) {
    if (parameter.type != VIR_TYPED_PARAM_ULLONG) continue;
    const absl::string_view name = parameter.field;
    const uint64_t value = parameter.value.ul;
    if (name == "cpu.time") process_ns = value;
    if (name == "balloon.rss") usage.memory_mib = static_cast<uint32_t>(value / 1024);
    if (!absl::StartsWith(name, "vcpu.")) continue;
    if (absl::EndsWith(name, ".time")) vcpus_ns += value;
    if (absl::EndsWith(name, ".delay")) delay_ns += value;
  }
  if (process_ns == 0 && vcpus_ns == 0) return std::nullopt;
  usage.cpu_demand = std::chrono::nanoseconds(std::max(process_ns, vcpus_ns) + delay_ns);
  return usage;
}

std::optional<GuestUsage> QueryUsage(virDomain* domain) {
  std::array<virDomain*, 2> domains = {domain, nullptr};
  virDomainStatsRecordPtr* records = nullptr;
  const int count = virDomainListGetStats(
      domains.data(), VIR_DOMAIN_STATS_CPU_TOTAL | VIR_DOMAIN_STATS_VCPU | VIR_DOMAIN_STATS_BALLOON,
      &records, VIR_CONNECT_GET_ALL_DOMAINS_STATS_NOWAIT);
  const absl::Cleanup release = [records] { virDomainStatsRecordListFree(records); };
  if (count < 1) return std::nullopt;
  std::optional<GuestUsage> usage =
      ParseUsage(absl::MakeSpan(records[0]->params, records[0]->nparams));
  if (usage) usage->instance = virDomainGetID(records[0]->dom);
  return usage;
}

std::map<VmId, GuestUsage> UsageReader::Read(std::map<VmId, Domain> guests) {
  const std::lock_guard lock(read_mutex_);
  std::erase_if(late_, [](const auto& entry) {
    return entry.second.wait_for(std::chrono::seconds(0)) == std::future_status::ready;
  });
  std::map<VmId, GuestUsage> measured;
  for (auto& [vm, domain] : guests) {
    if (late_.contains(vm)) continue;
    const std::optional<GuestUsage> usage = late_.size() < kMaxLateQueries
                                                ? QueryInTime(vm, std::move(domain))
                                                : ReadCpuTime(domain.get());
    if (usage) measured[vm] = *usage;
  }
  return measured;
}

std::optional<GuestUsage> UsageReader::QueryInTime(VmId vm, Domain domain) {
  std::packaged_task task([query = query_](Domain owned) { return query(owned.get()); });
  std::future<std::optional<GuestUsage>> result = task.get_future();
  std::thread thread(std::move(task), std::move(domain));
  if (result.wait_for(timeout_) == std::future_status::ready) {
    thread.join();
    return result.get();
  }
  thread.detach();
  LOG(WARNING) << "VM " << Number(vm) << " does not respond, so its load is unknown";
  late_[vm] = std::move(result);
  const std::lock_guard lock(unresponsive_mutex_);
  unresponsive_.push_back(vm);
  return std::nullopt;
}

std::vector<VmId> UsageReader::TakeUnresponsive() {
  const std::lock_guard lock(unresponsive_mutex_);
  return std::exchange(unresponsive_, {});
}

}  // namespace blixard::agent
