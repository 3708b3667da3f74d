#include "rpc/inventory/plan/node_plan.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "rpc/client/preconditions.h"
#include "rpc/inventory/plan/labels.h"
#include "rpc/inventory/plan/matching.h"
#include "rpc/inventory/plan/names.h"
#include "rpc/inventory/plan/usage.h"
#include "rpc/inventory/readers/record.h"
#include "rpc/service/specs.h"
#include "scheduler/model/labels.h"
#include "scheduler/model/node_spec.h"
#include "scheduler/replicated/format/spec_codec.h"

namespace blixard::rpc::inventory {
namespace {

// Merges an item into a node, which is empty if it is new. Builds the resulting node and the
// equivalent patch together, since a registration needs the former.
class NodeMerge {
 public:
  NodeMerge(Item& item, v1::Node node)
      : item_(item),
        node_(std::move(node)),
        read_(PreconditionOf(node_)),
        traits_(*node_.mutable_traits()),
        is_new_(!node_.has_capacity()) {}

  const v1::Node& node() const { return node_; }

  // After Run. An agent that does not know the disk's size leaves it to the operator.
  bool changes_reported_hardware() const {
    const v1::ResourcesPatch& size = patch_.capacity();
    return node_.status().incarnation() != 0 &&
           (size.has_vcpu_milli() || size.has_memory_mib() || !patch_.gpus().empty() ||
            (size.has_disk_gib() && !patch_.has_disk_unknown()));
  }

  Change Run(const v1::Overcommit& overcommit) {
    MergeCapacity();
    MergeOvercommit(overcommit);
    MergeCordon();
    MergeTaints();
    MergeGpus();
    std::map<std::string, uint32_t> resources;
    for (const auto& [name, amount] : item_.extended_resources) resources[DeriveKey(name)] = amount;
    for (const auto& [name, amount] : resources) MergeResource(name, amount);
    MergeNodeLabels();
    if (details_.empty()) return {};
    Validate();
    if (!item_.error.empty()) return {};
    std::vector<Request> requests = {MakeRequest()};
    AddPreconditions(read_, requests);
    return {.stage = is_new_ ? Stage::kCreate : Stage::kUpdate,
            .text = absl::StrCat(is_new_ ? "register " : "update ", node_.name(), ": ",
                                 absl::StrJoin(details_, "; ")),
            .requests = std::move(requests)};
  }

 private:
  void MergeCapacity() {
    const std::string before = Describe(node_);
    const v1::Resources size = SizeOf(item_, node_.capacity());
    if (const auto patch = Difference(node_.capacity(), size)) *patch_.mutable_capacity() = *patch;
    *node_.mutable_capacity() = size;
    // Version 0.1.0 stored an unknown size as 0, so a repeated import repairs that.
    const bool is_unknown = !item_.disk_gib && size.disk_gib() == 0;
    if (is_unknown != traits_.disk_unknown()) {
      if (is_unknown) item_.Warn("no disk size; disk will not limit placement");
      traits_.set_disk_unknown(is_unknown);
      patch_.set_disk_unknown(is_unknown);
    }
    if (patch_.ByteSizeLong() > 0)
      details_.push_back((is_new_ ? "" : before + " -> ") + Describe(node_));
  }

  void MergeOvercommit(const v1::Overcommit& wanted) {
    const auto differs = [](uint32_t ratio, uint32_t old) {
      return ratio != 0 && ratio != RatioOrDefault(old);
    };
    const v1::Overcommit& old = traits_.overcommit();
    if (!differs(wanted.vcpu(), old.vcpu()) && !differs(wanted.memory(), old.memory()) &&
        !differs(wanted.disk(), old.disk()))
      return;
    v1::Overcommit& ratios = *traits_.mutable_overcommit();
    ratios.MergeFrom(wanted);
    *patch_.mutable_overcommit() = wanted;
    details_.push_back(fmt::format(
        "overcommit vCPU {}, memory {}, disk {}", RatioOrDefault(ratios.vcpu()) / 1000.0,
        RatioOrDefault(ratios.memory()) / 1000.0, RatioOrDefault(ratios.disk()) / 1000.0));
  }

