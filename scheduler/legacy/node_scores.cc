#include "scheduler/legacy/node_scores.h"

#include <algorithm>
#include <cmath>
#include <optional>
#include <string>
#include <utility>

#include "absl/strings/numbers.h"
#include "scheduler/model/labels.h"
#include "scheduler/state/node_parts.h"
#include "scheduler/state/profiles.h"

namespace blixard::scheduler {
namespace {

// More than any of the built-in scores, so that preferences count before how full nodes become.
constexpr float kPreferenceWeight = 10;

// A mix that differs by less was learnt already.
constexpr float kSameMix = 0.02F;

// What all vCPUs of a node without devices are worth, beside one device.
constexpr float kVcpusBesideADevice = 0.045F;

// A node that has disk or devices, for a VM that wants none, beside a device that others insist on:
// more than all that speaks for the fuller of two nodes, so that those without are taken first.
constexpr float kScarceKind = 0.05F;

float CostOf(const Profile& profile) {
  const std::string* cost = FindLabel(profile.labels, kCostLabel);
  float number = 0;
  return cost != nullptr && absl::SimpleAtof(*cost, &number) && std::isfinite(number) ? number : 0;
}

float PreferencePenalty(const VmSpec& vm, const Profile& profile) {
  float broken = 0;
  float all = 0;
  for (const Preference& preference : vm.preferred) {
    const float weight = static_cast<float>(preference.weight);
    all += weight;
    if (!Matches(profile.labels, preference.expression)) broken += weight;
  }
  float penalty = all > 0 ? broken / all : 0;
  for (const Taint& taint : profile.taints) {
    if (taint.effect == TaintEffect::kPreferNoSchedule && !Tolerates(vm.tolerations, taint)) {
      penalty += 1;
    }
  }
  return penalty * kPreferenceWeight;
}

Misfit FindMisfit(const VmSpec& vm, const Profile& profile) {
  if (!MatchesSelector(profile.labels, vm)) return Misfit::kLabels;
  for (const Taint& taint : profile.taints) {
    if (taint.effect == TaintEffect::kNoSchedule && !Tolerates(vm.tolerations, taint)) {
      return Misfit::kTaint;
    }
  }
  // A shape has no tenant, so it cannot use reserved nodes.
  return profile.tenants.empty() ? Misfit::kNone : Misfit::kReserved;
}

}  // namespace

void NodeScores::AddCustom(CustomScore score) {
  custom_.push_back(std::move(score));
  ++version_;
}

void NodeScores::CountAgain(Shape& shape) const {
  shape.demand = fleet_.Count(shape.spec);
  shape.names_version = fleet_.names_version();
}

// How far what is asked for now is from what was learnt: 0 to 2.
float NodeScores::ChangeOfMix(bool devices,
                              const std::vector<std::unique_ptr<Shape>>& shapes) const {
  float change = 0;
  for (const std::unique_ptr<Shape>& shape : shapes) {
    if (shape == nullptr || WantsDevices(*shape) != devices) continue;
    const float share =
        static_cast<float>(shape->asked) / static_cast<float>(learnt_[devices].asked);
    change += std::abs(share - shape->learnt_share);
  }
  return change;
}

// Again whenever half as much more was asked for, unless that was the same: every node is judged
// anew after it.
void NodeScores::LearnMix(bool devices, const std::vector<std::unique_ptr<Shape>>& shapes) {
  Learnt& learnt = learnt_[devices];
  learnt.learn_at = learnt.asked + learnt.asked / 2 + 1;
  if (learnt.nodes == fleet_.size() && ChangeOfMix(devices, shapes) < kSameMix) return;
  learnt.nodes = fleet_.size();
  ++version_;
  asked_.clear();
  for (const std::unique_ptr<Shape>& shape : shapes) {
    if (shape == nullptr || WantsDevices(*shape) != devices || shape->asked == 0) continue;
    asked_.push_back({.demand = shape->demand, .times = shape->asked});
    shape->learnt_share = static_cast<float>(shape->asked) / static_cast<float>(learnt.asked);
  }
  if (devices) scarcity_ = FindScarcity(fleet_, asked_);
  learnt.mix.Learn(asked_);
}

const Shape::Verdict& NodeScores::Judge(Shape& shape, uint32_t number) const {
  const ProfileTable& profiles = fleet_.profiles();
  if (number >= shape.verdicts.size()) shape.verdicts.resize(profiles.end());
  Shape::Verdict& verdict = shape.verdicts[number];
  const Profile& profile = profiles.at(number);
  verdict = {.version = profiles.version(number),
             .misfit = FindMisfit(shape.spec, profile),
             .penalty = PreferencePenalty(shape.spec, profile) +
                        shape.policy->weights.cost * CostOf(profile)};
  return verdict;
}

void NodeScores::CompareVerdicts(Shape& shape) const {
  const ProfileTable& profiles = fleet_.profiles();
  shape.profiles_seen = profiles.changes();
  shape.has_one_verdict = true;
  std::optional<float> penalty;
  for (uint32_t number = 0; number < profiles.end() && shape.has_one_verdict; ++number) {
    if (!profiles.Contains(number)) continue;
    const Shape::Verdict& verdict = VerdictOn(shape, number);
    if (!penalty) penalty = verdict.penalty;
    shape.has_one_verdict = verdict.misfit == Misfit::kNone && verdict.penalty == *penalty;
  }
}

Misfit NodeScores::Examine(Shape& shape, size_t row) const {
  const NodeRoom& room = fleet_.room(row);
  const Misfit misfit = room.cordoned ? Misfit::kCordoned : VerdictOn(shape, room.profile).misfit;
  if (misfit != Misfit::kNone) return misfit;
  return fleet_.CheckRow(row, shape.demand);
}

// Examine would say the same of whether the node will do; here what fails most often comes first.
float NodeScores::Of(Shape& shape, size_t row) const {
  if (row >= fleet_.rows()) return RankTrees::kNever;
  const NodeRoom& room = fleet_.room(row);
  if (!fleet_.HasAmounts(row, shape.demand.resources) || room.cordoned) return RankTrees::kNever;
  const Shape::Verdict& verdict = VerdictOn(shape, room.profile);
  if (verdict.misfit != Misfit::kNone) return RankTrees::kNever;
  const float score = OfRoom(shape, row, UnusableOn(row));
  return score == RankTrees::kNever ? score : score + verdict.penalty + OfCustom(shape, row);
}

float NodeScores::OfCustom(const Shape& shape, size_t row) const {
  float score = 0;
  for (const CustomScore& custom : custom_) {
    score += custom(fleet_, Fleet::IdOfRow(row), shape.spec);
  }
  return score;
}

std::vector<ScorePiece> NodeScores::PiecesOf(Shape& shape, size_t row) const {
  std::vector<ScorePiece> pieces;
  const auto add = [&](absl::string_view name, float value) {
    if (value != 0) pieces.push_back({.name = name, .value = value});
  };
  ScoreRoom(shape, row, UnusableOn(row), add);
  add("labels, taints and cost", VerdictOn(shape, fleet_.room(row).profile).penalty);
  for (const CustomScore& custom : custom_) {
    add("custom score", custom(fleet_, Fleet::IdOfRow(row), shape.spec));
  }
  return pieces;
}

float NodeScores::UnusableOn(size_t row) const {
  const NodeParts& parts = fleet_.parts(row);
  return MixFor(parts).UnusableOf(fleet_.room(row), parts);
}

float NodeScores::OfRoom(const Shape& shape, size_t row, float unusable) const {
  if (fleet_.CheckRow(row, shape.demand) != Misfit::kNone) return RankTrees::kNever;
  float score = 0;
  ScoreRoom(shape, row, unusable, [&](absl::string_view, float value) { score += value; });
  return score;
}

template <class Add>
void NodeScores::ScoreRoom(const Shape& shape, size_t row, float unusable, const Add& add) const {
  const NodeRoom& room = fleet_.room(row);
  const NodeParts& parts = fleet_.parts(row);
  const Weights& weights = shape.policy->weights;
  const Resources& want = shape.demand.resources;
  const auto left = [&](size_t i, uint32_t wanted) {
    return static_cast<float>(room.free[i] - static_cast<int32_t>(wanted)) * room.per_unit[i];
  };
  const float vcpu = left(0, want.vcpu_milli);
  const float memory = left(1, want.memory_mib);
  add("free capacity", weights.left * (vcpu + kLessScarce * (memory + left(2, want.disk_gib))));
  add("low VM count", weights.few_vms * static_cast<float>(NodeRoom::kMostCrowded - room.crowd()));
  add("vCPU/memory imbalance", weights.uneven * std::abs(vcpu - memory));
  if (weights.unusable > 0) {
    const float more = MixFor(parts).UnusableAfter(shape.demand, room, parts) - unusable;
    const float worth = parts.device_count > 0 ? 1 : kVcpusBesideADevice * room.per_unit[0];
    add("fragmentation", weights.unusable * worth * more);
  }
  const bool wastes_disk = want.disk_gib == 0 && room.per_unit[2] > 0;
  const bool wastes_devices = shape.demand.devices == 0 && parts.device_count > 0;
  add("unneeded disk", wastes_disk ? weights.scarce * kScarceKind : 0);
  add("unneeded GPUs", wastes_devices ? weights.scarce * kScarceKind : 0);
  if (parts.device_count > 0) ScoreDevices(shape, parts, vcpu, add);
}

template <class Add>
void NodeScores::ScoreDevices(const Shape& shape, const NodeParts& parts, float vcpu_left,
                              const Add& add) const {
  const Weights& weights = shape.policy->weights;
  const float taken =
      static_cast<float>(shape.demand.devices * shape.demand.device_share) / kWholeDevice;
  float left = -taken;
  for (size_t i = 0; i < parts.device_count; ++i) {
    left += static_cast<float>(parts.devices[i].free) / kWholeDevice;
  }
  left /= static_cast<float>(parts.device_count);
  add("stranded GPUs", weights.starved * std::max(left - vcpu_left, 0.0F));
  add("scarce GPU model", weights.scarce * taken * scarcity_[parts.devices[0].model]);
}

}  // namespace blixard::scheduler
