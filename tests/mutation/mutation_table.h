// The table of bugs.bzl for programs.
#ifndef BLIXARD_TESTS_MUTATION_MUTATION_TABLE_H_
#define BLIXARD_TESTS_MUTATION_MUTATION_TABLE_H_

#include <string>
#include <vector>

#include "absl/strings/string_view.h"
#include "absl/types/span.h"

namespace blixard::raft {

// Where the bug is. Random groups run the core only, the simulator all of Raft. The rules of
// cluster operations (kReplicated) have a simulator of their own, which is their named test.
enum class MutatedPart { kCore, kStorage, kRuntime, kTransport, kReplicated };

struct MutationRow {
  int number = 0;          // see active_bug.h
  absl::string_view name;  // of the switch
  MutatedPart part = MutatedPart::kCore;
  absl::string_view bug = {};  // what is wrong
  // "Suite.Case" each, a space between. Every one must fail with the bug.
  absl::string_view tests = {};
  bool hangs = false;  // some of these tests do not end with the bug, which counts as failing
};

absl::Span<const MutationRow> MutationTable();

// The number of a switch; CHECKs that there is one of that name.
int NumberOfBug(absl::string_view name);

// The row of the list of known bugs: S1 of kS1CommitsPriorTerm.
std::string ScenarioOf(const MutationRow& row);
absl::string_view PartName(MutatedPart part);
std::vector<std::string> TestsOf(const MutationRow& row);

}  // namespace blixard::raft

#endif  // BLIXARD_TESTS_MUTATION_MUTATION_TABLE_H_
