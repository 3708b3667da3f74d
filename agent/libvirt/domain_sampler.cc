#include "agent/libvirt/domain_sampler.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <set>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "absl/hash/hash.h"
#include "absl/strings/numbers.h"
#include "absl/strings/string_view.h"
#include "absl/strings/strip.h"
#include "agent/libvirt/host_state.h"
#include "agent/libvirt/ip_addresses.h"
#include "agent/libvirt/migration_blocker.h"

namespace blixard::agent {
namespace {

constexpr size_t kSamplesPerScan = 8;
constexpr Clock::duration kMinSampleInterval = std::chrono::seconds(2);
constexpr Clock::duration kMaxSampleInterval = std::chrono::seconds(60);

constexpr auto kInactiveId = static_cast<unsigned>(-1);

std::optional<DefinedGuest> DescribeDefinition(const XmlNode& domain, unsigned id) {
  const std::vector<XmlNode> metadata = domain.Select("metadata/blixard:vm");
  const std::optional<Ownership> owner =
      metadata.empty() ? std::nullopt : FindOwnership(metadata.front(), domain.Text("name"));
  if (!owner) return std::nullopt;
  const auto amount = [&](const char* attribute, uint64_t fallback) {
    return static_cast<uint32_t>(metadata.front().Integer(attribute).value_or(fallback));
  };
  return DefinedGuest{
      .vm = owner->vm,
      .name = domain.Text("title"),
      .owner_id = owner->owner_id,
      .is_stopped = id == kInactiveId,
      .start_generation = owner->generation,
      .vcpu_milli = amount("@vcpu_milli", 1000 * domain.Integer("vcpu").value_or(0)),
      .memory_mib = amount("@memory_mib", 0),
      .disk_gib = amount("@disk_gib", 0),
      .template_name = metadata.front().Text("@template")};
}

// One call for all domains, so that it is cheap enough for every scan.
std::set<std::string> ListNamesWithSnapshots(const std::vector<Domain>& domains) {
  std::set<std::string> names;
  if (domains.empty()) return names;
  const auto listed = ListDomains(virDomainGetConnect(domains.front().get()),
                                  VIR_CONNECT_LIST_DOMAINS_HAS_SNAPSHOT);
  if (!listed.ok()) return names;
  for (const Domain& domain : *listed) names.insert(virDomainGetName(domain.get()));
  return names;
}

std::string ReadUnmigratableDevice(virDomain* domain) {
  const absl::StatusOr<XmlDocument> live = ReadXml(domain, 0);
  return live.ok() ? FindUnmigratableDevice(live->root()) : "";
}

}  // namespace

void DomainSampler::Sample(const std::vector<Domain>& domains, Clock::time_point now) {
  ++round_;
  const std::set<std::string> with_snapshots = ListNamesWithSnapshots(domains);
  std::vector<std::tuple<Clock::time_point, VmId, virDomain*>> due;
  for (const Domain& domain : domains) {
    absl::string_view name = virDomainGetName(domain.get());
    uint64_t number = 0;
    if (!absl::ConsumePrefix(&name, "blixard-") || !absl::SimpleAtoi(name, &number)) continue;
    Entry& entry = entries_[VmId{number}];
    const unsigned id = virDomainGetID(domain.get());
    if (entry.round == 0 || entry.id != id) {
      entry = {.id = id, .since = now, .due = now + kMinSampleInterval};
      if (id == kInactiveId) {
        Read(VmId{number}, domain.get(), now);
      } else if (const auto xml = ReadXml(domain.get(), VIR_DOMAIN_XML_INACTIVE); xml.ok()) {
        entry.guest = DescribeDefinition(xml->root(), id);
      }
    }
    const bool has_snapshots = with_snapshots.contains(virDomainGetName(domain.get()));
    if (std::exchange(entry.has_snapshots, has_snapshots) != has_snapshots)
      entry.since = entry.due = now;
    entry.round = round_;
    if (entry.due <= now) due.emplace_back(entry.due, VmId{number}, domain.get());
  }
  std::erase_if(entries_, [this](const auto& entry) { return entry.second.round != round_; });
  std::ranges::sort(due);
  due.resize(std::min(due.size(), kSamplesPerScan));
  for (const auto& [time, vm, domain] : due) Read(vm, domain, now);
}

void DomainSampler::Read(VmId vm, virDomain* domain, Clock::time_point now) {
  Entry& entry = entries_[vm];
  entry.due = now + std::clamp((now - entry.since) / 2, kMinSampleInterval, kMaxSampleInterval);
  const absl::StatusOr<XmlDocument> xml = ReadXml(domain, VIR_DOMAIN_XML_INACTIVE);
  if (!xml.ok()) return;
  const XmlNode root = xml->root();
  entry.guest = DescribeDefinition(root, entry.id);
  const bool is_stopped = entry.id == kInactiveId;
  const std::string changed_disk = FindChangedDisk(root);
  entry.is_stopped_with_changed_disks =
      is_stopped && !changed_disk.empty() && root.Has("metadata/blixard:vm");
  const size_t hash = absl::HashOf(
      xml->Serialize(), entry.has_snapshots, is_stopped ? "" : ReadUnmigratableDevice(domain),
      is_stopped ? std::vector<std::string>() : ReadIpAddresses(domain, root));
  if (std::exchange(entry.hash, hash) != hash) changed_.push_back(vm);
}

std::vector<VmId> DomainSampler::ListStoppedWithChangedDisks() const {
  std::vector<VmId> vms;
  for (const auto& [vm, entry] : entries_) {
    if (entry.is_stopped_with_changed_disks) vms.push_back(vm);
  }
  return vms;
}

std::vector<DefinedGuest> DomainSampler::ListDefined() const {
  std::vector<DefinedGuest> guests;
  for (const auto& [vm, entry] : entries_) {
    if (entry.guest) guests.push_back(*entry.guest);
  }
  return guests;
}

}  // namespace blixard::agent
