#include "tests/scheduler/replicated/random_requests.h"

#include <glog/logging.h>

#include "absl/strings/str_cat.h"
#include "scheduler/replicated/format/spec_codec.h"
#include "scheduler/replicated/format/updates.h"
#include "scheduler/replicated/format/vm_batch.h"

namespace blixard::scheduler {
namespace {

constexpr size_t kNodeNames = 12;
constexpr size_t kVmNames = 60;
constexpr size_t kGroupNames = 4;

}  // namespace

std::string RandomRequests::Next() {
  const uint64_t kind = random_() % 100;
  if (kind < 2) return "not a request";
  // Most repeats are of late requests, some are old enough to be forgotten.
  if (kind < 12 && !sent_.empty()) {
    const size_t back = random_() % (kind < 10 ? std::min<size_t>(sent_.size(), 16) : sent_.size());
    return sent_[sent_.size() - 1 - back];
  }
  std::string name;
  std::string bytes;
  EncodeRequest(NewRequest(name), &bytes);
  sent_.push_back(bytes);
  return bytes;
}

Request RandomRequests::NewRequest(std::string& name) {
  const uint64_t kind = random_() % 100;
  Request request;
  request.id = {.client_id = 1 + random_() % 3, .sequence = ++sequence_};
  if (kind < 15) {
    name = absl::StrCat("node-", random_() % kNodeNames);
    request.op = kind < 8 ? RequestOp::kRegisterNode : RequestOp::kRemoveNode;
    request.resources = {.vcpu_milli = static_cast<uint32_t>(2000 + random_() % 8000),
                         .memory_mib = static_cast<uint32_t>(2048 + random_() % 8192),
                         .disk_gib = static_cast<uint32_t>(random_() % 3 == 0 ? 0 : 50)};
  } else {
    name = absl::StrCat("vm-", random_() % kVmNames);
    request.op = kind < 65 ? RequestOp::kCreateVm : RequestOp::kDeleteVm;
    request.resources = {.vcpu_milli = static_cast<uint32_t>(100 + random_() % 2000),
                         .memory_mib = static_cast<uint32_t>(100 + random_() % 2000),
                         .disk_gib = static_cast<uint32_t>(random_() % 5)};
  }
  if (clients_ >= Clients::kModern && random_() % 2 == 0) AddBody(request, name);
  if (clients_ == Clients::kLevel3) {
    if (OneIn(4)) AddPatch(request, name);
    if (!request.tenant.empty()) request.scoped_client_id = request.id.client_id + 100;
  }
  request.name = name;
  if (clients_ != Clients::kSilent) {
    if (random_() % 20 == 0) request.id.sequence -= random_() % std::min<uint64_t>(sequence_, 20);
    if (request.id.client_id > 1) request.terms = NewTerms();
    request.terms.answered_through.value =
        std::min(request.terms.answered_through.value, request.id.sequence - 1);
  }
  return request;
}

Resources RandomRequests::VmSize() {
  return {.vcpu_milli = static_cast<uint32_t>(100 + random_() % 1500),
          .memory_mib = static_cast<uint32_t>(100 + random_() % 1500)};
}

// Turns it into a request of those that have one, which may be about nobody.
void RandomRequests::AddBody(Request& request, std::string& name) {
  body_.clear();
  tenant_ = random_() % 3 == 0 ? "blue" : "";
  request.resources = {};
  const uint64_t kind = random_() % 100;
  if (kind < 15) {
    name = absl::StrCat("node-", random_() % kNodeNames);
    AddTraits(request);
  } else if (kind < 65) {
    name.clear();
    AddBatch(request);
  } else if (kind < 80) {
    name = absl::StrCat("vm-", random_() % kVmNames);
    request.op = kind < 73 ? RequestOp::kChangeVm : RequestOp::kRemoveVm;
    VmUpdate update;
    std::string labels;
    if (random_() % 2 == 0) update.resources = VmSize();
    if (random_() % 2 == 0) {
      EncodeLabels({{.key = "role", .value = absl::StrCat(random_() % 3)}}, labels);
      update.labels = labels;
    }
    if (request.op == RequestOp::kChangeVm) EncodeVmUpdate(update, body_);
  } else if (kind < 95) {
    name = absl::StrCat("group-", random_() % kGroupNames);
    request.op = RequestOp::kSetGroup;
    const GroupRuleKind rule = static_cast<GroupRuleKind>(1 + random_() % 3);
    if (kind < 90) EncodeRules({{.kind = rule, .key = random_() % 2 ? "zone" : ""}}, body_);
  } else {
    name = random_() % 2 == 0 ? "blue" : "default";
    request.op = RequestOp::kSetQuota;
    tenant_.clear();
    TenantQuota quota;
    quota.amounts.vms = 5 + random_() % 30;
    if (kind < 99) EncodeQuota(quota, body_);
  }
  if (request.op == RequestOp::kAddNode || request.op == RequestOp::kUpdateNode ||
      request.op == RequestOp::kSetGroup) {
    tenant_.clear();
  }
  request.tenant = tenant_;
  request.body = body_;
}

void RandomRequests::AddPatch(Request& request, std::string& name) {
  body_.clear();
  tenant_ = OneIn(3) ? "blue" : "";
  const auto set = [&](RequestOp op, auto patch) {
    patch.if_version = OneIn(20);
    CHECK(EncodePatch(patch, body_).ok());
    request = {.op = op, .id = request.id, .tenant = tenant_, .body = body_};
  };
  const uint32_t kind = Below(20);
  if (kind < 5) {
    name = absl::StrCat("node-", Below(kNodeNames));
    set(RequestOp::kPatchNode, NewNodePatch());
  } else if (kind < 15) {
    name = absl::StrCat("vm-", Below(kVmNames));
    set(RequestOp::kPatchVm, NewVmPatch());
  } else if (kind < 16) {
    name = "blue";
    set(RequestOp::kPatchTenant, TenantPatch{.amounts = {std::nullopt, Below(20'000)}});
  } else {
    name = absl::StrCat("group-", Below(kGroupNames));
    const GroupRule rule = {.kind = static_cast<GroupRuleKind>(1 + Below(3)),
                            .key = OneIn(2) ? "zone" : ""};
    constexpr RequestOp kOps[] = {RequestOp::kCreateGroup, RequestOp::kDeleteGroup,
                                  RequestOp::kPatchGroup};
    set(kOps[Below(3)], GroupPatch{.owner = tenant_, .rules = {.set = {rule}, .remove_all = true}});
  }
}

NodePatch RandomRequests::NewNodePatch() {
  NodePatch patch;
  if (OneIn(4)) patch.capacity[0] = 2000 + Below(8000);
  if (OneIn(4)) patch.reserved[1] = Below(1000);
  if (OneIn(8)) patch.disk_unknown = OneIn(2);
  if (OneIn(4)) patch.labels.set = {{"zone", absl::StrCat(Below(3))}};
  if (OneIn(4)) patch.even_cells = Below(3);
  if (OneIn(4)) patch.devices.set = {{OneIn(2) ? "T4" : "A100", Below(3)}};
  if (OneIn(4)) (OneIn(2) ? patch.fail_devices : patch.repair_devices) = 1 << Below(2);
  if (OneIn(3)) (OneIn(4) ? patch.tenants.set : patch.tenants.remove) = {"blue"};
  return patch;
}

VmPatch RandomRequests::NewVmPatch() {
  VmPatch patch;
  if (OneIn(2)) patch.resources[0] = VmSize().vcpu_milli;
  if (OneIn(3)) patch.labels.set = {{absl::StrCat("key-", Below(3)), ""}};
  if (OneIn(2)) {
    const std::string group = absl::StrCat("group-", Below(kGroupNames));
    (OneIn(2) ? patch.groups.set : patch.groups.remove) = {group};
  }
  if (OneIn(4)) patch.cells = Below(3);
  if (OneIn(4)) patch.devices = DeviceWish{.count = Below(2)};
  if (OneIn(4)) patch.policy = OneIn(2) ? "spread_across_failure_domains" : "";
  if (OneIn(4)) patch.lifetime_s = Below(2) * 600;
  return patch;
}

void RandomRequests::AddTraits(Request& request) {
  const uint32_t cell_vcpu = static_cast<uint32_t>(2000 + random_() % 2000);
  NodeSpec node = {.name = "n", .capacity = {.vcpu_milli = 2 * cell_vcpu, .memory_mib = 8192}};
  node.labels = {{.key = "zone", .value = absl::StrCat(random_() % 3)}};
  if (random_() % 2 == 0) {
    node.cells.assign(2, {.vcpu_milli = cell_vcpu, .memory_mib = 4096});
  }
  if (random_() % 2 == 0) node.devices = {{.model = random_() % 2 ? "T4" : "A100", .count = 2}};
  if (random_() % 3 == 0) node.taints = {{.key = "dedicated", .value = "yes"}};
  node.cordoned = random_() % 8 == 0;
  request.op = random_() % 2 == 0 ? RequestOp::kAddNode : RequestOp::kUpdateNode;
  std::string traits;
  EncodeTraits(node, traits);
  if (request.op == RequestOp::kAddNode) {
    request.resources = node.capacity;
    body_ = traits;
    return;
  }
  NodeUpdate update;
  if (random_() % 2 == 0) {
    update.capacity = node.capacity;
    update.traits = traits;
  }
  if (random_() % 2 == 0) update.cordoned = random_() % 4 == 0;
  EncodeNodeUpdate(update, body_);
}

void RandomRequests::AddBatch(Request& request) {
  request.op = RequestOp::kPlaceVms;
  VmNeeds needs = {.vm = {.resources = VmSize()}};
  if (random_() % 3 == 0) needs.vm.cells = 1;
  if (random_() % 4 == 0) needs.vm.devices = {.count = 1, .share = 500};
  if (random_() % 3 == 0) needs.vm.required = {{.key = "zone", .values = {"0", "1"}}};
  if (random_() % 2 == 0) needs.vm.tolerations = {{.any_value = true}};
  if (random_() % 4 == 0) needs.vm.policy = "spread_across_failure_domains";
  if (random_() % 3 == 0) needs.groups = {absl::StrCat("group-", random_() % kGroupNames)};
  if (random_() % 5 == 0) needs.lifetime_s = 3600;
  std::string bytes;
  EncodeNeeds(needs, bytes);
  const size_t vms = 1 + random_() % 6;
  VmBatchWriter writer(vms, random_() % (vms + 1), body_);
  for (size_t i = 0; i < vms; ++i) {
    const std::string name = absl::StrCat("vm-", random_() % kVmNames);
    const std::string node = absl::StrCat("node-", random_() % kNodeNames);
    const bool somewhere = random_() % 8 != 0;
    writer.Add({.name = name,
                .resources = needs.vm.resources,
                .needs = bytes,
                .node = somewhere ? "" : node,
                .runs = !somewhere && random_() % 2 == 0});
  }
}

// The answers to the latest requests are missing still.
raft::RepeatTerms RandomRequests::NewTerms() {
  const uint64_t open = random_() % 30;
  return {.answered_through = {sequence_ > open ? sequence_ - open : 0},
          .repeat_seconds = static_cast<uint32_t>(1 + random_() % 60)};
}

}  // namespace blixard::scheduler
