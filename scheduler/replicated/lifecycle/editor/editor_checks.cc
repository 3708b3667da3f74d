// The methods of Editor that refuse an invalid change of a VM.
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "glog/logging.h"
#include "scheduler/replicated/lifecycle/editor/editor.h"
#include "scheduler/replicated/planned/savepoint.h"

namespace blixard::scheduler::lifecycle {
namespace {

template <class Field>
void TruncateField(Field& field, int size) {
  field.DeleteSubrange(size, field.size() - size);
}

// The parts of a decision that Atomically can extend.
class DecisionMark {
 public:
  explicit DecisionMark(const stored::Decision& decision)
      : steps_(decision.steps_size()),
        texts_(decision.texts_size()),
        changed_nodes_(decision.changed_nodes_size()),
        definitions_(decision.definitions_size()),
        node_id_(decision.node_id()) {}

  void RollBack(stored::Decision& decision) const {
    TruncateField(*decision.mutable_steps(), steps_);
    TruncateField(*decision.mutable_texts(), texts_);
    TruncateField(*decision.mutable_changed_nodes(), changed_nodes_);
    TruncateField(*decision.mutable_definitions(), definitions_);
    decision.set_node_id(node_id_);
  }

 private:
  const int steps_;
  const int texts_;
  const int changed_nodes_;
  const int definitions_;
  const uint32_t node_id_;
};

}  // namespace

Result Editor::Atomically(absl::FunctionRef<Result()> edit) {
  Savepoint savepoint(state(), Savepoint::Kind::kTentative);
  const DecisionMark mark(context_.decision);
  const uint64_t last_id = last_id_;
  const size_t events = recorder_.size();
  std::string violation;
  std::string* const outer = std::exchange(violation_, &violation);
  Result result = edit();
  violation_ = outer;
  if (violation.empty()) {
    savepoint.Commit();
    return result;
  }
  mark.RollBack(context_.decision);
  texts_.clear();
  recorder_.events().resize(events);
  last_id_ = last_id;
  controller_state().is_outdated = true;
  // The log names the VM, which may be another tenant's.
  return Refuse(OutcomeCode::kUnsuitable, kInvalidTransition);
}

void Editor::RunTask(const Task& task, absl::FunctionRef<void()> work) {
  recorder_.set_task(&task);
  const Result result = Atomically([&] {
    work();
    return Result{};
  });
  recorder_.set_task(nullptr);
  if (!result.ok()) controller_state().Suspend(task);
}

// The change is still made, so that the caller can run to its end on the state that it expects.
void Editor::Enforce(const PlacedVmRecord& guest, absl::string_view broken_rule) {
  const TransitionChecks& checks = state().options().transitions;
  CHECK(violation_ != nullptr || !checks.aborts) << "a VM changes outside of Editor::Atomically";
  if (checks.inject_failure && checks.inject_failure(guest.record.name()))
    broken_rule = "the failure was injected";
  if (broken_rule.empty() || (violation_ != nullptr && !violation_->empty())) return;
  const auto describe = [](const stored::VmRecord& vm) {
    return absl::StrCat(stored::VmState_Name(ObservedState(vm)), " in generation ",
                        vm.generation());
  };
  const std::string message = absl::StrCat(
      "invalid transition of VM \"", guest.record.name(), "\" (ID ", guest.id(), ") from ",
      describe(table().vm(guest.id())), " to ", describe(guest.record), ": ", broken_rule);
  CHECK(!checks.aborts) << message;
  LOG(ERROR) << message << "; please report this bug";
  ++*checks.failures;
  if (violation_ != nullptr) *violation_ = message;
}

}  // namespace blixard::scheduler::lifecycle
