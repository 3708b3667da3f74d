#include "tests/simulation/foreign_replica.h"

#include <algorithm>
#include <cstdint>

#include "memory_optimization/split_mix.h"

namespace blixard::raft {
namespace {

RestoredLog DrawForeignLog(const ForeignReplica::Options& options) {
  constexpr GroupIdentity kOtherGroup{0xf0e1};
  memory::SplitMix random(options.seed);
  RestoredLog log;
  Configuration& members = log.snapshot.configuration;
  for (uint64_t id = 1; id <= options.voters; ++id) members.voters.push_back(ReplicaId{id});
  if (options.is_empty) return log;
  log.snapshot.last = {.term = Term{1 + random.Below(6)}, .index = LogIndex{1 + random.Below(400)}};
  log.applied = log.snapshot.last.index;
  log.hard_state = {.term = log.snapshot.last.term, .commit = log.applied};
  const uint64_t kind = random.Below(3);
  if (kind != 0) log.founding_mark = kOtherGroup;
  if (kind != 1) {
    members.identity = kOtherGroup;
    members.feature_level = {.raft = 1};
  }
  return log;
}

}  // namespace

ForeignReplica::ForeignReplica(const Options& options, Mail& mail, SafetyChecks& checks)
    : node_(RawNode::Create({.cluster = options.cluster,
                             .id = options.id,
                             .seed = options.seed,
                             .incarnation = 1,
                             .max_new_voter_lag = options.is_empty ? 1000 : kAnyLag,
                             .newest_level = {.raft = 1},
                             .uses_founding_mark = true},
                            DrawForeignLog(options))
                .value()),
      is_empty_(options.is_empty),
      mail_(mail),
      checks_(checks) {
  node_->SetAwaitsAllFounders(true);
}

void ForeignReplica::Tick() {
  node_->Tick();
  node_->ReadIndex().IgnoreError();
  Work();
}

void ForeignReplica::Deliver(Message& message) {
  node_->Step(message).IgnoreError();
  Work();
}

void ForeignReplica::Work() {
  while (node_->HasReady()) {
    const ReadyBatch& ready = node_->Ready();
    for (const Message& message : ready.messages) mail_.Send(message);
    for (const Message& message : ready.append.messages) mail_.Send(message);
    if (!ready.append.entries.empty() || ready.append.snapshot.has_value())
      checks_.Fail(is_empty_ ? "replicas on empty disks found a second group"
                             : "a replica of another group leads or follows");
    if (!std::ranges::all_of(ready.reads, &ReadAnswer::refused))
      checks_.Fail("a replica of another group serves a read");
    node_->Advance();
  }
}

}  // namespace blixard::raft
