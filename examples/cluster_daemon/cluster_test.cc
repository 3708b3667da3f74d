// Finds the bugs that would make replicas diverge. Add each new request to NextRequest.
#include <iostream>

#include "absl/strings/str_split.h"
#include "absl/strings/substitute.h"
#include "raft/testing/state_machine_checker.h"
#include "replicated_cluster.h"

std::string NextRequest(blixard::memory::SplitMix& random, blixard::raft::FeatureLevel /*level*/) {
  constexpr const char* kPatterns =
      "node n$0 16 64 zone=z$1,affinity g$1,anti-affinity g$0,place v$2 t$1 2 4,remove $2,"
      "place v$2 t$1 1 2 app=a$0 on:zone=z$1 in:g$0,migrate $2 n$0,finish $2 n$0,"
      "node m$2 16 64 zone=z$1,place v$2 t$1 1 2,drain m$2,recover n$0,finish $2 m$2";
  const std::vector<absl::string_view> patterns = absl::StrSplit(kPatterns, ',');
  const uint64_t n = random.Next();
  return absl::Substitute(patterns[random.Below(patterns.size())], n % 5, n % 2, n % 41);
}

int main() {
  const auto create = [] {
    const auto cluster = std::make_shared<ReplicatedCluster>();
    return blixard::raft::CheckedReplica{
        .state_machine = cluster,
        .planner = cluster,
        .read = [cluster] { return cluster->Read("") + cluster->Read("t0"); },
        .read_planned =
            [cluster] { return cluster->ReadPlanned("") + cluster->ReadPlanned("t0"); }};
  };
  const absl::Status status = blixard::raft::CheckStateMachine(
      {.create = create, .next_request = NextRequest, .config = {.async_planning = true}});
  std::cout << status << '\n';
  return status.ok() ? 0 : 1;
}
