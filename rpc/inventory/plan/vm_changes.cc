#include "rpc/inventory/plan/vm_changes.h"

#include <algorithm>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/string_view.h"
#include "rpc/client/preconditions.h"
#include "rpc/client/vm_name.h"
#include "rpc/inventory/plan/labels.h"
#include "rpc/inventory/readers/record.h"
#include "scheduler/model/labels.h"

namespace blixard::rpc::inventory {
namespace {

bool HasAgent(const v1::Node& node) { return node.status().incarnation() != 0; }

LabelMap MergeVmLabels(Item& item, v1::Vm& vm) {
  return MergeLabels(item, vm.name(),
                     {.count = scheduler::kMaxLabels, .other_bytes = vm.needs().ByteSizeLong()},
                     *vm.mutable_labels());
}

// For CreateVmRequest and NewVm.
void CopySpec(const v1::Vm& vm, auto& message) {
  message.set_name(vm.name());
  *message.mutable_resources() = vm.resources();
  if (vm.needs().ByteSizeLong() > 0) *message.mutable_needs() = vm.needs();
  *message.mutable_labels() = vm.labels();
  message.set_node(vm.node_name());
  message.set_runs(!vm.node_name().empty());
}

Request CreationRequest(const v1::Vm& vm, ItemState state) {
  if (state == ItemState::kRunning) {
    v1::CreateVmRequest request;
    request.set_tenant(vm.tenant());
    CopySpec(vm, request);
    return request;
  }
  v1::SubmitVmsRequest request;
  request.set_tenant(vm.tenant());
  request.set_stopped(true);
  CopySpec(vm, *request.add_vms());
  return request;
}

class VmUpdate {
 public:
  VmUpdate(Item& item, v1::Vm vm, const v1::Node& node, VmContext& context)
      : item_(item), vm_(std::move(vm)), node_(node), context_(context) {}

  Change Run() && {
    const v1::Precondition read = PreconditionOf(vm_);
    if (vm_.node_name() != node_.name()) RecordMigration();
    if (!item_.error.empty()) return {};
    Rebook([&] { vm_.set_node_name(node_.name()); });
    const v1::VmNeeds needs = NeedsOf(item_, &node_);
    Resize();
    AddGpus(needs);
    AddConstraints(needs);
    if (!context_.options.any_cluster) CheckBoundaries();
    for (const std::string& group : context_.groups.Join(item_, vm_)) {
      patch_.add_groups(group);
      details_.push_back("group " + group);
    }
    *patch_.mutable_labels() = MergeVmLabels(item_, vm_);
    if (!patch_.labels().empty()) details_.push_back(DescribeLabels(patch_.labels()));
    if (patch_.ByteSizeLong() > 0) Send(patch_);
    for (const auto& [patch, expected] : resizes_) {
      change_.resizes[change_.requests.size()] = expected;
      Send(patch);
    }
    RecordState();
    AddPreconditions(read, change_.requests);
    change_.text = absl::StrCat("update ", DisplayName(vm_), ": ", absl::StrJoin(details_, "; "));
    return std::move(change_);
  }

 private:
  void Send(auto request) {
    request.set_name(vm_.name());
    request.set_tenant(vm_.tenant());
    change_.requests.emplace_back(std::move(request));
  }

  void Rebook(absl::FunctionRef<void()> change) {
    context_.usage.Remove(vm_);
    change();
    context_.usage.Add(vm_);
  }

  // Empty if the migration can be recorded. An agent would act on the record, so a stale file could
  // make it remove a running guest.
  absl::string_view MigrationObstacle() const {
    const v1::Node* const source = context_.nodes.Get(vm_.node_name());
    if (!context_.options.record_migrations) return "pass --record-migrations to record the move";
    if (!vm_.status().target().empty()) return "confirm or cancel its current migration first";
    if (HasAgent(node_) || (source != nullptr && HasAgent(*source)))
      return "an import cannot move it, because an agent manages one of the nodes";
    if (!CanHost(node_, vm_.needs()))
      return "the new node lacks its GPUs, NUMA cells or extended resources";
    return "";
  }

