// Adds the cluster's own view to a printed timeline, so that a violation can be diagnosed from it.
#include <memory>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "tests/scheduler/guarantees/check.h"

namespace blixard::scheduler::lifecycle::guarantees {
namespace {

class StatusLog final : public Check {
 public:
  using Check::Check;

  void OnEntry() override {
    for (const auto& [name, host] : truth_.hosts) LogIfChanged(name, DescribeNode(name));
    for (const uint64_t id : view_.ActiveOperations()) {
      const stored::Operation& operation = view_.Operation(id);
      LogIfChanged(
          absl::StrCat("operation ", id, " (", stored::Operation::Kind_Name(operation.kind()), " ",
                       operation.subject(), ")"),
          absl::StrCat(operation.blocked() ? "blocked: " : "", operation.blocked_vm(),
                       operation.blocked_vm().empty() ? "" : ": ", operation.reason()));
    }
  }

 private:
  std::string DescribeNode(const std::string& name) const {
    const stored::NodeRecord& node = view_.Node(name);
    std::string text =
        absl::StrCat(view_.IsCordoned(name) ? "cordoned, " : "", node.silent() ? "silent, " : "",
                     node.unheard() ? "unheard, " : "", node.fenced() ? "fenced, " : "",
                     StateOf(node) == NodeState::kUnhealthy ? "unhealthy, " : "",
                     view_.FreeVcpus(name), " vCPUs free;");
    for (const auto& [vm, should_run] : truth_.intent.should_run) {
      if (view_.NodeOf(vm) != name) continue;
      const VmStatus& status = view_.Status(vm);
      absl::StrAppend(&text, " ", vm, status.target.empty() ? "" : "->", status.target,
                      status.is_parked ? "(parked)" : "", should_run ? "" : "(stopped)");
    }
    return text;
  }

  void LogIfChanged(const std::string& subject, const std::string& status) {
    if (std::exchange(logged_[subject], status) != status)
      history_.Log(truth_.now, absl::StrCat("  | ", subject, ": ", status));
  }

  NameMap<std::string> logged_;
};

}  // namespace

std::unique_ptr<Check> MakeStatusLog(const Check::Context& context) {
  return std::make_unique<StatusLog>(context);
}

}  // namespace blixard::scheduler::lifecycle::guarantees
