// The figures of the process for Prometheus: what the system says of it, its pools and allocations.
#ifndef BLIXARD_RPC_MONITORING_PROCESS_METRICS_H_
#define BLIXARD_RPC_MONITORING_PROCESS_METRICS_H_

#include <cstdint>
#include <functional>
#include <map>
#include <string>

#include "memory_optimization/pool_config.h"
#include "rpc/monitoring/metric_families.h"

namespace blixard::rpc {

struct ProcessSources {
  uint16_t port = 0;           // where clients and peers connect to
  std::string snapshots = {};  // the directory
};

// The pools of the process by name. Pools that share a name are added up.
std::map<std::string, memory::PoolStats, std::less<>> SumPools();

// Reads /proc, which takes a moment for each descriptor.
MetricFamilies ProcessMetrics(const ProcessSources& sources);

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_MONITORING_PROCESS_METRICS_H_
