#include "rpc/dashboard/dashboard.h"

#include <arpa/inet.h>
#include <google/protobuf/util/json_util.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <ranges>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "rpc/dashboard/assets.h"
#include "rpc/dashboard/heat_map.h"
#include "rpc/dashboard/listings.h"
#include "rpc/monitoring/operation_counts.h"
#include "rpc/net/host_port.h"
#include "rpc/operations/load_calls.h"
#include "rpc/status/valid_text.h"
#include "rpc/wording/object_text.h"

namespace blixard::dashboard {
namespace {

constexpr absl::string_view kFilePrefix = "/dashboard/";
constexpr absl::string_view kQueryPrefix = "/dashboard/api/";

// A summary is reused for a time that grows with the cost of the scan: 2 s at 100,000 nodes.
constexpr auto kSummaryAgePerNode = std::chrono::microseconds(20);
constexpr auto kMaxSummaryAge = std::chrono::seconds(10);
constexpr size_t kMaxSummaries = 8;

constexpr std::array<std::pair<absl::string_view, Listing*>, 12> kListings = {{
    {"nodes", ListNodes},
    {"vms", ListVms},
    {"node", ShowNode},
    {"vm", ShowVm},
    {"pending", ListPendingVms},
    {"operations", ListOperations},
    {"history", ListHistory},
    {"events", ListEvents},
    {"steps", ListSteps},
    {"tenants", ListTenants},
    {"groups", ListGroups},
    {"pools", ListPools},
}};

const char* ContentTypeOf(absl::string_view name) {
  if (absl::EndsWith(name, ".html")) return "text/html; charset=utf-8";
  if (absl::EndsWith(name, ".css")) return "text/css; charset=utf-8";
  if (absl::EndsWith(name, ".svg")) return "image/svg+xml";
  return "text/javascript; charset=utf-8";
}

// Whether no DNS server decides where the host leads.
bool IsLiteralHost(const std::string& header) {
  absl::StatusOr<rpc::HostPort> address = rpc::ParseHostPort(header);
  if (!address.ok()) address = rpc::ParseHostPort(header + ":80");
  if (!address.ok()) return false;
  in6_addr parsed;
  return rpc::IsLocalhost(address->host) ||
         inet_pton(AF_INET, address->host.c_str(), &parsed) == 1 ||
         inet_pton(AF_INET6, address->host.c_str(), &parsed) == 1;
}

rpc::HttpAnswer ErrorAnswer(const absl::Status& error) {
  return {.status = absl::IsNotFound(error) ? 404U : 400U,
          .text = rpc::EscapeText(rpc::TruncateMessage(error.message())) + "\n"};
}

// The view that shows the subject, or none.
const char* ViewOf(const scheduler::ClusterState& state, v1::Problem::Kind kind,
                   const v1::Problem::Subject& subject) {
  const std::string& name = v1::Problem::Kind_Name(kind);
  if (name.ends_with("_VM")) return "vm";
  if (name.ends_with("_GROUP")) return "groups";
  if (name.ends_with("_POOL")) return "pools";
  if (name.ends_with("_OPERATION")) return "activity";
  return state.ledger().fleet().Find(subject.name()) != scheduler::kNoNode ? "node" : "";
}

void CopyProblem(const scheduler::ClusterState& state, const v1::Problem& found, Problem& problem) {
  constexpr int kShownSubjects = 10;
  problem.set_summary(found.summary());
  for (const v1::Problem::Subject& each : std::views::take(found.subjects(), kShownSubjects)) {
    Problem::Subject& subject = *problem.add_subjects();
    *subject.mutable_object() = each;
    subject.set_name(rpc::NameSubject(found.kind(), each));
    subject.set_view(ViewOf(state, found.kind(), each));
  }
  if (!found.subjects().empty()) problem.set_more(found.count() - problem.subjects_size());
}

}  // namespace

void Dashboard::Observe(const v1::ReplicaStatus& self,
                        const std::vector<v1::ReplicaStatus>& peers) {
  // Each placement takes the next VM ID, so followers can count them too.
  const scheduler::VmId next = machine_.Read(
      [](const scheduler::ClusterState& state, raft::LogIndex) { return state.next_vm_id(); });
  history_.Add({.self = self,
                .peers = peers,
                .placements = static_cast<uint64_t>(next),
                .time = Clock::now()});
}

std::optional<rpc::HttpAnswer> Dashboard::FindFile(absl::string_view path) const {
  for (const Asset& asset : Assets()) {
    const std::string name(asset.name);
    if (path != (name == "index.html" ? "/" : absl::StrCat(kFilePrefix, name))) continue;
    return rpc::HttpAnswer{.text = std::string(asset.content), .type = ContentTypeOf(name)};
  }
  return std::nullopt;
}

bool Dashboard::IsQuery(absl::string_view path) const {
  return absl::StartsWith(path, kQueryPrefix);
}

rpc::HttpAnswer Dashboard::Query(const rpc::HttpRequest& request, const absl::Status& readiness) {
  if (options_.rejects_host_names && !IsLiteralHost(request.host)) {
    return {.status = 421,
            .text = "without TLS, open the dashboard at localhost or at an IP address\n"};
  }
  const absl::StatusOr<Parameters> parameters = Parameters::Parse(request.query);
  if (!parameters.ok()) return ErrorAnswer(parameters.status());
  Response response;
  response.set_replica_id(static_cast<uint64_t>(options_.replica));
  response.set_stale(rpc::ValidText(readiness.message()));
  const absl::Status status =
      Run(absl::StripPrefix(request.path, kQueryPrefix), *parameters, response);
  if (!status.ok()) return ErrorAnswer(status);
  AddLoad(response);
  rpc::HttpAnswer answer = {.text = {}, .type = "application/json"};
  const auto printed = google::protobuf::util::MessageToJsonString(response, &answer.text);
  if (!printed.ok()) return {.status = 500, .text = printed.ToString() + "\n"};
  return answer;
}

absl::Status Dashboard::Run(absl::string_view query, const Parameters& parameters,
                            Response& response) {
  for (const auto& [name, listing] : kListings) {
    if (name == query) return listing(machine_, parameters, response);
  }
  if (query == "map") {
    ShowHeatMap(machine_, ChooseSummary(parameters), parameters, response);
  } else if (query == "overview") {
    ShowOverview(*response.mutable_overview());
  } else if (query == "memory") {
    memory_.Show(*response.mutable_memory());
  } else {
    return absl::NotFoundError(absl::StrCat("unknown query \"", query, "\""));
  }
  return absl::OkStatus();
}

void Dashboard::ShowOverview(Overview& overview) {
  history_.Show(Clock::now(), overview);
  RecentSummary({}).totals.CopyTo(*overview.mutable_usage());
  const auto found = problems_.Find();
  machine_.Read([&](const scheduler::ClusterState& state, raft::LogIndex) {
    const rpc::OperationCounts counts = rpc::CountOperations(state);
    overview.set_vms(state.vm_count());
    overview.set_pending_vms(counts.pending_vms);
    overview.set_operations(state.lifecycle().index().active.size());
    for (const v1::Problem& each : found->problems())
      CopyProblem(state, each, *overview.add_problems());
    for (const v1::Problem& each : found->notices())
      CopyProblem(state, each, *overview.add_notices());
  });
}

void Dashboard::AddLoad(Response& response) const {
  if (options_.balancer == nullptr) return;
  const scheduler::Balancer::Status status = options_.balancer->status();
  if (status.load.measured_vms == 0) return;
  if (response.has_overview()) {
    Overview& overview = *response.mutable_overview();
    const auto set = [](Amount& amount, uint64_t used, uint64_t physical) {
      amount.set_used(static_cast<double>(used));
      amount.set_allocatable(static_cast<double>(physical));
    };
    set(*overview.mutable_measured_cpu(), status.load.cpu_milli, status.physical_vcpu_milli);
    if (status.load.vms_with_memory > 0)
      set(*overview.mutable_measured_memory(), status.load.memory_mib, status.physical_memory_mib);
    overview.set_unmeasured_vms(status.load.unmeasured_vms);
    overview.set_nodes_above_threshold(status.nodes_above_threshold);
  }
  const scheduler::LoadStore& loads = options_.balancer->loads();
  machine_.Read([&](const scheduler::ClusterState& state, raft::LogIndex) {
    for (Node& node : *response.mutable_nodes()) {
      const scheduler::NodeId id = state.ledger().fleet().Find(node.object().name());
      if (id != scheduler::kNoNode) *node.mutable_load() = rpc::DescribeNodeLoad(state, loads, id);
    }
    for (Vm& vm : *response.mutable_vms())
      *vm.mutable_load() = rpc::DescribeVmLoad(state, loads, scheduler::VmId{vm.object().vm_id()});
  });
}

// Without a choice, it falls back to the labels of a vSphere import.
const FleetSummary& Dashboard::ChooseSummary(const Parameters& parameters) {
  if (const std::string by = parameters.Get("by"); !by.empty())
    return RecentSummary({by, parameters.Get("then")});
  const auto has_labels = [](const FleetSummary& summary) {
    return !summary.racks.empty() &&
           summary.racks.rbegin()->first != std::pair<std::string, std::string>();
  };
  const Grouping imported = {"datacenter", "cluster"};
  return RecentSummary(has_labels(RecentSummary({})) || !has_labels(RecentSummary(imported))
                           ? Grouping()
                           : imported);
}

const FleetSummary& Dashboard::RecentSummary(const Grouping& grouping) {
  const Clock::time_point now = Clock::now();
  if (!summaries_.contains(grouping) && summaries_.size() == kMaxSummaries)
    summaries_.erase(std::ranges::min_element(summaries_, {},
                                              [](const auto& each) { return each.second.expiry; }));
  auto& [summary, expiry] = summaries_[grouping];
  if (now >= expiry) {
    summary = SummarizeFleet(machine_, grouping);
    const Clock::duration age = kSummaryAgePerNode * summary.totals.nodes;
    expiry = Clock::now() + std::min<Clock::duration>(age, kMaxSummaryAge);
  }
  return summary;
}

}  // namespace blixard::dashboard
