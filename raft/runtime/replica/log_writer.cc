#include "raft/runtime/replica/log_writer.h"

#include <glog/logging.h>

#include "raft/storage/descriptor_shortage.h"

namespace blixard::raft {
namespace {

constexpr uint64_t kQuickNs = 10'000'000;  // a disk takes a tenth of it

}  // namespace

LogWriter::Outcome LogWriter::Write(absl::Span<const std::unique_ptr<AppendTask>> tasks) {
  const uint64_t begun_ns = latencies_.NowNanoseconds();
  const absl::Status stored = Store(tasks);
  is_quick_.store(latencies_.NowNanoseconds() < begun_ns + kQuickNs, std::memory_order_relaxed);
  if (absl::IsResourceExhausted(stored)) return Outcome::kDiskFull;
  if (stored.ok()) SendPromises(tasks);
  const bool waits = IsDescriptorShortage(stored);
  const uint64_t now_ns = latencies_.NowNanoseconds();
  for (const std::unique_ptr<AppendTask>& task : tasks) {
    task->status = stored;
    task->stored_ns = now_ns;
    if (!waits)
      latencies_.Record(Stage::kStore, {.begin_ns = task->submitted_ns, .end_ns = now_ns});
  }
  return waits ? Outcome::kNoDescriptor : Outcome::kDone;
}

absl::Status LogWriter::Store(absl::Span<const std::unique_ptr<AppendTask>> tasks) {
  bool must_sync = false;
  for (const std::unique_ptr<AppendTask>& task : tasks) {
    must_sync |= task->must_sync;
    if (task->taken) continue;  // before the disk was full
    if (absl::Status taken = Take(*task); !taken.ok()) return taken;
    task->taken = true;
  }
  return must_sync ? storage_.Sync() : absl::OkStatus();
}

absl::Status LogWriter::Take(AppendTask& task) {
  if (task.founding_mark.has_value()) {
    if (absl::Status saved = storage_.SaveFoundingMark(*task.founding_mark); !saved.ok())
      return saved;
    task.founding_mark.reset();  // the rest may have to be retried
  }
  if (task.snapshot.has_value()) {
    CHECK(task.hard_state.has_value()) << "a snapshot is installed with a term";
    absl::Status installed = storage_.InstallSnapshot(task.snapshot->last, *task.hard_state);
    if (!installed.ok()) return installed;
  }
  if (task.hard_state.has_value() || !task.entries.empty()) {
    absl::Status appended = storage_.Append(task.hard_state, task.entries);
    if (!appended.ok()) return appended;
  }
  if (!task.compact_through.has_value()) return absl::OkStatus();
  return storage_.CompactThrough(*task.compact_through);
}

void LogWriter::SendPromises(absl::Span<const std::unique_ptr<AppendTask>> tasks) {
  bool sent = false;
  for (const std::unique_ptr<AppendTask>& task : tasks) {
    for (const Message& promise : task->promises_to_send()) {
      transport_.Send(promise);
      sent = true;
    }
  }
  if (sent) transport_.Flush();
}

}  // namespace blixard::raft