  void RecordMigration() {
    if (const absl::string_view obstacle = MigrationObstacle(); !obstacle.empty()) {
      return item_.Fail(absl::StrCat("VM ", Quoted(DisplayName(vm_)), " runs on ", node_.name(),
                                     " but is recorded on ", vm_.node_name(), "; ", obstacle));
    }
    v1::MigrateVmRequest request;
    request.set_target(node_.name());
    request.set_already_done(true);
    Send(request);
    details_.push_back(absl::StrCat("node ", vm_.node_name(), " -> ", node_.name()));
    change_.stage = Stage::kResize;
  }

  absl::Status PredictResize(const v1::Vm& resized) {
    if (!vm_.status().target().empty())
      return absl::FailedPreconditionError("cannot resize a VM while it migrates");
    absl::Status fits = context_.usage.CheckResize(vm_, resized, node_);
    const std::string& pool = vm_.needs().storage_pool();
    if (!fits.ok() || pool.empty() || !context_.options.check_pool) return fits;
    const auto disk_gib = [](const v1::Vm& vm) -> int64_t {
      return std::max(vm.resources().disk_gib(), vm.status().disks().size_gib());
    };
    const int64_t growth = disk_gib(resized) - disk_gib(vm_);
    int64_t& earlier = context_.pool_growth_gib[pool];
    if (growth > 0 && earlier + growth > 0)
      fits = context_.options.check_pool(pool, earlier + growth);
    if (fits.ok()) earlier += growth;
    return fits;
  }

  // Returns a patch of its own, so that its refusal leaves the other changes alone.
  v1::PatchVmRequest& AddResize(const v1::Vm& resized, std::string detail) {
    const absl::Status expected = PredictResize(resized);
    if (expected.ok()) Rebook([&] { vm_ = resized; });
    details_.push_back(std::move(detail));
    change_.stage = Stage::kResize;
    return resizes_.emplace_back(v1::PatchVmRequest(), expected).first;
  }

  void Resize() {
    const v1::Resources size = SizeOf(item_, vm_.resources());
    const std::optional<v1::ResourcesPatch> patch = Difference(vm_.resources(), size);
    if (!patch) return;
    v1::Vm resized = vm_;
    *resized.mutable_resources() = size;
    *AddResize(resized, Describe(vm_.resources()) + " -> " + Describe(size)).mutable_resources() =
        *patch;
  }

  void AddGpus(const v1::VmNeeds& needs) {
    const uint32_t count = needs.gpus().count();
    if (count == vm_.needs().gpus().count()) return;
    if (count == 0) return item_.Warn("kept GPUs that are not in the file");
    v1::Vm resized = vm_;
    *resized.mutable_needs()->mutable_gpus() = needs.gpus();
    *AddResize(resized, absl::StrCat("GPUs ", count)).mutable_gpus() = needs.gpus();
  }

  // Constraints that the VM already has may be the operator's, so only missing kinds are filled in.
  void AddConstraints(const v1::VmNeeds& needs) {
    const auto fill = [&](const std::string& name, const auto& wanted, auto* current, auto* patch) {
      if (wanted.empty()) return;
      if (current->empty()) {
        *patch = *current = wanted;
        details_.push_back(name);
      } else if (!ContainsAll(*current, wanted)) {
        item_.Warn(absl::StrCat("kept the recorded ", name, ", which differ from the file"));
      }
    };
    v1::VmNeeds& current = *vm_.mutable_needs();
    fill("selectors", needs.required(), current.mutable_required(), patch_.mutable_required());
    fill("alternatives", needs.alternatives(), current.mutable_alternatives(),
         patch_.mutable_alternatives());
    fill("preferences", needs.preferred(), current.mutable_preferred(), patch_.mutable_preferred());
    fill("tolerations", needs.tolerations(), current.mutable_tolerations(),
         patch_.mutable_tolerations());
    if (!ContainsAll(current.others(), needs.others()))
      item_.Warn("kept the recorded devices, which differ from the file");
  }

  // The operator may have lifted or widened the requirement, so it is not added again.
  void CheckBoundaries() {
    for (const v1::LabelExpression& boundary : BoundariesOf(item_, &node_)) {
      const std::string& key = boundary.key();
      const auto found = std::ranges::find(vm_.needs().required(), key, &v1::LabelExpression::key);
      const bool is_missing = found == vm_.needs().required().end();
      const bool has_value = !boundary.values().empty();
      if (!is_missing &&
          (found->op() != v1::LabelExpression::IN ||
           (has_value && std::ranges::contains(found->values(), boundary.values(0)))))
        continue;
      item_.Warn(absl::StrCat(is_missing ? "may move to another " : "requires another ", key,
                              "; use blixardctl vm set --require '",
                              has_value ? key + "=" + boundary.values(0) : "!" + key,
                              "', or pass --any-cluster"));
    }
  }

