// The leader's CPU time for one best-effort batch of 1,000 VMs, on three blixardd processes.
#include <glog/logging.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <ctime>
#include <filesystem>
#include <future>
#include <memory>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "bench/result.h"
#include "bench/scheduler/workload.h"
#include "rpc/client/placement_client.h"
#include "rpc/daemon/dev_cluster.h"
#include "rpc/proto/placement.pb.h"
#include "rpc/service/specs.h"
#include "scheduler/core/scheduler.h"

namespace blixard::bench {
namespace {

constexpr int kBatchVms = 1000;

// One fleet has the labels that all cases need.
Workload FleetWorkload() {
  return {.name = "",
          .features = kAzureSizes | kMixedNodes | kHostnames | kRacks,
          .disk_sizes = 67,
          .pools = 67,
          .policy = "balanced"};
}

// Here all VMs of a case belong to one tenant and one group.
std::vector<Workload> Cases() {
  using enum scheduler::GroupRuleKind;
  std::vector<Workload> cases = {
      {"azure_zones", kAzureSizes | kZoneSelector},
      {.name = "any_size", .features = kAnyMemory, .disk_sizes = 667},
      {.name = "pools", .pools = 67},
      {.name = "apart_node", .rule = {{kApart}}},
      {.name = "apart_zone (3 fit)", .rule = {{kApart, "zone"}}},
      {.name = "spread_rack", .rule = {{kSpread, "rack"}}},
      {.name = "together_rack", .rule = {{kTogether, "rack"}}},
  };
  for (const Workload& workload : AllWorkloads()) {
    if (workload.policy == workload.name) cases.push_back(workload);
  }
  return cases;
}

class Service {
 public:
  explicit Service(const rpc::DevClusterOptions& options)
      : cluster_(rpc::DevCluster::Start(options, nullptr).value()) {
    std::vector<std::string> endpoints;
    for (const auto& member : cluster_->members()) endpoints.push_back(member.address);
    client_ = rpc::PlacementClient::Create({.endpoints = endpoints}).value();
  }

  // Fills a local scheduler, and registers the result.
  void Populate(size_t nodes) {
    WorkloadGenerator generator(FleetWorkload(), nodes, memory::SplitMix(1));
    scheduler::Scheduler local;
    for (size_t i = 0; i < nodes; ++i) {
      const scheduler::NodeSpec node = generator.Node(i);
      CHECK(local.AddNode(node).ok());
      v1::RegisterNodeRequest request;
      request.set_name(node.name);
      rpc::ToMessage(node.capacity, request.mutable_capacity());
      rpc::ToMessage(node, request.mutable_traits());
      Send(std::move(request));
      if (i % 256 == 0) Await();
    }
    v1::PlaceVmsRequest batch;
    for (const scheduler::PlacedVm& vm : FillFleet(FleetWorkload(), generator, local)) {
      AddVm({.vm = local.spec(vm)}, batch).set_node(std::string(local.fleet().name(vm.node())));
      if (batch.vms_size() < kBatchVms) continue;
      Await();
      Send(std::exchange(batch, {}));
    }
    Await();
  }

  // Of the busiest replica, which is the leader.
  double MeasureBatchMs(const Workload& workload) {
    v1::SetGroupRequest group;
    group.set_name(absl::StrCat("group-", vms_));
    if (workload.rule) {
      rpc::ToMessage(*workload.rule, group.add_rules());
      Send(group);
      Await();
    }
    WorkloadGenerator generator(workload, 1, memory::SplitMix(vms_));
    v1::PlaceVmsRequest batch;
    while (batch.vms_size() < kBatchVms) {
      const scheduler::PlaceRequest& request = generator.Request(0);
      v1::NewVm& vm = AddVm({.vm = request.vm, .lifetime_s = request.until}, batch);
      if (workload.rule) vm.mutable_needs()->add_groups(group.name());
    }
    const std::vector<double> before = CpuMs();
    Send(std::move(batch));
    Await();
    std::vector<double> used = CpuMs();
    for (size_t i = 0; i < used.size(); ++i) used[i] -= before[i];
    return std::ranges::max(used);
  }

