// What the service says of nodes and VMs, as a person reads it.
#ifndef BLIXARD_RPC_WORDING_PLACEMENT_WORDS_H_
#define BLIXARD_RPC_WORDING_PLACEMENT_WORDS_H_

#include <google/protobuf/repeated_field.h>

#include <cstdint>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/string_view.h"
#include "rpc/client/vm_name.h"
#include "rpc/proto/placement.pb.h"

namespace blixard::rpc {

std::string Words(v1::Reason reason);      // "too little vCPU"
std::string Words(v1::VmOutcome outcome);  // "placed"
// With the name of the plug-in, pool or CPU feature, which may be empty.
std::string Words(v1::Reason reason, const std::string& name);

// "cordoned 1, too little vCPU 2"; empty: none was counted.
std::string DescribeReasons(const v1::NoFit& no_fit);

// "0 of 3 nodes fit: cordoned (1), insufficient vCPU (2)".
std::string DescribeNoFit(const v1::NoFit& no_fit);

// As "2 vCPU, 4 GiB memory, 0 GiB disk".
std::string Describe(const v1::Resources& resources);

// "GPU 2" or "GPUs 0,1".
std::string DescribeIndexes(absl::string_view noun,
                            const google::protobuf::RepeatedField<uint32_t>& indexes);

// "n1 [NUMA cell 0, GPUs 2,3]", for any message with the fields of v1::VmPlacement.
template <class Placement>
std::string DescribeLocation(const Placement& placement) {
  std::vector<std::string> parts;
  if (!placement.cells().empty()) parts.push_back(DescribeIndexes("NUMA cell", placement.cells()));
  if (!placement.gpus().empty()) parts.push_back(DescribeIndexes("GPU", placement.gpus()));
  if (parts.empty()) return placement.node_name();
  return absl::StrCat(placement.node_name(), " [", absl::StrJoin(parts, ", "), "]");
}

// amount / per_unit with up to three decimals and no exponent. `per_unit` is at most 1024.
std::string FormatAmount(uint64_t amount, uint64_t per_unit);
inline std::string FormatMilli(uint64_t milli) { return FormatAmount(milli, 1000); }
inline std::string FormatGib(uint64_t mib) { return FormatAmount(mib, 1024); }

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_WORDING_PLACEMENT_WORDS_H_
