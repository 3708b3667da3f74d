#include "scheduler/replicated/format/spec_codec.h"

#include <algorithm>
#include <concepts>
#include <type_traits>

#include "absl/strings/str_cat.h"
#include "memory_optimization/byte_reader.h"
#include "memory_optimization/byte_writer.h"
#include "scheduler/model/names.h"
#include "scheduler/model/policies.h"
#include "scheduler/model/policy_names.h"
#include "scheduler/state/ledger.h"

namespace blixard::scheduler {
namespace {

// Writer and Reader walk the same fields, so that nothing is described twice: Fields(archive, spec)
// names them in order. Numbers are little-endian, texts and lists have a length of one byte.
class Writer {
 public:
  template <class T>
  using Of = const T&;

  explicit Writer(std::string& out) : out_(out) {}

  template <class Number>
    requires std::is_arithmetic_v<Number> || std::is_enum_v<Number>
  void operator()(const Number& number) {
    if constexpr (std::is_enum_v<Number> || std::same_as<Number, bool>) {
      memory::AppendLittleEndian(static_cast<uint8_t>(number), out_);
    } else {
      memory::AppendLittleEndian(number, out_);
    }
  }
  void operator()(const std::string& text) {
    (*this)(static_cast<uint8_t>(text.size()));
    out_.append(text);
  }
  template <class Item>
  void operator()(const std::vector<Item>& items) {
    (*this)(static_cast<uint8_t>(items.size()));
    for (const Item& item : items) Put(*this, item);
  }

 private:
  template <class Item>
  static void Put(Writer& archive, const Item& item) {
    if constexpr (std::same_as<Item, std::string>) {
      archive(item);
    } else {
      Fields(archive, item);
    }
  }

  std::string& out_;
};

class Reader {
 public:
  template <class T>
  using Of = T&;

  explicit Reader(absl::string_view bytes) : in_(bytes) {}

  template <class Number>
    requires std::is_arithmetic_v<Number> || std::is_enum_v<Number>
  void operator()(Number& number) {
    if constexpr (std::same_as<Number, bool>) {
      const uint8_t byte = in_.Get<uint8_t>();
      number = byte != 0;
      is_bad_ = is_bad_ || byte > 1;
    } else if constexpr (std::is_enum_v<Number>) {
      number = static_cast<Number>(in_.Get<uint8_t>());
    } else {
      number = in_.Get<Number>();
    }
  }
  void operator()(std::string& text) { text = std::string(in_.GetText()); }
  template <class Item>
  void operator()(std::vector<Item>& items) {
    for (size_t left = in_.Get<uint8_t>(); left > 0 && in_.ok(); --left) {
      if constexpr (std::same_as<Item, std::string>) {
        (*this)(items.emplace_back());
      } else {
        Fields(*this, items.emplace_back());
      }
    }
  }

  bool IsDone() const { return in_.ok() && in_.remaining() == 0 && !is_bad_; }

 private:
  memory::ByteReader in_;
  bool is_bad_ = false;
};

template <class Archive>
void Fields(Archive& archive, typename Archive::template Of<Resources> resources) {
  archive(resources.vcpu_milli);
  archive(resources.memory_mib);
  archive(resources.disk_gib);
}

template <class Archive>
void Fields(Archive& archive, typename Archive::template Of<Label> label) {
  archive(label.key);
  archive(label.value);
}

template <class Archive>
void Fields(Archive& archive, typename Archive::template Of<Taint> taint) {
  archive(taint.key);
  archive(taint.value);
  archive(taint.effect);
}

template <class Archive>
void Fields(Archive& archive, typename Archive::template Of<NamedAmount> other) {
  archive(other.name);
  archive(other.amount);
}

template <class Archive>
void Fields(Archive& archive, typename Archive::template Of<NamedTotal> total) {
  archive(total.name);
  archive(total.amount);
}

template <class Archive>
void Fields(Archive& archive, typename Archive::template Of<CellSpec> cell) {
  archive(cell.vcpu_milli);
  archive(cell.memory_mib);
}

template <class Archive>
void Fields(Archive& archive, typename Archive::template Of<DeviceSpec> device) {
  archive(device.model);
  archive(device.count);
}

template <class Archive>
void Fields(Archive& archive, typename Archive::template Of<LabelExpression> expression) {
  archive(expression.key);
  archive(expression.op);
  archive(expression.values);
}

template <class Archive>
void Fields(Archive& archive, typename Archive::template Of<Preference> preference) {
  Fields(archive, preference.expression);
  archive(preference.weight);
}

template <class Archive>
void Fields(Archive& archive, typename Archive::template Of<Toleration> toleration) {
  archive(toleration.key);
  archive(toleration.any_value);
  archive(toleration.value);
}

template <class Archive>
void Fields(Archive& archive, typename Archive::template Of<GroupRule> rule) {
  archive(rule.kind);
  archive(rule.key);
  archive(rule.max_skew);
  archive(rule.required);
}

template <class Archive>
void Fields(Archive& archive, typename Archive::template Of<NodeSpec> node) {
  archive(node.overcommit.vcpu);
  archive(node.overcommit.memory);
  archive(node.overcommit.disk);
  archive(node.others);
  archive(node.cells);
  archive(node.devices);
  archive(node.labels);
  archive(node.taints);
  archive(node.cordoned);
}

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
  Fields(archive, needs.vm.resources);
  archive(needs.vm.others);
  archive(needs.vm.cells);
  archive(needs.vm.devices.count);
  archive(needs.vm.devices.share);
  archive(needs.vm.devices.models);
  archive(needs.vm.required);
  archive(needs.vm.preferred);
  archive(needs.vm.tolerations);
  archive(needs.vm.policy);
  archive(needs.groups);
  archive(needs.lifetime_s);
}

template <class Archive>
void Fields(Archive& archive, typename Archive::template Of<TenantQuota> quota) {
  for (const TenantAmount& amount : kTenantAmounts) archive(quota.amounts.*amount.value);
  archive(quota.others);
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
    if (IsValidName(needs.groups[i])) continue;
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