  void MergeCordon() {
    if (item_.state == ItemState::kRunning) {
      if (traits_.cordoned())
        item_.Warn("available in the file, but left cordoned; see blixardctl node uncordon");
    } else if (!traits_.cordoned()) {
      traits_.set_cordoned(true);
      patch_.set_cordoned(true);
      details_.emplace_back("cordoned");
    }
  }

  void MergeTaints() {
    std::map<std::pair<std::string, bool>, v1::Taint> wanted;
    for (v1::Taint taint : item_.taints) {
      const std::string key = DeriveKey(taint.key());
      if (key != taint.key())
        item_.Warn(absl::StrCat("renamed taint ", Quoted(taint.key()), " to ", key));
      taint.set_key(key);
      const auto entry = wanted.emplace(std::pair(key, taint.only_if_need_be()), taint).first;
      if (entry->second.value() != taint.value())
        item_.Warn("dropped a second value of taint " + key);
    }
    for (v1::Taint& taint : *traits_.mutable_taints()) {
      const auto entry = wanted.extract({taint.key(), taint.only_if_need_be()});
      if (entry.empty()) {
        item_.Warn(absl::StrCat("kept taint ", taint.key(), ", which is not in the file"));
      } else if (entry.mapped().value() != taint.value()) {
        SetTaint(entry.mapped(), taint);
      }
    }
    for (const auto& [key, taint] : wanted) SetTaint(taint, *traits_.add_taints());
  }

  void SetTaint(const v1::Taint& taint, v1::Taint& slot) {
    *patch_.add_taints() = slot = taint;
    details_.push_back("taint " + taint.key());
  }

  // GPUs are only added: which one to remove, or to mark as failed, is for the operator to say. The
  // totals decide, because the operator may have named the models differently.
  void MergeGpus() {
    uint64_t total = 0;
    for (const auto& [model, count] : item_.gpus) total += count;
    if (total > scheduler::kMaxDevices) {
      item_.Warn(absl::StrCat("dropped ", total - scheduler::kMaxDevices,
                              " GPUs beyond the limit of ", scheduler::kMaxDevices));
      total = scheduler::kMaxDevices;
    }
    if (CountGpus(node_, "") > total) return item_.Warn("kept GPUs that are not in the file");
    uint32_t missing = total - CountGpus(node_, "");
    for (const auto& [source_model, count] : item_.gpus) {
      const std::string model = source_model.empty() ? "gpu" : DeriveName(source_model);
      const uint32_t added = std::min(missing, count - std::min(count, CountGpus(node_, model)));
      if (added == 0) continue;
      if (source_model.empty()) item_.Warn("unknown GPU model; named it \"gpu\"");
      AddGpus(model, added);
      missing -= added;
    }
  }

  void AddGpus(const std::string& model, uint32_t count) {
    v1::Gpus& added = *traits_.add_gpus();
    added.set_model(model);
    added.set_count(count);
    v1::Gpus& total = *patch_.add_gpus() = added;
    total.set_count(CountGpus(node_, model));
    details_.push_back(absl::StrCat("GPUs ", model, ":", total.count()));
  }

  void MergeResource(const std::string& name, uint32_t amount) {
    auto& others = *traits_.mutable_others();
    const auto old = std::ranges::find(others, name, &v1::NamedAmount::name);
    if (old != others.end() && old->amount() == amount) return;
    if (old == others.end() && others.size() == scheduler::kMaxOthers) {
      return item_.Warn(
          absl::StrCat("dropped resource ", name, " beyond the limit of ", scheduler::kMaxOthers));
    }
    v1::NamedAmount& other = old != others.end() ? *old : *others.Add();
    other.set_name(name);
    other.set_amount(amount);
    *patch_.add_others() = other;
    details_.push_back(absl::StrCat("resource ", name, "=", amount));
  }