 private:
  v1::NewVm& AddVm(const scheduler::VmNeeds& needs, v1::PlaceVmsRequest& batch) {
    v1::NewVm& vm = *batch.add_vms();
    vm.set_name(absl::StrCat("vm-", ++vms_));
    rpc::ToMessage(needs.vm.resources, vm.mutable_resources());
    rpc::ToMessage(needs, vm.mutable_needs());
    return vm;
  }

  template <class Request>
  void Send(Request request) {
    const auto done = std::make_shared<std::promise<void>>();
    in_flight_.push_back(done->get_future());
    client_->Ask<Request>(std::move(request), [done](const auto& response) {
      CHECK(response.ok()) << response.status();
      if constexpr (std::is_same_v<Request, v1::PlaceVmsRequest>) {
        for (const v1::VmResult& vm : response->results()) {
          CHECK(vm.outcome() == v1::VM_OUTCOME_PLACED || vm.outcome() == v1::VM_OUTCOME_NOT_PLACED)
              << vm.outcome();
        }
      }
      done->set_value();
    });
  }

  void Await() {
    for (; !in_flight_.empty(); in_flight_.pop_back()) in_flight_.back().wait();
  }

  std::vector<double> CpuMs() const {
    std::vector<double> times;
    for (const auto& member : cluster_->members()) {
      clockid_t clock = 0;
      timespec time = {};
      CHECK(clock_getcpuclockid(member.pid, &clock) == 0 && clock_gettime(clock, &time) == 0);
      times.push_back(static_cast<double>(time.tv_sec) * 1e3 +
                      static_cast<double>(time.tv_nsec) / 1e6);
    }
    return times;
  }

  const std::unique_ptr<rpc::DevCluster> cluster_;
  std::unique_ptr<rpc::PlacementClient> client_;
  std::vector<std::future<void>> in_flight_;
  uint64_t vms_ = 0;
};

std::vector<Result> MeasureAll(const rpc::DevClusterOptions& options, size_t nodes) {
  Service service(options);
  service.Populate(nodes);
  std::vector<Result> results;
  for (const Workload& workload : Cases()) {
    std::vector<double> times(5);
    for (double& time : times) time = service.MeasureBatchMs(workload);
    std::ranges::sort(times);
    results.push_back({.group = "scheduler",
                       .subject = "leader CPU per batch, " + workload.name,
                       .value = times[2],
                       .range = RangeOf(times),
                       .unit = "ms"});
  }
  return results;
}

}  // namespace
}  // namespace blixard::bench

int main(int argc, char** argv) {
  std::string directory = ".";
  std::string output = "text";
  size_t nodes = 100'000;
  CLI::App app("Measures the leader's CPU time for batches of 1,000 VMs among 100,000 nodes.");
  app.footer("Example: batch_cost --directory=/var/tmp --output=json");
  app.add_option("--directory", directory, "for the replicas' data");
  app.add_option("--output", output, "text or json")->check(CLI::IsMember({"text", "json"}));
  app.add_flag_callback("--quick", [&] { nodes /= 10; }, "a tenth of the nodes");
  try {
    app.parse(argc, argv);
  } catch (const CLI::ParseError& error) {
    return app.exit(error) == 0 ? 0 : 2;
  }
  const auto program =
      std::filesystem::canonical(argv[0]).parent_path() / "../../rpc/daemon/blixardd";
  const std::string data = directory + "/batch_cost_data";
  std::filesystem::remove_all(data);
  const auto results =
      blixard::bench::MeasureAll({.data_directory = data, .program = program}, nodes);
  std::filesystem::remove_all(data);
  output == "json" ? PrintJson(results, stdout) : PrintText(results, stdout);
  return 0;
}
