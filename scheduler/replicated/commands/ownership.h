// Keeps track of the manifest that owns a node or VM, and of the one that has set a safeguard.
#ifndef BLIXARD_SCHEDULER_REPLICATED_COMMANDS_OWNERSHIP_H_
#define BLIXARD_SCHEDULER_REPLICATED_COMMANDS_OWNERSHIP_H_

#include <algorithm>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "scheduler/model/labels.h"
#include "scheduler/replicated/commands/commands.h"
#include "scheduler/replicated/format/manifest_owner.h"

namespace blixard::scheduler::commands {

// What a write says about the owner, apart from the labels that it sets.
struct OwnerChange {
  std::optional<std::string> manifest{};
  bool removes_label = false;
};

// `patch` is a VmPatch or a NodePatch.
OwnerChange OwnerChangeOf(const auto& patch) {
  const std::vector<std::string>& removed = patch.labels.remove;
  return {.manifest = patch.manifest,
          .removes_label = std::count(removed.begin(), removed.end(), kOwnerLabel) > 0};
}

// Puts the owner into `after`, the labels that a write has produced, and sorts them if it changes
// them. Only removing the label by name clears the owner. kInvalidArgument if it names another.
absl::Status SettleOwner(const OwnerChange& change, const std::vector<Label>& before,
                         std::vector<Label>& after);

// The author to record for a safeguard that the current request turns on or off.
std::string AuthorOf(const Editor& editor, bool is_on);

// Records the author of each safeguard in `changes`. `vm` is a VmRecord or a Submission.
void RecordAuthors(const Editor& editor, const stored::VmOptions& changes, auto& vm) {
  if (!vm.has_config() && AuthorOf(editor, true).empty()) return;
  if (changes.has_pinned()) vm.mutable_config()->set_pinned_by(AuthorOf(editor, changes.pinned()));
  if (changes.has_protected_())
    vm.mutable_config()->set_protected_by(AuthorOf(editor, changes.protected_()));
}
void RecordAuthors(const Editor& editor, const stored::GuestConfig& changes, auto& vm) {
  if (changes.has_keep_disks())
    vm.mutable_config()->set_disks_kept_by(AuthorOf(editor, changes.keep_disks()));
}

}  // namespace blixard::scheduler::commands

#endif  // BLIXARD_SCHEDULER_REPLICATED_COMMANDS_OWNERSHIP_H_
