// Three blixardd processes with a labelled fleet, and a load that places and deletes VMs.
#ifndef BLIXARD_BENCH_SERVICE_LARGE_CLUSTER_H_
#define BLIXARD_BENCH_SERVICE_LARGE_CLUSTER_H_

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "bench/service/unary_load.h"
#include "rpc/client/placement_client.h"
#include "rpc/daemon/dev_cluster.h"

namespace blixard::bench {

// Any failure is a CHECK.
class LargeCluster {
 public:
  // Nodes have 48 vCPUs, 768 GiB and a hostname label, in racks of 40 and four zones. The cluster
  // starts with two VMs per node.
  LargeCluster(const std::string& program, const std::string& directory, int nodes);

  // Queues VMs of 100 tenants and 100 sizes, none of which fits a node.
  void AddPendingVms(int count);

  // Returns placements per second. Each of 64 clients creates a VM and then deletes it.
  double MeasurePlacements(std::chrono::milliseconds time);

  // The same load with any number of clients. A call is both writes.
  Measured RunLoad(int clients, std::chrono::milliseconds time) {
    return load_.Run(clients, time).value();
  }

  // The leader is the first.
  std::vector<rpc::DevCluster::Member> members() const { return cluster_->members(); }
  std::string leader_http() const { return cluster_->members().front().http; }

 private:
  void PlaceAndDelete(uint64_t number, UnaryLoad::Ended ended);

  std::unique_ptr<rpc::DevCluster> cluster_;
  std::unique_ptr<rpc::PlacementClient> client_;
  UnaryLoad load_{std::bind_front(&LargeCluster::PlaceAndDelete, this)};
};

}  // namespace blixard::bench

#endif  // BLIXARD_BENCH_SERVICE_LARGE_CLUSTER_H_
