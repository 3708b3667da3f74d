#include "agent/libvirt/cpu_features.h"

#include <algorithm>
#include <iterator>
#include <string>

#include "absl/status/statusor.h"
#include "agent/libvirt/connection.h"

namespace blixard::agent {
namespace {

// `cpu` has the elements model, vendor and feature.
CpuFeatures Expand(virConnect* connection, const XmlNode& cpu, const std::string& domain_type) {
  if (cpu.Text("model").empty()) return {};
  const XmlDocument copy = XmlDocument::Parse("<cpu mode='custom' match='exact'/>").value();
  copy.root().Append("model").SetText(cpu.Text("model"));
  for (const XmlNode& feature : cpu.Select("feature")) {
    const bool is_off = feature.Has("self::*[@policy = 'disable' or @policy = 'forbid']");
    copy.root().Append(
        "feature", {{"policy", is_off ? "disable" : "require"}, {"name", feature.Text("@name")}});
  }
  const std::string request = copy.Serialize();
  const char* cpus = request.c_str();
  const absl::StatusOr<std::string> text = TakeString(
      virConnectBaselineHypervisorCPU(connection, nullptr, nullptr, nullptr, domain_type.c_str(),
                                      &cpus, 1, VIR_CONNECT_BASELINE_CPU_EXPAND_FEATURES),
      "expand a CPU model");
  if (!text.ok()) return {};
  const absl::StatusOr<XmlDocument> expanded = XmlDocument::Parse(*text);
  if (!expanded.ok()) return {};
  CpuFeatures features;
  for (const XmlNode& name : expanded->root().Select("feature[@policy = 'require']/@name"))
    features.push_back(name.Text());
  if (!features.empty() && cpu.Has("vendor")) features.push_back("vendor." + cpu.Text("vendor"));
  std::ranges::sort(features);
  return features;
}

}  // namespace

HostCpu ReadHostCpu(virConnect* connection) {
  const absl::StatusOr<std::string> text =
      TakeString(virConnectGetDomainCapabilities(connection, nullptr, nullptr, nullptr, nullptr, 0),
                 "query the host's CPU");
  if (!text.ok()) return {};
  const absl::StatusOr<XmlDocument> capabilities = XmlDocument::Parse(*text);
  if (!capabilities.ok()) return {};
  HostCpu host = {.domain_type = capabilities->root().Text("domain")};
  for (const XmlNode& model :
       capabilities->root().Select("cpu/mode[@name = 'host-model' and @supported = 'yes']"))
    host.features = Expand(connection, model, host.domain_type);
  return host;
}

// When a host-model guest starts, libvirt replaces its CPU by the custom one that it was given.
CpuFeatures ReadGuestCpu(virConnect* connection, const XmlNode& domain, const HostCpu& host) {
  if (host.features.empty() || domain.Text("@type") != host.domain_type) return {};
  if (domain.Has("cpu[@mode = 'host-passthrough' or @mode = 'maximum']")) return host.features;
  CpuFeatures features;
  for (const XmlNode& cpu : domain.Select("cpu"))
    std::ranges::set_intersection(Expand(connection, cpu, host.domain_type), host.features,
                                  std::back_inserter(features));
  return features;
}

}  // namespace blixard::agent
