#include "tests/scheduler/guarantees/client_view.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "glog/logging.h"
#include "rpc/monitoring/problem_finder.h"
#include "scheduler/operations/failover.h"
#include "scheduler/replicated/leader/maintenance_driver.h"
#include "scheduler/replicated/leader/sandbox.h"

namespace blixard::scheduler::lifecycle::guarantees {

ClientView::ClientView(const TestCluster& cluster)
    : cluster_(cluster), finder_(std::make_unique<rpc::ProblemFinder>(cluster.planner())) {}
ClientView::~ClientView() = default;

ClientView::CachedVm& ClientView::LookUp(const std::string& vm) const {
  CachedVm& cached = vms_[vm];
  const raft::LogIndex index = cluster_.machine().applied_index();
  if (std::exchange(cached.index, index) == index) return cached;
  const std::optional<VmPlacement> placed = cluster_.state().FindVm({"", vm});
  cached.node = placed ? std::string(fleet().name(placed->node)) : "";
  cached.status.reset();
  return cached;
}

const std::string& ClientView::NodeOf(const std::string& vm) const { return LookUp(vm).node; }

const VmStatus& ClientView::Status(const std::string& vm) const {
  std::optional<VmStatus>& status = LookUp(vm).status;
  if (!status) status = FindVmStatus(cluster_.state(), {"", vm});
  CHECK(status.has_value()) << "the cluster has lost VM " << vm;
  return *status;
}

const stored::NodeRecord& ClientView::Node(const std::string& host) const {
  return cluster_.table().node(fleet().Find(host));
}

uint64_t ClientView::IdOf(const std::string& vm) const {
  return static_cast<uint64_t>(cluster_.state().FindVm({"", vm}).value_or(VmPlacement{}).id);
}

bool ClientView::IsCordoned(const std::string& host) const {
  return fleet().is_cordoned(fleet().Find(host));
}

bool ClientView::IsSchedulable(const std::string& host) const {
  return !IsCordoned(host) && StateOf(Node(host)) == NodeState::kReady &&
         Node(host).unknown_vms().empty();
}

uint32_t ClientView::FreeVcpus(const std::string& host) const {
  const NodeView node = fleet().view(fleet().Find(host));
  return (node.capacity.vcpu_milli - std::min(node.used.vcpu_milli, node.capacity.vcpu_milli)) /
         1000;
}

bool ClientView::HasWorkInProgress() const {
  return std::ranges::any_of(cluster_.table().index().active, [&](uint64_t id) {
    const stored::Operation::Kind kind = Operation(id).kind();
    return kind != stored::Operation::PLACE && kind != stored::Operation::RESERVE;
  });
}

uint64_t ClientView::FindBalancerOperation() const {
  for (const uint64_t id : cluster_.table().index().active) {
    if (Operation(id).automatic()) return id;
  }
  return 0;
}

bool ClientView::AbsorbsLoss(const std::string& label, const std::string& domain) const {
  Sandbox sandbox(cluster_.planner());
  const std::vector<DomainLoss> losses =
      PlanFailover(sandbox.engine(), sandbox.ListResidents(Sandbox::Purpose::kFailover), label, [] {
        return false;
      }).value();
  const auto loss = std::ranges::find(losses, domain, &DomainLoss::domain);
  return loss != losses.end() && loss->is_absorbed();
}

Prediction ClientView::DryRunRollout(const Call& call) const {
  const std::string request = call.Encode({1, 1});
  return PredictMaintenance(cluster_.planner(), DecodeRequest(request).value(), cluster_.replicas(),
                            [] { return false; })
      .value();
}

std::vector<stored::Record> ClientView::EventsAfter(uint64_t id) const {
  std::vector<stored::Record> events;
  cluster_.table().records().Scan(RecordKind::kEvent, id + 1, [&](const stored::Record& record) {
    events.push_back(record);
    return true;
  });
  return events;
}

void ClientView::TimeSteps() const { finder_->TimeSteps(cluster_.now()); }

bool ClientView::Problems::Names(const std::string& name) const {
  const auto is_separator = [](char c) { return absl::StrContains(" \":;,", c); };
  for (size_t at = text.find(name); at != std::string::npos; at = text.find(name, at + 1)) {
    const size_t end = at + name.size();
    if ((at == 0 || is_separator(text[at - 1])) && (end == text.size() || is_separator(text[end])))
      return true;
  }
  return false;
}

const ClientView::Problems& ClientView::problems() const {
  using v1::Problem;
  const raft::LogIndex index = cluster_.machine().applied_index();
  if (std::exchange(problems_index_, index) == index && problems_time_ >= cluster_.now())
    return problems_;
  problems_ = {};
  // Entries take no virtual time, so this lets the finder's cached result expire.
  problems_time_ = std::max(cluster_.now(), problems_time_ + std::chrono::milliseconds(1));
  const auto listed = finder_->Find(problems_time_);
  std::string& text = problems_.text;
  for (const Problem& problem : listed->problems()) {
    if (problem.kind() == Problem::OVERLOADED_NODE) continue;  // it excuses no outage
    problems_.has_quorum_wait |= problem.kind() == Problem::FENCE_AWAITS_QUORUM;
    problems_.has_mass_failure |= problem.kind() == Problem::MASS_FAILURE;
    problems_.has_fencing_pause |= problem.kind() == Problem::FENCING_PAUSED;
    problems_.has_detection_pause |= problem.kind() == Problem::DETECTION_PAUSED;
    problems_.has_unreported_node |= problem.kind() == Problem::UNREPORTED_NODE;
    absl::StrAppend(&text, problem.summary(), " ");
    for (const Problem::Subject& subject : problem.subjects()) {
      absl::StrAppend(&text, subject.name(), " ", subject.message(), " ");
      if (problem.kind() == Problem::DOWN_VM) problems_.down_vms.insert(subject.name());
      if (problem.kind() == Problem::FAILED_FENCE) problems_.failed_fences.insert(subject.name());
    }
  }
  return problems_;
}

}  // namespace blixard::scheduler::lifecycle::guarantees
