// Reads Huawei's topology data set with its NUMA cells and rules. The columns mean:
//   numa          1: within one NUMA node; 2: evenly over both
//   affinity      all VMs of the group in one rack (they need more than a host has)
//   anti-affinity no two VMs of the group on one host
//   fault_domain  the VM in the fault domain of that number: racks are dealt out to three in turn
#ifndef BLIXARD_BENCH_QUALITY_HUAWEI_TRACE_H_
#define BLIXARD_BENCH_QUALITY_HUAWEI_TRACE_H_

#include <string>
#include <vector>

#include "scheduler/core/scheduler.h"

namespace blixard::bench {

std::vector<scheduler::NodeSpec> ReadHuaweiHosts();
std::vector<scheduler::PlaceRequest> ReadHuaweiRequests(const std::string& sequence);
// The rule of a group that a request names.
scheduler::GroupRule HuaweiRule(const std::string& group);

}  // namespace blixard::bench

#endif  // BLIXARD_BENCH_QUALITY_HUAWEI_TRACE_H_
