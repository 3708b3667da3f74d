// What speaks for and against a node as the place of a VM: its room, labels and taints, its devices
// beside what is usually asked for, and what the embedding program thinks of it.
#ifndef BLIXARD_SCHEDULER_LEGACY_NODE_SCORES_H_
#define BLIXARD_SCHEDULER_LEGACY_NODE_SCORES_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <vector>

#include "absl/strings/string_view.h"
#include "scheduler/legacy/rank_trees.h"
#include "scheduler/model/custom_score.h"
#include "scheduler/model/demand.h"
#include "scheduler/model/policies.h"
#include "scheduler/model/vm_spec.h"
#include "scheduler/score/request_mix.h"
#include "scheduler/state/fleet.h"

namespace blixard::scheduler {

struct Ranking;

// A VmSpec that was asked for, with what was found out for it.
struct Shape {
  // What a set of labels and taints means to it.
  struct Verdict {
    uint64_t version = 0;  // of the profile; 0: not known yet
    Misfit misfit = Misfit::kNone;
    float penalty = 0;  // preferences that do not hold, taints that one would rather avoid
  };

  VmSpec spec{};
  const Policy* policy = nullptr;
  uint32_t hash = 0;
  uint32_t holders = 0;
  Demand demand{};
  uint64_t names_version = 0;  // with which `demand` was counted
  uint64_t asked = 0;
  float learnt_share = 0;           // of all requests of its kind, when their mix was learnt
  std::vector<Verdict> verdicts{};  // by number of the profile
  Ranking* ranking = nullptr;       // in which it has this tree; null: it needed none so far
  size_t tree = 0;
  // As of so many changes of labels and taints: whether it thinks the same of all.
  uint64_t profiles_seen = ~uint64_t{0};
  bool has_one_verdict = false;
};

// Lower scores are better ones. Not thread-safe.
class NodeScores {
 public:
  static constexpr float kLessScarce = 0.25;  // memory and disk beside vCPU

  explicit NodeScores(const Fleet& fleet) : fleet_(fleet) {}

  const Fleet& fleet() const { return fleet_; }
  void AddCustom(CustomScore score);
  bool has_custom() const { return !custom_.empty(); }
  // Differs whenever nodes may have other scores than before though they did not change.
  uint64_t version() const { return version_; }

  // The numbers of what the shape asks for, which the fleet may have given anew.
  void CountAgain(Shape& shape) const;
  void CountIfOutdated(Shape& shape) const {
    if (shape.names_version != fleet_.names_version()) CountAgain(shape);
  }

  // Another request; now and then it is time to learn what is usually asked for.
  void NoteAsked(Shape& shape, const std::vector<std::unique_ptr<Shape>>& shapes) {
    ++shape.asked;
    Learnt& learnt = learnt_[WantsDevices(shape)];
    if (++learnt.asked >= learnt.learn_at) LearnMix(WantsDevices(shape), shapes);
  }

  // So many more may be asked for before it is time to learn again; and counts them.
  uint64_t RequestsUntilLesson(const Shape& shape) const {
    const Learnt& learnt = learnt_[WantsDevices(shape)];
    return learnt.learn_at - learnt.asked - 1;
  }
  void NoteMoreAsked(Shape& shape, uint64_t count) {
    shape.asked += count;
    learnt_[WantsDevices(shape)].asked += count;
  }

  const Shape::Verdict& VerdictOn(Shape& shape, uint32_t profile) const {
    if (profile < shape.verdicts.size() &&
        shape.verdicts[profile].version == fleet_.profiles().version(profile)) [[likely]] {
      return shape.verdicts[profile];
    }
    return Judge(shape, profile);
  }
  // Whether all nodes have labels and taints that will do, and none has better ones than others.
  bool ThinksTheSameOfAll(Shape& shape) const {
    if (shape.profiles_seen != fleet_.profiles().changes()) CompareVerdicts(shape);
    return shape.has_one_verdict && custom_.empty();
  }

  // What keeps the shape from the node in that row, which is there.
  Misfit Examine(Shape& shape, size_t row) const;
  // RankTrees::kNever for a row that will not do, or has no node.
  float Of(Shape& shape, size_t row) const;
  // Its two parts beside VerdictOn: amounts and devices, and what the embedding program says.
  // `unusable` is UnusableOn(row), which is the same for all shapes.
  float OfRoom(const Shape& shape, size_t row, float unusable) const;
  float UnusableOn(size_t row) const;
  float OfCustom(const Shape& shape, size_t row) const;
  // They add up to Of; those that are 0 are left out.
  std::vector<ScorePiece> PiecesOf(Shape& shape, size_t row) const;

 private:
  // What is usually asked for, of requests that want devices or of those that want none.
  struct Learnt {
    RequestMix mix{};
    uint64_t asked = 0;
    uint64_t learn_at = 8;
    size_t nodes = 0;  // how many there were when it was learnt
  };

  static bool WantsDevices(const Shape& shape) { return shape.spec.devices.count > 0; }
  const Shape::Verdict& Judge(Shape& shape, uint32_t profile) const;
  void CompareVerdicts(Shape& shape) const;
  float ChangeOfMix(bool devices, const std::vector<std::unique_ptr<Shape>>& shapes) const;
  void LearnMix(bool devices, const std::vector<std::unique_ptr<Shape>>& shapes);
  const RequestMix& MixFor(const NodeParts& parts) const {
    return learnt_[parts.device_count > 0].mix;
  }
  // Calls `add(name, value)` for what speaks against a node with room.
  template <class Add>
  void ScoreRoom(const Shape& shape, size_t row, float unusable, const Add& add) const;
  template <class Add>
  void ScoreDevices(const Shape& shape, const NodeParts& parts, float vcpu_left,
                    const Add& add) const;

  const Fleet& fleet_;
  std::vector<CustomScore> custom_;
  uint64_t version_ = 1;
  std::array<Learnt, 2> learnt_;  // by whether they want devices
  Scarcity scarcity_{};
  std::vector<RequestMix::Asked> asked_;  // of LearnMix; keeps its room
};

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_LEGACY_NODE_SCORES_H_
