// Converts the requests that change groups and quotas.

#include <array>
#include <cstddef>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "rpc/service/change_requests.h"
#include "rpc/service/specs.h"
#include "rpc/service/write_head.h"
#include "scheduler/replicated/format/patches.h"
#include "scheduler/replicated/format/spec_codec.h"

namespace blixard::rpc {
namespace {

using scheduler::RequestOp;

template <class Message>
absl::Status ConvertGroup(RequestOp op, const Message& message, scheduler::GroupPatch patch,
                          std::string& body, scheduler::Request& request) {
  request = HeadOf(op, message);
  request.name = message.name();
  request.tenant = scheduler::TenantKey(message.tenant());
  patch.owner = message.tenant();
  absl::Status status = scheduler::EncodePatch(patch, body);
  request.body = body;
  return status;
}

// In the order of kTenantAmounts.
std::array<bool, scheduler::kTenantAmounts.size()> PresenceOf(const v1::TenantAmounts& amounts) {
  return {amounts.has_vms(), amounts.has_vcpu_milli(), amounts.has_memory_mib(),
          amounts.has_disk_gib(), amounts.has_gpu_milli()};
}

scheduler::TenantPatch ToPatch(const v1::PatchTenantRequest& message) {
  const scheduler::TenantQuota limits = ToQuota(message.quota());
  scheduler::TenantPatch patch = {
      .if_version = message.if_version(),
      .others = {.set = limits.others, .remove_all = message.remove_all()}};
  for (const scheduler::NamedTotal& removed : ToQuota(message.remove_quota()).others) {
    patch.others.remove.push_back(removed.name);
  }
  for (size_t i = 0; i < patch.amounts.size(); ++i) {
    if (message.remove_all() || PresenceOf(message.remove_quota())[i] ||
        PresenceOf(message.quota())[i]) {
      patch.amounts[i] = limits.amounts.*scheduler::kTenantAmounts[i].value;
    }
  }
  return patch;
}

}  // namespace

absl::Status Convert(const v1::SetGroupRequest& message, std::string& body,
                     scheduler::Request& request) {
  request = HeadOf(RequestOp::kSetGroup, message);
  request.name = message.name();
  if (message.rules().empty()) return absl::OkStatus();
  const std::vector<scheduler::GroupRule> rules = ToRules(message.rules());
  absl::Status status = scheduler::ValidateRules("rules", rules);
  if (!status.ok()) return status;
  scheduler::EncodeRules(rules, body);
  request.body = body;
  return absl::OkStatus();
}

absl::Status Convert(const v1::SetQuotaRequest& message, std::string& body,
                     scheduler::Request& request) {
  request = HeadOf(RequestOp::kSetQuota, message);
  request.name = message.tenant();
  absl::Status status = scheduler::ValidateName({.field = "tenant", .value = message.tenant()});
  const scheduler::TenantQuota quota = ToQuota(message.quota());
  status.Update(scheduler::ValidateQuota("quota", quota));
  if (!status.ok()) return status;
  scheduler::EncodeQuota(quota, body);
  request.body = body;
  return absl::OkStatus();
}

absl::Status Convert(const v1::PatchTenantRequest& message, std::string& body,
                     scheduler::Request& request) {
  request = HeadOf(RequestOp::kPatchTenant, message);
  request.name = message.tenant();
  absl::Status status = scheduler::ValidateName({.field = "tenant", .value = message.tenant()});
  status.Update(scheduler::EncodePatch(ToPatch(message), body));
  request.body = body;
  return status;
}

absl::Status Convert(const v1::CreateGroupRequest& message, std::string& body,
                     scheduler::Request& request) {
  return ConvertGroup(RequestOp::kCreateGroup, message,
                      {.rules = {.set = ToRules(message.rules())}}, body, request);
}

absl::Status Convert(const v1::DeleteGroupRequest& message, std::string& body,
                     scheduler::Request& request) {
  return ConvertGroup(RequestOp::kDeleteGroup, message, {}, body, request);
}

absl::Status Convert(const v1::PatchGroupRequest& message, std::string& body,
                     scheduler::Request& request) {
  return ConvertGroup(RequestOp::kPatchGroup, message,
                      {.if_version = message.if_version(),
                       .rules = {.set = ToRules(message.rules()),
                                 .remove = ToRules(message.remove_rules()),
                                 .remove_all = message.remove_all()}},
                      body, request);
}

}  // namespace blixard::rpc
