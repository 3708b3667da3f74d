#include "tests/rpc/operations/operations_cluster.h"

#include <algorithm>
#include <chrono>
#include <utility>

namespace blixard::rpc {

v1::VmState FakeGuests::Apply(const std::string& node, const v1::Assignment& assignment) {
  const std::lock_guard lock(mutex_);
  std::string& host = hosts_[assignment.vm().vm_id()];
  switch (assignment.action()) {
    case v1::Assignment::RUN:
      EXPECT_TRUE(host.empty() || host == node) << assignment.vm().name() << " runs twice";
      host = node;
      break;
    case v1::Assignment::STOP:
    case v1::Assignment::REMOVE:
      if (host == node) host.clear();
      break;
    case v1::Assignment::SEND:
      EXPECT_EQ(assignment.peer_address(), "to-" + assignment.peer());
      if (host == node) host = assignment.peer();
      break;
    case v1::Assignment::RECEIVE:
      return v1::VM_STATE_MIGRATING;
    default:
      break;
  }
  return host == node ? v1::VM_STATE_RUNNING : v1::VM_STATE_STOPPED;
}

void FakeGuests::PowerOff(const std::string& node) {
  const std::lock_guard lock(mutex_);
  std::erase_if(hosts_, [&](const auto& guest) { return guest.second == node; });
}

size_t FakeGuests::CountOn(const std::string& node) {
  const std::lock_guard lock(mutex_);
  return std::ranges::count_if(hosts_, [&](const auto& guest) { return guest.second == node; });
}

FakeAgent::FakeAgent(const ClientOptions& options, std::string node, FakeGuests& guests)
    : client_(options), node_(std::move(node)), guests_(guests) {
  const std::string named = "node: '" + node_ + "' ";
  client_.Do<v1::RegisterHostRequest>(named + "capacity { vcpu_milli: 8000 memory_mib: 8192 }");
  incarnation_ = client_.Do<v1::JoinNodeRequest>(named + "migration_address: 'to-" + node_ + "'")
                     .incarnation();
  heartbeats_.emplace(std::chrono::milliseconds(250),
                      [this] { calls_.Ask(Own<v1::HeartbeatRequest>()).IgnoreError(); });
  reconciler_.emplace(std::chrono::milliseconds(20), [this] { Reconcile(); });
}

void FakeAgent::Reconcile() {
  auto poll = Own<v1::ListAssignmentsRequest>();
  poll.set_known_version(version_);
  poll.set_wait_seconds(300);  // longer than any test waits, so a missed wake-up fails it
  const auto listed = calls_.Ask(poll);
  if (!listed.ok()) return;
  auto report = Own<v1::ReportGuestsRequest>();
  report.set_sequence(++sequence_);
  report.set_complete(true);
  for (const v1::Assignment& assignment : listed->assignments()) {
    v1::GuestReport& guest = *report.add_guests();
    guest.set_vm_id(assignment.vm().vm_id());
    guest.set_generation(assignment.generation());
    guest.set_state(guests_.Apply(node_, assignment));
  }
  if (calls_.Ask(report).ok()) version_ = listed->version();
}

void OperationsCluster::StartEmpty() {
  Secure();
  Start();
  operator_.emplace(As("operator"));
  operator_->Do<v1::RemoveNodeRequest>("name: 'n1'");
}

ClientOptions OperationsCluster::As(const std::string& role) {
  return With(WithCertificate(role, role));
}

ClientOptions OperationsCluster::With(const TlsFiles& tls) const {
  return {.endpoints = {ports_[0].address(), ports_[1].address(), ports_[2].address()}, .tls = tls};
}

void OperationsCluster::StartAgent(const std::string& node) {
  ClientOptions options = As("node:" + node);
  options.routing = Routing::kAnyReplica;
  agents_.try_emplace(node, options, node, guests_);
}

void OperationsCluster::AddOwnedNode(const std::string& node) {
  operator_->Do<v1::RegisterNodeRequest>("name: '" + node +
                                         "' capacity { vcpu_milli: 8000 memory_mib: 8192 }");
}

void OperationsCluster::RunVm(const std::string& name, const std::string& node) {
  operator_->Do<v1::SubmitVmsRequest>(absl::StrCat(
      "vms { name: '", name, "' node: '", node,
      "' resources { vcpu_milli: 1000 memory_mib: 1024 } } options { template_name: 't' }"));
  EXPECT_TRUE(ComesToRun(name, node));
}

v1::Vm OperationsCluster::VmOf(const std::string& name) {
  return operator_->Do<v1::GetVmRequest>("name: '" + name + "'").vm();
}

v1::Node OperationsCluster::NodeOf(const std::string& name) {
  return operator_->Do<v1::GetNodeRequest>("name: '" + name + "'").node();
}

bool OperationsCluster::ComesToRun(const std::string& name, const std::string& node) {
  return Eventually([&] {
    const v1::Vm vm = VmOf(name);
    return HasFailure() ||
           (vm.node_name() == node && vm.status().observed() == v1::VM_STATE_RUNNING);
  });
}

bool OperationsCluster::Reaches(const std::string& node, v1::NodeStatus::State state) {
  return Eventually([&] { return HasFailure() || NodeOf(node).status().state() == state; });
}

bool OperationsCluster::Succeeds(const v1::OperationResponse& started) {
  return Eventually([&] {
    const auto now =
        operator_->Do<v1::GetOperationRequest>(absl::StrCat("id: ", started.operation().id()));
    return HasFailure() || now.operation().state() == v1::Operation::SUCCEEDED;
  });
}

}  // namespace blixard::rpc
