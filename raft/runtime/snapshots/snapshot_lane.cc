#include "raft/runtime/snapshots/snapshot_lane.h"

#include <utility>

#include "raft/runtime/replica/replica_duty.h"

namespace blixard::raft {

SnapshotLane::SnapshotLane(const Parts& parts, WorkerPool* pool)
    : replica_(parts.replica),
      inbox_(parts.inbox),
      pace_(parts.bytes_per_tick,
            pool != nullptr ? TickedWritePace::Mode::kBorrow : TickedWritePace::Mode::kWait),
      saver_(parts.store, pace_, parts.database, &parts.kept_log),
      lane_([this](SnapshotTasks& tasks) { Execute(tasks); },
            [](SnapshotTasks& tasks) { tasks.clear(); }, pool) {}

void SnapshotLane::Submit(SnapshotTask task) {
  SnapshotTasks tasks;
  tasks.push_back(std::move(task));
  lane_.Submit(tasks);
}

void SnapshotLane::Tick() {
  pace_.Tick();
  lane_.Resume();
}

void SnapshotLane::Execute(SnapshotTasks& tasks) {
  const ReplicaDuty duty(&replica_, ReplicaDuty::Kind::kTasks);
  for (SnapshotTask& task : std::exchange(tasks, {})) {
    if (task.view != nullptr && pace_.is_in_debt()) {
      tasks.push_back(std::move(task));
      lane_.Defer();
      continue;
    }
    SnapshotEvents events;
    events.push_back(saver_.Execute(task));
    task = SnapshotTask{};  // the view holds memory
    inbox_.PushSnapshotEvents(events);
  }
}

}  // namespace blixard::raft
