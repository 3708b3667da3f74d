#include "scheduler/state/profiles.h"

#include <glog/logging.h>

#include <algorithm>
#include <string>
#include <utility>

#include "scheduler/model/names.h"

namespace blixard::scheduler {
namespace {

// Of the label numbers, and of all other texts with their lengths.
uint32_t HashOf(absl::Span<const uint32_t> labels, const Profile& others) {
  std::string bytes(reinterpret_cast<const char*>(labels.data()), labels.size() * sizeof(uint32_t));
  const auto add = [&](const std::string& text) {
    bytes.append(std::to_string(text.size())).append(":").append(text);
  };
  for (const Taint& taint : others.taints) {
    bytes.push_back(static_cast<char>(taint.effect));
    add(taint.key);
    add(taint.value);
  }
  for (const std::string& tenant : others.tenants) add(tenant);
  return HashName(bytes);
}

}  // namespace

std::optional<absl::string_view> ProfileView::FindLabel(absl::string_view key) const {
  const auto key_of = [this](uint32_t label) { return table_->key(label); };
  const auto* const found = std::ranges::lower_bound(labels_, key, {}, key_of);
  if (found == labels_.end() || key_of(*found) != key) return std::nullopt;
  return table_->value(*found);
}

Profile ProfileView::Copy() const {
  Profile profile = others_ ? *others_ : Profile();
  profile.labels.reserve(labels_.size());
  for (const uint32_t label : labels_) {
    profile.labels.push_back({std::string(table_->key(label)), std::string(table_->value(label))});
  }
  return profile;
}

bool ProfileView::MatchesAll(absl::Span<const LabelExpression> expressions) const {
  return std::ranges::all_of(expressions, [this](const auto& each) { return Matches(each); });
}

bool ProfileView::MatchesAlternatives(const VmSpec& vm) const {
  return vm.alternatives.empty() || std::ranges::any_of(vm.alternatives, [this](const auto& each) {
           return MatchesAll(each);
         });
}

uint32_t ProfileView::CountUntolerated(absl::Span<const Toleration> tolerations,
                                       TaintEffect effect) const {
  return static_cast<uint32_t>(std::ranges::count_if(taints(), [&](const Taint& taint) {
    return taint.effect == effect && !Tolerates(tolerations, taint);
  }));
}

bool ProfileView::AdmitsTenant(absl::string_view tenant) const {
  return tenants().empty() || std::binary_search(tenants().begin(), tenants().end(), tenant);
}

uint32_t ProfileTable::Hold(Profile profile) {
  std::sort(profile.labels.begin(), profile.labels.end());
  std::sort(profile.taints.begin(), profile.taints.end());
  std::sort(profile.tenants.begin(), profile.tenants.end());
  std::vector<uint32_t> labels;
  labels.reserve(profile.labels.size());
  for (const Label& label : std::exchange(profile.labels, {}))
    labels.push_back(labels_.Hold(label));
  const bool has_others = profile != Profile();
  const uint32_t hash = HashOf(labels, profile);
  uint32_t number = by_content_.Find(hash, [&](uint32_t other) {
    const Set& set = *rows_[other].set;
    return set.labels == labels && (set.others ? *set.others == profile : !has_others);
  });
  if (number != PositionIndex::kNotFound) {
    for (const uint32_t label : labels) labels_.Release(label);
    ++rows_[number].nodes;
    return number;
  }
  number = numbers_.TakeLowest();
  reserved_ += !profile.tenants.empty();
  tainted_ += !profile.taints.empty();
  const auto set = std::make_shared<Set>();
  set->labels = std::move(labels);
  if (has_others) set->others = std::make_unique<Profile>(std::move(profile));
  if (number >= rows_.size()) rows_.resize(number + 1);
  rows_[number] = {.set = set, .version = ++changes_, .nodes = 1, .hash = hash};
  by_content_.Insert({.hash = hash, .position = number});
  return number;
}

void ProfileTable::Release(uint32_t number) {
  CHECK_GT(rows_[number].nodes, 0u) << "profile " << number;
  if (--rows_[number].nodes > 0) return;
  by_content_.Erase({.hash = rows_[number].hash, .position = number});
  numbers_.Release(number);
  reserved_ -= !view(number).tenants().empty();
  tainted_ -= !view(number).taints().empty();
  for (const uint32_t label : rows_[number].set->labels) labels_.Release(label);
  ++changes_;
  rows_[number].set = nullptr;
}

}  // namespace blixard::scheduler