  static bool ContainsAll(const auto& messages, const auto& wanted) {
    std::set<std::string> encoded;
    for (const auto& message : messages) encoded.insert(message.SerializeAsString());
    return std::ranges::all_of(
        wanted, [&](const auto& message) { return encoded.contains(message.SerializeAsString()); });
  }

  // An import only records. It never makes an agent act, or overrides a start or stop in progress.
  void RecordState() {
    const v1::VmStatus& status = vm_.status();
    const bool is_running = item_.state == ItemState::kRunning;
    const v1::VmState state = is_running ? v1::VM_STATE_RUNNING : v1::VM_STATE_STOPPED;
    if (status.desired() == state) return;
    if (!context_.options.keep_stopped)
      return item_.Warn("running, but recorded as stopped; --keep-stopped records the start");
    if (HasAgent(node_) || status.observed() != status.desired()) {
      return item_.Warn("kept the recorded state, because an agent or an operation controls it");
    }
    v1::SetVmStateRequest request;
    request.set_desired(state);
    Send(request);
    Send(v1::ConfirmStepRequest());
    details_.emplace_back(is_running ? "started" : "stopped");
  }

  Item& item_;
  v1::Vm vm_;  // as planned so far
  const v1::Node& node_;
  VmContext& context_;
  v1::PatchVmRequest patch_;
  std::vector<std::pair<v1::PatchVmRequest, absl::Status>> resizes_;
  std::vector<std::string> details_;
  Change change_;
};

}  // namespace

Change PlanNewVm(Item& item, v1::Vm vm, const v1::Node* node, VmContext& context) {
  if (!item.disk_gib) item.Warn("no disk size; counted 0 GiB");
  *vm.mutable_resources() = SizeOf(item, {});
  *vm.mutable_needs() = NeedsOf(item, node);
  if (!context.options.any_cluster) {
    for (v1::LabelExpression& boundary : BoundariesOf(item, node))
      *vm.mutable_needs()->add_required() = std::move(boundary);
  }
  std::string text = absl::StrCat("adopt ", DisplayName(vm), ": ", Describe(vm.resources()));
  if (node == nullptr) {
    item.Warn("stopped and on no node; the scheduler chooses one");
  } else if (const absl::Status status = context.usage.CheckAdoption(vm, *node); !status.ok()) {
    item.Fail(std::string(status.message()));
    return {};
  } else {
    vm.set_node_name(node->name());
    absl::StrAppend(&text, " on ", node->name());
  }
  if (vm.needs().has_gpus()) absl::StrAppend(&text, "; GPUs ", vm.needs().gpus().count());
  for (const std::string& group : context.groups.Join(item, vm))
    absl::StrAppend(&text, "; group ", group);
  if (!MergeVmLabels(item, vm).empty()) absl::StrAppend(&text, "; ", DescribeLabels(vm.labels()));
  if (item.state != ItemState::kRunning) text += "; stopped";
  Request request = CreationRequest(vm, item.state);
  if (node != nullptr) vm.mutable_needs()->set_storage_pool(node->default_storage_pool());
  context.usage.Add(vm);
  return {.stage = node != nullptr ? Stage::kCreate : Stage::kPlace,
          .text = std::move(text),
          .requests = {std::move(request)}};
}

Change PlanVmUpdate(Item& item, v1::Vm vm, const v1::Node* node, VmContext& context) {
  // Without a node, only the name suggests that the item is this VM, whose agent would act on a
  // change.
  if (node == nullptr && !vm.status().options().template_name().empty()) {
    item.Warn("not imported: it is on no node, and the cluster's VM of this name has a template");
    return {};
  }
  if (node == nullptr) node = context.nodes.Get(vm.node_name());
  if (node != nullptr) return VmUpdate(item, std::move(vm), *node, context).Run();
  item.Fail("the VM's node was added during the import; repeat the import");
  return {};
}

std::string DisplayName(const v1::Vm& vm) { return VmName(vm.tenant(), vm.name()); }

}  // namespace blixard::rpc::inventory
