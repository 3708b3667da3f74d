#include "scheduler/replicated/lifecycle/editor/agenda.h"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"

namespace blixard::scheduler::lifecycle {

Agenda::TasksByKey::const_iterator Agenda::FindSleeper(Topic topic) const {
  // No task precedes this one, since the first tier has no urgencies.
  const auto first = sleepers_.lower_bound({topic, Task{.tier = Tier::kFence}});
  return first != sleepers_.end() && first->first == topic ? first : sleepers_.end();
}

void Agenda::Wake(const Task& task) {
  entries_[task].is_tentative = false;
  awake_.insert(task);
}

void Agenda::Forget(const Task& task) {
  if (entries_.contains(task)) Run(task, [] { return false; });
}

void Agenda::WakeAll() {
  for (const auto& [task, entry] : entries_) Wake(task);
}

void Agenda::WakeDue(uint64_t now) {
  while (!timers_.empty() && timers_.begin()->first <= now)
    Wake(timers_.extract(timers_.begin()).value().second);
}

void Agenda::Notify(Topic topic) {
  for (auto at = FindSleeper(topic); at != sleepers_.end() && at->first == topic;) {
    Wake(at->second);
    at = sleepers_.erase(at);
  }
}

void Agenda::Offer(Topic topic) {
  const auto first = FindSleeper(topic);
  if (first == sleepers_.end()) return;
  const Task task = first->second;
  sleepers_.erase(first);
  Entry& entry = entries_.at(task);
  entry.offers.push_back(topic);
  const auto shape = shapes_.find(topic);
  const bool was_asleep = awake_.insert(task).second;
  entry.is_tentative = was_asleep && shape != shapes_.end() && !shape->second.is_unblocked;
}

void Agenda::OfferCapacity(const ReleasedCapacity& released,
                           absl::FunctionRef<bool(const Shape&)> is_unblocked) {
  for (auto& [topic, entry] : shapes_) {
    entry.is_unblocked |= is_unblocked(entry.shape);
    if (entry.is_unblocked || released.MayFit(entry.shape.size)) Offer(topic);
  }
}

std::optional<Task> Agenda::Next(const ReleasedCapacity& released) {
  for (; !awake_.empty(); awake_.erase(awake_.begin())) {
    const Task& task = *awake_.begin();
    Entry& entry = entries_.at(task);
    if (!entry.is_tentative) return task;
    const ShapeEntry& offered = shapes_.at(entry.offers[0]);
    if (offered.is_unblocked || released.MayFit(offered.shape.size)) return task;
    sleepers_.emplace(entry.offers[0], task);
    entry.offers.clear();
    entry.is_tentative = false;
  }
  return std::nullopt;
}

// `work` may wake or forget other tasks, so Run must be able to nest.
void Agenda::Run(const Task& task, absl::FunctionRef<bool()> work) {
  const Entry before = std::move(entries_.extract(task).mapped());
  awake_.erase(task);
  Unregister(task, before.waits);
  const bool was_running = std::exchange(is_running_, true);
  Waits waits = std::exchange(waits_, {});
  std::vector<Shape> shapes = std::exchange(shape_waits_, {});
  const bool stays_awake = work();
  is_running_ = was_running;
  std::swap(waits, waits_);
  std::swap(shapes, shape_waits_);

  if (stays_awake) {
    Wake(task);
    waits = {};
    shapes.clear();
  }
  for (const Topic topic : before.offers) {
    if (!std::ranges::contains(waits.topics, topic)) Offer(topic);
  }
  for (const Shape& shape : shapes) {
    ShapeEntry& entry = shapes_[shape.topic];
    entry = {.shape = shape, .tasks = entry.tasks};
  }
  Register(task, std::move(waits));
}

void Agenda::WaitFor(Topic topic) {
  if (is_running_) waits_.topics.push_back(topic);
}

void Agenda::WaitFor(const Shape& shape) {
  WaitFor(shape.topic);
  if (is_running_) shape_waits_.push_back(shape);
}

std::optional<Amounts> Agenda::ComputeLeastSize() const {
  std::optional<Amounts> least;
  for (const auto& [topic, entry] : shapes_)
    least = Min(least.value_or(entry.shape.size), entry.shape.size);
  return least;
}

void Agenda::Register(const Task& task, Waits waits) {
  if (waits.topics.empty() && waits.due == UINT64_MAX) return;
  std::erase_if(waits.topics, [&](Topic topic) { return !sleepers_.emplace(topic, task).second; });
  for (const Topic topic : waits.topics) {
    if (const auto shape = shapes_.find(topic); shape != shapes_.end()) ++shape->second.tasks;
  }
  if (waits.due != UINT64_MAX) timers_.emplace(waits.due, task);
  entries_[task].waits = std::move(waits);
}

void Agenda::Unregister(const Task& task, const Waits& waits) {
  timers_.erase({waits.due, task});
  for (const Topic topic : waits.topics) {
    sleepers_.erase({topic, task});
    const auto shape = shapes_.find(topic);
    if (shape != shapes_.end() && --shape->second.tasks == 0) shapes_.erase(shape);
  }
}

}  // namespace blixard::scheduler::lifecycle
