#include "rpc/replay/traces/read_trace.h"

#include <utility>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "rpc/replay/traces/azure_packing.h"
#include "rpc/replay/traces/huawei_topology.h"
#include "rpc/replay/traces/openb.h"

namespace blixard::rpc::traces {
namespace {

absl::StatusOr<std::vector<VmArrival>> ReadVms(absl::string_view format, const std::string& path) {
  if (format == "azure-packing") return ReadAzurePacking(path);
  if (format == "openb") return ReadOpenbPods(path);
  if (format == "huawei-topology") return ReadHuaweiVms(path);
  return absl::InvalidArgumentError(
      absl::StrCat("unknown trace format \"", absl::CHexEscape(format.substr(0, 64)),
                   "\"; valid formats: azure-packing, openb, huawei-topology"));
}

}  // namespace

absl::StatusOr<Trace> ReadTrace(absl::string_view format, const std::string& path) {
  absl::StatusOr<std::vector<VmArrival>> vms = ReadVms(format, path);
  if (!vms.ok()) return vms.status();
  return Trace{.nodes = {}, .vms = *std::move(vms)};
}

}  // namespace blixard::rpc::traces
