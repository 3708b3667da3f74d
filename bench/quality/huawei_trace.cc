#include "bench/quality/huawei_trace.h"

#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "bench/quality/traces.h"
#include "glog/logging.h"
#include "rpc/parsing/csv_fields.h"
#include "rpc/parsing/csv_rows.h"

namespace blixard::bench {
namespace {

using rpc::traces::CsvRow;
using scheduler::GroupRule;
using scheduler::GroupRuleKind;
using scheduler::NodeSpec;
using scheduler::PlaceRequest;

uint32_t Number(const CsvRow& row, size_t column) {
  return rpc::traces::ReadAmount(row, column, {.least = 0}).value();
}

std::vector<uint32_t> ReadRacks() {
  std::vector<uint32_t> racks;
  const absl::Status read = rpc::traces::ForEachCsvRow(
      TracePath("huawei-topology/host_rack.csv"), {{"rack_id"}}, [&](const CsvRow& row) {
        double rack = 0;
        CHECK(absl::SimpleAtod(row.Text(0), &rack));
        racks.push_back(static_cast<uint32_t>(rack));
        return absl::OkStatus();
      });
  CHECK(read.ok()) << read;
  return racks;
}

// `row` has the group in column 4 and the fault domain in column 5.
void AddRule(const CsvRow& row, PlaceRequest& request) {
  const absl::string_view strategy = row.Text(3);
  if (strategy == "fault_domain") {
    request.vm.required.push_back({.key = "fault_domain", .values = {std::string(row.Text(5))}});
  } else if (!strategy.empty()) {
    request.groups.push_back(absl::StrCat(strategy, ".", row.Text(4)));
  }
}

}  // namespace

std::vector<NodeSpec> ReadHuaweiHosts() {
  const std::vector<uint32_t> racks = ReadRacks();
  std::vector<NodeSpec> hosts;
  const absl::Status read = rpc::traces::ForEachCsvRow(
      TracePath("huawei-topology/PM_res.csv"), {{"CPU1"}, {"RAM1"}, {"CPU2"}, {"RAM2"}},
      [&](const CsvRow& row) {
        const size_t number = hosts.size();
        NodeSpec host = {.name = absl::StrCat("host-", number)};
        for (const size_t first : {0, 2}) {
          host.cells.push_back({.vcpu_milli = Number(row, first) * 1000,
                                .memory_mib = Number(row, first + 1) * 1024});
          host.capacity.vcpu_milli += host.cells.back().vcpu_milli;
          host.capacity.memory_mib += host.cells.back().memory_mib;
        }
        const uint32_t rack = racks.at(number);
        host.labels = {{.key = "rack", .value = absl::StrCat(rack)},
                       {.key = "fault_domain", .value = absl::StrCat(rack % 3)},
                       {.key = "cost", .value = absl::StrCat(number)}};  // for first fit
        hosts.push_back(std::move(host));
        return absl::OkStatus();
      });
  CHECK(read.ok()) << read;
  std::erase_if(hosts, [](const NodeSpec& host) {
    return host.capacity.vcpu_milli == 0 || host.capacity.memory_mib == 0;
  });
  return hosts;
}

std::vector<PlaceRequest> ReadHuaweiRequests(const std::string& sequence) {
  std::vector<PlaceRequest> vms;
  const absl::Status read = rpc::traces::ForEachCsvRow(
      TracePath("huawei-topology/VM_data_" + sequence + ".csv"),
      {{"flavor_vcpus"},
       {"flavor_ram"},
       {"numa"},
       {.name = "strategy", .is_text = true},
       {.name = "group", .is_text = true},
       {.name = "domain", .is_text = true}},
      [&](const CsvRow& row) {
        PlaceRequest vm = {.vm = {.resources = {.vcpu_milli = Number(row, 0) * 1000,
                                                .memory_mib = Number(row, 1) * 1024},
                                  .cells = Number(row, 2)}};
        AddRule(row, vm);
        vms.push_back(std::move(vm));
        return absl::OkStatus();
      });
  CHECK(read.ok()) << read;
  return vms;
}

GroupRule HuaweiRule(const std::string& group) {
  if (group.starts_with("anti")) return {.kind = GroupRuleKind::kApart};
  return {.kind = GroupRuleKind::kTogether, .key = "rack"};
}

}  // namespace blixard::bench
