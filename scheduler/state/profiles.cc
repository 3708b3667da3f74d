#include "scheduler/state/profiles.h"

#include <glog/logging.h>

#include <algorithm>
#include <string>
#include <utility>

#include "scheduler/model/names.h"

namespace blixard::scheduler {
namespace {

// Of all texts with their lengths, so that no two sets look alike.
uint32_t HashOf(const Profile& profile) {
  std::string bytes;
  const auto add = [&](const std::string& text) {
    bytes.append(std::to_string(text.size())).append(":").append(text);
  };
  for (const Label& label : profile.labels) {
    add(label.key);
    add(label.value);
  }
  for (const Taint& taint : profile.taints) {
    bytes.push_back(static_cast<char>(taint.effect));
    add(taint.key);
    add(taint.value);
  }
  for (const std::string& tenant : profile.tenants) add(tenant);
  return HashName(bytes);
}

}  // namespace

uint32_t internal::CountUntolerated(const Profile& node, absl::Span<const Toleration> tolerations,
                                    TaintEffect effect) {
  return static_cast<uint32_t>(std::ranges::count_if(node.taints, [&](const Taint& taint) {
    return taint.effect == effect && !Tolerates(tolerations, taint);
  }));
}

bool internal::AdmitsTenant(const Profile& node, absl::string_view tenant) {
  return node.tenants.empty() ||
         std::binary_search(node.tenants.begin(), node.tenants.end(), tenant);
}

uint32_t ProfileTable::Hold(Profile profile) {
  std::sort(profile.labels.begin(), profile.labels.end());
  std::sort(profile.taints.begin(), profile.taints.end());
  std::sort(profile.tenants.begin(), profile.tenants.end());
  const uint32_t hash = HashOf(profile);
  uint32_t number =
      by_content_.Find(hash, [&](uint32_t other) { return *rows_[other].profile == profile; });
  if (number == PositionIndex::kNotFound) {
    number = numbers_.TakeLowest();
    reserved_ += !profile.tenants.empty();
    tainted_ += !profile.taints.empty();
    for (const Label& label : profile.labels) {
      const PooledName key(label.key);
      ++keys_.try_emplace(key.view(), KeyUse{.key = key}).first->second.sets;
    }
    if (number >= rows_.size()) rows_.resize(number + 1);
    rows_[number] = {.profile = std::make_shared<const Profile>(std::move(profile)),
                     .version = ++changes_,
                     .nodes = 0,
                     .hash = hash};
    by_content_.Insert({.hash = hash, .position = number});
  }
  ++rows_[number].nodes;
  return number;
}

void ProfileTable::Release(uint32_t number) {
  CHECK_GT(rows_[number].nodes, 0u) << "profile " << number;
  if (--rows_[number].nodes > 0) return;
  by_content_.Erase({.hash = rows_[number].hash, .position = number});
  numbers_.Release(number);
  reserved_ -= !at(number).tenants.empty();
  tainted_ -= !at(number).taints.empty();
  for (const Label& label : at(number).labels) {
    const auto use = keys_.find(label.key);
    if (--use->second.sets == 0) keys_.erase(use);
  }
  ++changes_;
  rows_[number].profile = nullptr;
}

}  // namespace blixard::scheduler
