#include "scheduler/replicated/format/spec_codec.h"

#include <algorithm>
#include <concepts>
#include <type_traits>

#include "absl/strings/str_cat.h"
#include "scheduler/archive/spec_archive.h"
#include "scheduler/model/group_name.h"
#include "scheduler/model/names.h"
#include "scheduler/model/policies.h"
#include "scheduler/model/policy_names.h"
#include "scheduler/state/ledger.h"

namespace blixard::scheduler {
namespace {

using spec_archive::Reader;
using spec_archive::Writer;

// The fields of VmNeeds, borrowed from a VmConfig.
struct NeedsView {
  const VmSpec& vm;
  const std::vector<std::string>& groups;
  uint32_t lifetime_s;
};

NeedsView NeedsOf(const VmConfig& config) {
  return {config.spec, config.groups, config.lifetime_s};
}

template <class T>
concept Needs = std::same_as<const T, const VmNeeds> || std::same_as<const T, const NeedsView>;

template <class Archive>
void Fields(Archive& archive, Needs auto& needs) {
  spec_archive::BaseFields(archive, needs.vm);
  archive(needs.groups);
  spec_archive::ExtensionFields(archive, needs.vm, sizeof(needs.lifetime_s));
  archive(needs.lifetime_s);  // last, for SpecCache
}

template <class Spec>
absl::Status ReadWhole(absl::string_view bytes, Spec& spec) {
  Reader reader(bytes);
  if constexpr (requires { spec.push_back({}); }) {
    reader(spec);
  } else {
    Fields(reader, spec);
  }
  if (reader.IsDone()) return absl::OkStatus();
  return absl::InvalidArgumentError(
      absl::StrCat("spec: want a whole one and its end, got ", bytes.size(), " other bytes"));
}

absl::Status Superfluous() {
  return absl::InvalidArgumentError("spec: want no bytes for one that says nothing, got some");
}

bool HasTraits(const NodeSpec& node) {
  return node != NodeSpec{.name = node.name, .capacity = node.capacity};
}

bool NeedsMore(const Needs auto& needs) {
  return !needs.groups.empty() || needs.lifetime_s != 0 ||
         needs.vm != VmSpec{.resources = needs.vm.resources};
}

void WriteNeeds(const Needs auto& needs, std::string& out) {
  if (!NeedsMore(needs)) return;
  Writer writer(out);
  Fields(writer, needs);
}

absl::Status CheckNeeds(const Needs auto& needs) {
  absl::Status status = ValidateVm(needs.vm);
  if (needs.groups.size() > kMaxGroupsOfAVm) {
    status.Update(absl::InvalidArgumentError(
        absl::StrCat("groups: want at most ", kMaxGroupsOfAVm, ", got ", needs.groups.size())));
  }
  for (size_t i = 0; i < needs.groups.size(); ++i) {
    if (ValidateGroupName(needs.groups[i]).ok()) continue;
    status.Update(
        ValidateName({.field = absl::StrCat("groups[", i, "]"), .value = needs.groups[i]}));
  }
  if (FindPolicy(needs.vm.policy) == nullptr) {
    status.Update(UnknownPolicyError(needs.vm.policy));
  }
  return status;
}

}  // namespace

void EncodeTraits(const NodeSpec& node, std::string& out) {
  if (!HasTraits(node)) return;
  Writer writer(out);
  Fields(writer, node);
}

absl::Status DecodeTraits(absl::string_view bytes, NodeSpec& node) {
  if (bytes.empty()) return ValidateNode(node);
  absl::Status status = ReadWhole(bytes, node);
  if (status.ok() && !HasTraits(node)) return Superfluous();
  return status.ok() ? ValidateNode(node) : status;
}

void EncodeNeeds(const VmNeeds& needs, std::string& out) { WriteNeeds(needs, out); }

void EncodeNeedsOf(const VmConfig& config, std::string& out) { WriteNeeds(NeedsOf(config), out); }

absl::StatusOr<VmNeeds> DecodeNeeds(absl::string_view bytes) {
  VmNeeds needs;
  if (absl::Status status = ReadWhole(bytes, needs); !status.ok()) return status;
  if (!NeedsMore(needs)) return Superfluous();
  if (absl::Status valid = ValidateNeeds(needs); !valid.ok()) return valid;
  return needs;
}

VmNeeds StoredNeeds(const Resources& resources, absl::string_view bytes) {
  return bytes.empty() ? VmNeeds{.vm = {.resources = resources}} : DecodeNeeds(bytes).value();
}

absl::Status CheckSpecSize(absl::string_view field, size_t bytes) {
  if (bytes <= kMaxSpecBytes) return absl::OkStatus();
  return absl::InvalidArgumentError(
      absl::StrCat(field, ": want at most ", kMaxSpecBytes, " bytes once encoded, got ", bytes));
}

absl::Status ValidateNeeds(const VmNeeds& needs) { return CheckNeeds(needs); }

absl::Status ValidateNeedsOf(const VmConfig& config) { return CheckNeeds(NeedsOf(config)); }

void EncodeLabels(const std::vector<Label>& labels, std::string& out) {
  Writer writer(out);
  if (!labels.empty()) writer(labels);
}

absl::StatusOr<std::vector<Label>> DecodeLabels(absl::string_view bytes) {
  std::vector<Label> labels;
  if (bytes.empty()) return labels;
  if (absl::Status status = ReadWhole(bytes, labels); !status.ok()) return status;
  if (labels.empty()) return Superfluous();
  if (absl::Status valid = ValidateLabels("labels", labels); !valid.ok()) return valid;
  if (!std::is_sorted(labels.begin(), labels.end())) {
    return absl::InvalidArgumentError("labels: want them sorted by key, got another order");
  }
  return labels;
}

absl::InlinedVector<LabelView, kMaxLabels> ViewLabels(absl::string_view bytes) {
  memory::ByteReader in(bytes);
  absl::InlinedVector<LabelView, kMaxLabels> labels(bytes.empty() ? 0 : in.Get<uint8_t>());
  for (LabelView& label : labels) {
    label.key = in.GetText();
    label.value = in.GetText();
  }
  return labels;
}

void EncodeRules(const std::vector<GroupRule>& rules, std::string& out) {
  Writer writer(out);
  writer(rules);
}

absl::StatusOr<std::vector<GroupRule>> DecodeRules(absl::string_view bytes) {
  std::vector<GroupRule> rules;
  if (absl::Status status = ReadWhole(bytes, rules); !status.ok()) return status;
  if (absl::Status valid = ValidateRules("rules", rules); !valid.ok()) return valid;
  return rules;
}

void EncodePool(const PoolSpec& pool, std::string& out) {
  Writer writer(out);
  Fields(writer, pool);
}

absl::Status DecodePool(absl::string_view bytes, PoolSpec& pool) {
  absl::Status status = ReadWhole(bytes, pool);
  return status.ok() ? ValidatePool(pool) : status;
}

void EncodeQuota(const TenantQuota& quota, std::string& out) {
  if (quota == TenantQuota{}) return;
  Writer writer(out);
  Fields(writer, quota);
}

absl::StatusOr<TenantQuota> DecodeQuota(absl::string_view bytes) {
  TenantQuota quota;
  if (bytes.empty()) return quota;
  if (absl::Status status = ReadWhole(bytes, quota); !status.ok()) return status;
  if (quota == TenantQuota{}) return Superfluous();
  if (absl::Status valid = ValidateQuota("quota", quota); !valid.ok()) return valid;
  return quota;
}

}  // namespace blixard::scheduler
