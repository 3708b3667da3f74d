#include "tests/scheduler/lifecycle/calls.h"

#include <map>

#include "glog/logging.h"
#include "scheduler/operations/rebalance.h"
#include "scheduler/replicated/format/updates.h"
#include "scheduler/replicated/format/vm_batch.h"
#include "scheduler/replicated/leader/sandbox.h"

namespace blixard::scheduler::lifecycle {

std::string Call::Encode(const RequestId& id) const {
  std::string bytes;
  EncodeRequest({.op = op,
                 .id = id,
                 .terms = {.repeat_seconds = 5},
                 .name = name,
                 .resources = resources,
                 .tenant = tenant,
                 .body = body,
                 .kept_traits = kept_traits},
                &bytes);
  return bytes;
}

namespace calls {
namespace {

std::string BatchOf(const std::vector<std::string>& vms, const Wish& wish) {
  VmNeeds needs = {.vm = {.resources = Size(wish.vcpus), .devices = {.count = wish.gpus}}};
  needs.vm.resources.disk_gib = wish.disk_gib;
  needs.vm.local_disks = wish.local_disks;
  needs.vm.huge_page_mib = wish.huge_page_mib;
  if (!wish.pool.empty()) needs.vm.pools = {{wish.pool, 1}};
  if (!wish.group.empty()) needs.groups = {wish.group};
  std::string encoded, labels, batch;
  EncodeNeeds(needs, encoded);
  EncodeLabels({{"app", "test"}}, labels);
  VmBatchWriter writer(vms.size(), vms.size(), batch);
  for (const std::string& vm : vms)
    writer.Add({.name = vm,
                .resources = needs.vm.resources,
                .needs = encoded,
                .labels = labels,
                .node = wish.node});
  return batch;
}

}  // namespace

Call Lifecycle(const std::string& name, absl::FunctionRef<void(Body&)> fill) {
  Body body;
  fill(body);
  return {.name = name, .body = body.SerializeAsString()};
}

Call AddNode(const NodeSpec& node) {
  Call call = {.op = RequestOp::kAddNode, .name = node.name, .resources = node.capacity};
  EncodeTraits(node, call.body);
  return call;
}

Call SetCordoned(const std::string& node, bool cordoned) {
  Call call = {.op = RequestOp::kUpdateNode, .name = node};
  EncodeNodeUpdate({.cordoned = cordoned}, call.body);
  return call;
}

Call ChangeNode(const std::string& node, const NodePatch& patch) {
  Call call = {.op = RequestOp::kPatchNode, .name = node};
  CHECK(EncodePatch(patch, call.body).ok());
  return call;
}

Call AddGroup(const std::string& name, const GroupRule& rule) {
  Call call = {.op = RequestOp::kSetGroup, .name = name};
  EncodeRules({rule}, call.body);
  return call;
}

Call SetPool(const PoolSpec& pool) {
  return Lifecycle(pool.name, [&](Body& body) {
    EncodePool(pool, *body.mutable_set_pool()->mutable_selector());
    if (pool.capacity) body.mutable_set_pool()->set_capacity(*pool.capacity);
    body.mutable_set_pool()->set_is_default_storage(pool.is_default_storage);
  });
}

Call Place(const std::string& vm, const Wish& wish) {
  return {
      .op = RequestOp::kPlaceVms, .name = "", .tenant = wish.tenant, .body = BatchOf({vm}, wish)};
}

Call Resize(const std::string& vm, const Resources& size) {
  Call call = {.op = RequestOp::kChangeVm, .name = vm};
  EncodeVmUpdate({.resources = size}, call.body);
  return call;
}

Call Patch(const std::string& vm, const VmPatch& patch) {
  Call call = {.op = RequestOp::kPatchVm, .name = vm};
  CHECK(EncodePatch(patch, call.body).ok());
  return call;
}

Call Relabel(const std::string& vm) {
  Call call = {.op = RequestOp::kChangeVm, .name = vm};
  std::string labels;
  EncodeLabels({{"app", "other"}}, labels);
  EncodeVmUpdate({.labels = labels}, call.body);
  return call;
}

Call Adopt(const std::string& vm, const std::string& node) {
  Call call = {.op = RequestOp::kPlaceVms, .name = ""};
  VmBatchWriter(1, 1, call.body)
      .Add({.name = vm, .resources = Size(1), .node = node, .runs = true});
  return call;
}

Call SetDiskQuota(const std::string& tenant, uint64_t gib) {
  Call call = {.op = RequestOp::kSetQuota, .name = tenant};
  TenantQuota quota;
  quota.amounts.disk_gib = gib;
  EncodeQuota(quota, call.body);
  return call;
}

Call SetVmQuota(const std::string& tenant, uint64_t vms) {
  Call call = {.op = RequestOp::kSetQuota, .name = tenant};
  TenantQuota quota;
  quota.amounts.vms = vms;
  EncodeQuota(quota, call.body);
  return call;
}

Call KeepDisks(const std::string& vm) {
  return Lifecycle(vm, [](Body& body) { body.mutable_set_guest_options()->set_keep_disks(true); });
}

Call ReleaseDisks(uint64_t vm) {
  return Lifecycle("cluster", [&](Body& body) { body.set_release_disks(vm); });
}

Call ForgetDisks(uint64_t vm) {
  return Lifecycle("cluster", [&](Body& body) { body.set_forget_disks(vm); });
}

Call SetPriorityCap(const std::string& tenant, int32_t cap) {
  return Lifecycle(tenant, [&](Body& body) {
    body.mutable_set_policy()->set_kind(stored::Policy::TENANT);
    body.mutable_set_policy()->set_name(tenant);
    body.mutable_set_policy()->set_max_priority(cap);
  });
}

Call SetPriority(const std::string& vm, int32_t priority) {
  return Lifecycle(vm, [&](Body& body) { body.mutable_set_options()->set_priority(priority); });
}

Call SetEviction(const std::string& vm, stored::Eviction eviction) {
  return Lifecycle(vm, [&](Body& body) { body.mutable_set_options()->set_eviction(eviction); });
}

Call SetProtected(const std::string& vm, bool is_protected) {
  return Lifecycle(vm,
                   [&](Body& body) { body.mutable_set_options()->set_protected_(is_protected); });
}

Call Delete(const std::string& vm, const std::string& tenant) {
  return {.op = RequestOp::kRemoveVm, .name = vm, .tenant = tenant};
}

Call Submit(const std::string& vm, const Wish& wish) { return SubmitGang({vm}, wish); }

Call SubmitGang(const std::vector<std::string>& vms, const Wish& wish) {
  Body body;
  stored::Submission& request = *body.mutable_submit();
  request.set_batch(BatchOf(vms, wish));
  request.set_wait(wish.wait);
  request.set_wait_seconds(wish.wait_seconds);
  request.set_preempt(wish.preempt);
  stored::VmOptions& options = *request.mutable_options();
  options.set_priority(wish.priority);
  options.set_preemptible(wish.preemptible);
  options.set_pinned(wish.pinned);
  if (wish.is_protected) options.set_protected_(true);
  options.set_restart_without_fence(wish.accepts_risk);
  options.set_template_name(wish.template_name);
  if (wish.eviction != stored::EVICTION_MIGRATE) options.set_eviction(wish.eviction);
  body.set_user_data(wish.user_data);
  if (wish.restart_policy) request.mutable_config()->set_restart_policy(*wish.restart_policy);
  return {.name = vms[0], .tenant = wish.tenant, .body = body.SerializeAsString()};
}

Call Reserve(uint32_t count, const Wish& wish) {
  Body body;
  body.mutable_reserve()->set_batch(BatchOf({"slot"}, wish));
  body.mutable_reserve()->set_count(count);
  body.mutable_reserve()->set_seconds(wish.wait_seconds);
  return {.tenant = wish.tenant, .body = body.SerializeAsString()};
}

Call Start(const std::string& vm) {
  return Lifecycle(vm, [](Body& body) { body.set_set_stopped(false); });
}

Call Restart(const std::string& vm) {
  return Lifecycle(vm, [](Body& body) { body.set_restart(true); });
}

Call Unblock(const std::string& vm) {
  return Lifecycle(vm, [](Body& body) { body.set_unblock(true); });
}

Call Stop(const std::string& vm) {
  return Lifecycle(vm, [](Body& body) { body.set_set_stopped(true); });
}

Call Migrate(const std::string& vm, const std::string& target) {
  return Lifecycle(vm, [&](Body& body) { body.mutable_migrate()->set_target(target); });
}

Call Confirm(const std::string& vm) {
  return Lifecycle(vm, [](Body& body) { body.mutable_confirm(); });
}

Call Abort(const std::string& vm) {
  return Lifecycle(vm, [](Body& body) { body.mutable_confirm()->set_failed(true); });
}

Call Drain(const std::string& node, stored::Eviction fallback) {
  return Lifecycle(node, [&](Body& body) {
    body.set_drain(true);
    body.set_drain_fallback(fallback);
  });
}

Call Fence(const std::string& node, uint64_t incarnation) {
  return Lifecycle(node, [&](Body& body) { body.mutable_fence()->set_incarnation(incarnation); });
}

Call FailFence(const std::string& node, uint64_t incarnation) {
  Body body;
  body.mutable_fence_failure()->set_incarnation(incarnation);
  body.mutable_fence_failure()->set_error("the BMC does not answer");
  return {.name = node, .body = body.SerializeAsString()};
}

Call AutoFence(const std::string& node, uint64_t incarnation) {
  return Lifecycle(node, [&](Body& body) {
    body.mutable_fence()->set_incarnation(incarnation);
    body.mutable_fence()->set_automatic(true);
  });
}

Call DrainNodes(const std::vector<std::string>& nodes) {
  return Lifecycle("cluster", [&](Body& body) {
    Body::Nodes& request = *body.mutable_drain_nodes();
    for (const std::string& node : nodes) request.add_nodes()->set_name(node);
  });
}

Call FenceNodes(const std::map<std::string, uint64_t>& incarnations) {
  return Lifecycle("cluster", [&](Body& body) {
    for (const auto& [name, incarnation] : incarnations) {
      Body::Nodes::Node& node = *body.mutable_fence_nodes()->add_nodes();
      node.set_name(name);
      node.set_incarnation(incarnation);
    }
  });
}

Call Cancel(uint64_t operation) {
  return Lifecycle("cluster", [&](Body& body) { body.mutable_cancel()->set_operation(operation); });
}

Call SetBudget(const std::string& group, uint32_t max_unavailable) {
  return Lifecycle("cluster", [&](Body& body) {
    body.mutable_set_policy()->set_name(group);
    body.mutable_set_policy()->set_max_unavailable(max_unavailable);
  });
}

Call Configure(absl::FunctionRef<void(stored::Settings&)> fill) {
  return Lifecycle("cluster", [&](Body& body) { fill(*body.mutable_set_settings()); });
}

std::vector<Step> PlanSteps(const PlacementPlanner& planner, RebalanceGoal goal) {
  Sandbox sandbox(planner);
  const auto plan =
      PlanRebalance(sandbox.engine(), sandbox.ListResidents(Sandbox::Purpose::kRebalance),
                    {.goal = goal, .max_moves = 4}, [] { return false; });
  std::vector<Step> steps;
  for (const Move& move : plan.value().moves)
    steps.push_back({move.vm, move.from.node, move.to.node, move.with_previous});
  return steps;
}

Call ApplyPlan(const std::vector<Step>& steps) {
  return Lifecycle("plan", [&](Body& body) {
    for (const Step& step : steps) {
      stored::PlannedMove& move = *body.mutable_apply_plan()->add_moves();
      move.set_vm(step.vm);
      move.set_source(static_cast<uint32_t>(step.source));
      move.set_target(static_cast<uint32_t>(step.target));
      move.set_with_previous(step.with_previous);
    }
  });
}

Call Maintain(const Rollout& rollout) {
  return Lifecycle("cluster", [&](Body& body) {
    Body::StartMaintenance& start = *body.mutable_start_maintenance();
    EncodePool({.name = "nodes", .selector = rollout.selector}, *start.mutable_selector());
    start.set_skips_finished(rollout.skips_finished);
    start.set_parallel(rollout.parallel);
    start.set_domain_label(rollout.domain);
    start.set_runs_command(rollout.runs_command);
    body.set_drain_fallback(rollout.fallback);
  });
}

Call Steer(Body::MaintenanceEvent::Kind kind, const std::string& node) {
  return Lifecycle(node, [&](Body& body) { body.mutable_maintenance_event()->set_kind(kind); });
}

Call SetFailoverReserve(uint32_t percent) {
  return Configure(
      [&](stored::Settings& settings) { settings.set_failover_reserve_percent(percent); });
}

}  // namespace calls
}  // namespace blixard::scheduler::lifecycle
