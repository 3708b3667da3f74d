#include "agent/libvirt/domain_sampler.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "absl/hash/hash.h"
#include "absl/strings/numbers.h"
#include "absl/strings/string_view.h"
#include "absl/strings/strip.h"
#include "agent/libvirt/ip_addresses.h"

namespace blixard::agent {
namespace {

constexpr size_t kSamplesPerScan = 8;
constexpr Clock::duration kMinSampleInterval = std::chrono::seconds(2);
constexpr Clock::duration kMaxSampleInterval = std::chrono::seconds(60);

size_t HashDomain(virDomain* domain, bool is_active) {
  const std::string xml =
      TakeString(virDomainGetXMLDesc(domain, VIR_DOMAIN_XML_INACTIVE), "read the domain")
          .value_or("");
  if (!is_active || xml.find("<interface") == std::string::npos) return absl::HashOf(xml);
  const absl::StatusOr<XmlDocument> parsed = XmlDocument::Parse(xml);
  return parsed.ok() ? absl::HashOf(xml, ReadIpAddresses(domain, parsed->root())) : 0;
}

}  // namespace

void DomainSampler::Sample(const std::vector<Domain>& domains, Clock::time_point now) {
  ++round_;
  std::vector<std::tuple<Clock::time_point, VmId, virDomain*>> due;
  for (const Domain& domain : domains) {
    absl::string_view name = virDomainGetName(domain.get());
    uint64_t number = 0;
    if (!absl::ConsumePrefix(&name, "blixard-") || !absl::SimpleAtoi(name, &number)) continue;
    Entry& entry = entries_[VmId{number}];
    const unsigned id = virDomainGetID(domain.get());
    if (entry.round == 0 || entry.id != id)
      entry = {.id = id, .since = now, .due = now + kMinSampleInterval};
    entry.round = round_;
    if (entry.due <= now) due.emplace_back(entry.due, VmId{number}, domain.get());
  }
  std::erase_if(entries_, [this](const auto& entry) { return entry.second.round != round_; });
  std::ranges::sort(due);
  due.resize(std::min(due.size(), kSamplesPerScan));
  for (const auto& [time, vm, domain] : due) {
    Entry& entry = entries_[vm];
    entry.due = now + std::clamp((now - entry.since) / 2, kMinSampleInterval, kMaxSampleInterval);
    const size_t hash = HashDomain(domain, entry.id != static_cast<unsigned>(-1));
    if (std::exchange(entry.hash, hash) != hash) changed_.push_back(vm);
  }
}

}  // namespace blixard::agent
