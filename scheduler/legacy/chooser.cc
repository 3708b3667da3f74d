#include "scheduler/legacy/chooser.h"

#include <glog/logging.h>

#include <array>
#include <string>
#include <utility>

#include "absl/strings/string_view.h"
#include "scheduler/model/names.h"
#include "scheduler/model/policy_names.h"

namespace blixard::scheduler {
namespace {

// Most requests have sizes and nothing else.
uint32_t HashOf(const VmSpec& vm) {
  const std::array<uint32_t, 6> sizes = {vm.resources.vcpu_milli, vm.resources.memory_mib,
                                         vm.resources.disk_gib,   vm.cells,
                                         vm.devices.count,        vm.devices.share};
  uint32_t hash = HashName({reinterpret_cast<const char*>(sizes.data()), sizeof(sizes)});
  const auto add = [&](absl::string_view text) { hash = hash * 31 + HashName(text); };
  if (!vm.policy.empty()) add(vm.policy);
  for (const std::string& model : vm.devices.models) add(model);
  for (const NamedAmount& other : vm.others) add(other.name);
  for (const LabelExpression& expression : vm.required) {
    add(expression.key);
    for (const std::string& value : expression.values) add(value);
  }
  for (const Preference& preference : vm.preferred) add(preference.expression.key);
  for (const Toleration& toleration : vm.tolerations) {
    if (!toleration.value.empty()) add(toleration.value);
  }
  return hash;
}

}  // namespace

absl::StatusOr<ShapeId> Chooser::Hold(const VmSpec& vm) {
  const uint32_t hash = HashOf(vm);
  uint32_t number =
      by_content_.Find(hash, [&](uint32_t candidate) { return shapes_[candidate]->spec == vm; });
  if (number == PositionIndex::kNotFound) {
    if (absl::Status status = ValidateVm(vm); !status.ok()) return status;
    const Policy* policy = FindPolicy(vm.policy);
    if (policy == nullptr) {
      return UnknownPolicyError(vm.policy);
    }
    if (idle_shapes_ >= kMaxIdleShapes) DropIdleShapes();
    ++idle_shapes_;
    number = numbers_.TakeLowest();
    if (number >= shapes_.size()) shapes_.resize(number + 1);
    shapes_[number] = std::make_unique<Shape>(Shape{.spec = vm, .policy = policy, .hash = hash});
    scores_.CountAgain(*shapes_[number]);
    by_content_.Insert({.hash = hash, .position = number});
  }
  if (shapes_[number]->holders++ == 0) --idle_shapes_;
  return ShapeId{number};
}

void Chooser::Release(ShapeId id) {
  Shape& shape = *shapes_[Index(id)];
  CHECK_GT(shape.holders, 0u);
  if (--shape.holders == 0) ++idle_shapes_;
}

void Chooser::DropIdleShapes() {
  for (uint32_t number = 0; number < shapes_.size(); ++number) {
    if (shapes_[number] == nullptr || shapes_[number]->holders > 0) continue;
    by_content_.Erase({.hash = shapes_[number]->hash, .position = number});
    numbers_.Release(number);
    shapes_[number] = nullptr;
  }
  idle_shapes_ = 0;
  ++numbers_version_;
}

Shape& Chooser::UpToDate(ShapeId id) {
  Shape& shape = *shapes_[Index(id)];
  scores_.CountIfOutdated(shape);
  return shape;
}

NodeId Chooser::ChooseByScan(ShapeId id) {
  const size_t row = FindBest(UpToDate(id), [](size_t) { return 0.0F; });
  return row == RankTrees::kNoRow ? kNoNode : Fleet::IdOfRow(row);
}

Misfit Chooser::Examine(ShapeId id, NodeId node) {
  return scores_.Examine(UpToDate(id), Fleet::RowOf(node));
}

float Chooser::Score(ShapeId id, NodeId node) {
  return scores_.Of(UpToDate(id), Fleet::RowOf(node));
}

bool Chooser::IsFilteredOut(ShapeId id, NodeId node) const {
  return scores_.OfCustom(*shapes_[Index(id)], Fleet::RowOf(node)) == RankTrees::kNever;
}

std::vector<ScorePiece> Chooser::ScorePieces(ShapeId id, NodeId node) {
  return scores_.PiecesOf(UpToDate(id), Fleet::RowOf(node));
}

}  // namespace blixard::scheduler
