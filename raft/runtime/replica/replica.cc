#include "raft/runtime/replica.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "raft/runtime/replica/running_replica.h"
#include "raft/runtime/replica/shortage.h"

namespace blixard::raft {
namespace {

constinit memory::internal::SettablePoolSize message_pool_size(kMessageBudget);

memory::ObjectPool<Message>& MessagePool() {
  // Never destroyed, like the pool of proposals.
  static auto& pool = *new memory::ObjectPool<Message>(
      kMessageBudget.pool, message_pool_size.Finalize(/*min_size=*/256));
  return pool;
}

}  // namespace

absl::Status SetMessagePoolMinSize(size_t messages) {
  absl::Status status = message_pool_size.SetMinimum(messages);
  if (status.ok()) MessagePool().Warm();
  return status;
}

memory::Pooled<Message> AcquireMessage() { return MessagePool().Acquire(); }

absl::StatusOr<std::unique_ptr<Replica>> Replica::Start(
    const ReplicaConfig& config, const ReplicaParts& parts, RecoveredLog recovered,
    std::function<void(const absl::Status&)> on_failure) {
  return ShortageAsStatus(absl::StrCat("replica ", static_cast<uint64_t>(config.id), " of cluster ",
                                       static_cast<uint64_t>(config.cluster)),
                          [&] {
                            return RunningReplica::Make(config, parts, std::move(recovered),
                                                        std::move(on_failure));
                          });
}

}  // namespace blixard::raft