  void MergeNodeLabels() {
    LabelMap labels;
    labels.swap(*traits_.mutable_labels());
    const LabelLimits limits = {.count = scheduler::kMaxNodeLabels,
                                .other_bytes = traits_.ByteSizeLong()};
    if (limits.other_bytes > scheduler::kMaxSpecBytes) item_.Fail("the taints are too large");
    *patch_.mutable_labels() = MergeLabels(item_, node_.name(), limits, labels);
    labels.swap(*traits_.mutable_labels());
    if (!patch_.labels().empty()) details_.push_back(DescribeLabels(patch_.labels()));
  }

  void Validate() {
    scheduler::NodeSpec spec = {.name = node_.name(), .capacity = ToResources(node_.capacity())};
    TakeTraits(traits_, spec);
    spec.cells.clear();  // A patch scales them to the new capacity.
    if (const absl::Status status = scheduler::ValidateNode(spec); !status.ok())
      item_.Fail(std::string(status.message()));
  }

  Request MakeRequest() {
    if (is_new_) {
      v1::RegisterNodeRequest request;
      request.set_name(node_.name());
      *request.mutable_capacity() = node_.capacity();
      if (traits_.ByteSizeLong() > 0) *request.mutable_traits() = traits_;
      return request;
    }
    patch_.set_name(node_.name());
    return patch_;
  }

  Item& item_;
  v1::Node node_;
  const v1::Precondition read_;
  v1::NodeTraits& traits_;
  const bool is_new_;
  v1::PatchNodeRequest patch_;
  std::vector<std::string> details_;  // one per change
};

std::vector<Match> MatchNodes(const std::vector<Item>& items, const ClusterView& cluster) {
  std::vector<Identity> identities;
  for (const Item& item : items) identities.push_back(IdentityOf(item, ""));
  std::vector<ExistingObject> existing;
  for (const v1::Node& node : cluster.nodes)
    existing.push_back(Recognize(node.name(), node.traits().labels(), ""));
  return MatchItems(identities, identities.size(), existing);
}

// Proxmox omits the size of a node that is offline, which must not keep it from being cordoned.
void KeepSizeWhileDown(const v1::Node& node, Item& item) {
  if (item.state == ItemState::kRunning || item.error.empty()) return;
  item.Warn(absl::StrCat("down and invalid (", item.error, "); kept the recorded size"));
  item.error.clear();
  item.vcpu_milli = node.capacity().vcpu_milli();
  item.memory_mib = node.capacity().memory_mib();
  item.disk_gib.reset();
}

}  // namespace

Plan PlanNodes(Inventory inventory, const ClusterView& cluster, const v1::Overcommit& overcommit) {
  Plan plan = {.warnings = std::move(inventory.warnings)};
  const std::vector<Match> matches = MatchNodes(inventory.items, cluster);
  for (size_t i = 0; i < matches.size(); ++i) {
    Item& item = inventory.items[i];
    const Match& match = matches[i];
    v1::Node node = match.existing ? cluster.nodes[*match.existing] : v1::Node();
    node.set_name(match.name);
    if (match.existing) KeepSizeWhileDown(node, item);
    if (!match.existing && item.state != ItemState::kRunning && !item.error.empty() &&
        item.memory_mib == 0 && item.vcpu_milli == 0) {
      ++plan.skipped;
      plan.warnings.Add(
          "skipped nodes that are down and have no size; import them once they are up", item.name);
      continue;
    }
    if (match.duplicate_of) item.Fail("duplicate of " + inventory.items[*match.duplicate_of].where);
    NodeMerge merge(item, std::move(node));
    plan.Add(item, match, item.error.empty() ? merge.Run(overcommit) : Change());
    if (item.error.empty() && merge.changes_reported_hardware()) {
      plan.cautions.Add(
          "the file replaces the hardware that an agent has reported; restart the agent to undo "
          "that",
          match.name);
    }
    if (item.error.empty()) WarnIfOverfull(merge.node(), UsageOf(merge.node()), plan.warnings);
  }
  return plan;
}

}  // namespace blixard::rpc::inventory
