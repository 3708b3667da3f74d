// Builds the requests of the lifecycle tests.
#ifndef BLIXARD_TESTS_SCHEDULER_LIFECYCLE_CALLS_H_
#define BLIXARD_TESTS_SCHEDULER_LIFECYCLE_CALLS_H_

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "scheduler/operations/rebalance_plan.h"
#include "scheduler/replicated/format/lifecycle.pb.h"
#include "scheduler/replicated/format/patches.h"
#include "scheduler/replicated/format/request.h"
#include "scheduler/replicated/format/spec_codec.h"
#include "scheduler/replicated/leader/placement_planner.h"

namespace blixard::scheduler::lifecycle {

// A request without its ID.
struct Call {
  RequestOp op = RequestOp::kLifecycle;
  std::string name = "cluster";
  std::string tenant{};
  Resources resources{};
  std::string body{};
  uint32_t kept_traits = 0;

  std::string Encode(const RequestId& id) const;
};

// Each vCPU comes with 1 GiB.
constexpr Resources Size(uint32_t vcpus) {
  return {.vcpu_milli = vcpus * 1000, .memory_mib = vcpus * 1024};
}

struct Wish {
  uint32_t vcpus = 1;
  std::string node{};
  std::string group{};
  std::string tenant{};
  uint32_t gpus = 0;
  int32_t priority = 0;
  bool wait = false;
  uint32_t wait_seconds = 0;
  bool preempt = false;
  bool preemptible = false;
  bool pinned = false;
  bool accepts_risk = false;
  std::string template_name{};
  std::string user_data{};
  std::optional<stored::GuestConfig::RestartPolicy> restart_policy{};
  stored::Eviction eviction = stored::EVICTION_MIGRATE;
  uint32_t disk_gib = 0;
  bool local_disks = false;
  std::string pool{};  // of which it claims 1
  uint32_t huge_page_mib = 0;
  bool is_protected = false;
};

namespace calls {

using Body = stored::LifecycleRequest;

Call Lifecycle(const std::string& name, absl::FunctionRef<void(Body&)> fill);

Call AddNode(const NodeSpec& node);
Call SetCordoned(const std::string& node, bool cordoned);
Call ChangeNode(const std::string& node, const NodePatch& patch);
Call AddGroup(const std::string& name, const GroupRule& rule);
Call SetPool(const PoolSpec& pool);
Call Place(const std::string& vm, const Wish& wish = {});  // by PlaceVms
Call Resize(const std::string& vm, const Resources& size);
Call Patch(const std::string& vm, const VmPatch& patch);
Call Relabel(const std::string& vm);
Call Adopt(const std::string& vm, const std::string& node);
Call SetVmQuota(const std::string& tenant, uint64_t vms);
Call SetDiskQuota(const std::string& tenant, uint64_t gib);
Call SetPriorityCap(const std::string& tenant, int32_t cap);
Call SetPriority(const std::string& vm, int32_t priority);
Call SetEviction(const std::string& vm, stored::Eviction eviction);
Call SetProtected(const std::string& vm, bool is_protected);
Call Delete(const std::string& vm, const std::string& tenant = "");
Call KeepDisks(const std::string& vm);
Call ReleaseDisks(uint64_t vm);
Call ForgetDisks(uint64_t vm);

Call Submit(const std::string& vm, const Wish& wish = {});
Call SubmitGang(const std::vector<std::string>& vms, const Wish& wish);
Call Reserve(uint32_t count, const Wish& wish);  // for `wait_seconds`
Call Start(const std::string& vm);
Call Restart(const std::string& vm);
Call Unblock(const std::string& vm);
Call Stop(const std::string& vm);
Call Migrate(const std::string& vm, const std::string& target = "");
Call Confirm(const std::string& vm);
Call Abort(const std::string& vm);
Call Drain(const std::string& node, stored::Eviction fallback = stored::EVICTION_MIGRATE);
Call Fence(const std::string& node, uint64_t incarnation);
Call FailFence(const std::string& node, uint64_t incarnation);
Call AutoFence(const std::string& node, uint64_t incarnation);  // by the fence command
Call DrainNodes(const std::vector<std::string>& nodes);
Call FenceNodes(const std::map<std::string, uint64_t>& incarnations);
Call Cancel(uint64_t operation);
Call SetBudget(const std::string& group, uint32_t max_unavailable);
Call Configure(absl::FunctionRef<void(stored::Settings&)> fill);

struct Rollout {
  std::vector<LabelExpression> selector{};
  uint32_t parallel = 1;
  std::string domain{};
  bool runs_command = true;
  stored::Eviction fallback = stored::EVICTION_MIGRATE;
  bool skips_finished = false;
};
Call Maintain(const Rollout& rollout = {});
Call Steer(Body::MaintenanceEvent::Kind kind, const std::string& node = "cluster");
Call SetFailoverReserve(uint32_t percent);

struct Step {
  uint64_t vm = 0;
  NodeId source = kNoNode;
  NodeId target = kNoNode;
  bool with_previous = false;
};
Call ApplyPlan(const std::vector<Step>& steps);
// The rebalancer's plan for the planner's applied state.
std::vector<Step> PlanSteps(const PlacementPlanner& planner, RebalanceGoal goal);

}  // namespace calls

}  // namespace blixard::scheduler::lifecycle

#endif  // BLIXARD_TESTS_SCHEDULER_LIFECYCLE_CALLS_H_
