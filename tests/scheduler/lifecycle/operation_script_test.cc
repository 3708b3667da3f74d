// One test per file of testdata/. Each command prints what it changes: the agents' reports, the
// VMs' records, the nodes' orders and the operations. To accept a difference after reading it:
//   bazel run //tests/scheduler/lifecycle:operation_script_test -- --rewrite
#include <array>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "glog/logging.h"
#include "tests/raft/core/text_cases.h"
#include "tests/scheduler/lifecycle/test_cluster.h"

namespace blixard::scheduler::lifecycle {
namespace {

std::string StateName(stored::VmState state) { return stored::VmState_Name(state).substr(3); }

class OperationScript {
 public:
  OperationScript() {
    cluster_.Observe([this] { PrintChanges(); });
  }

  std::vector<std::string> Run(absl::string_view line) {
    const raft::TextCaseArguments words(line);
    const std::string& command = words.command();
    if (command == "hosts") {
      for (const std::string& name : words.Texts("names")) AddHost(name);
    } else if (command == "wait") {
      cluster_.Wait(static_cast<int>(words.Number("seconds")));
    } else if (command == "power-off") {
      hosts_[words.Text("node")].PowerOff();
    } else if (command == "repair") {
      hosts_[words.Text("node")].Repair();
    } else if (command == "fail-transfers") {
      hosts_[words.Text("to")].fails_transfers = true;
    } else {
      cluster_.Do(ToCall(words));
    }
    return std::exchange(printed_, {});
  }

 private:
  using Facts = std::map<std::string, std::string>;  // by subject

  const Fleet& fleet() const { return cluster_.state().ledger().fleet(); }

  void AddHost(const std::string& name) {
    cluster_.Do(calls::AddNode({.name = name, .capacity = Size(8)}));
    hosts_[name] = {};
    hosts_.Install(name, "t", /*prepares=*/true);
    cluster_.Wait(2);
  }

  Call ToCall(const raft::TextCaseArguments& words) const {
    const std::string& command = words.command();
    if (command == "migrate") return calls::Migrate(words.Text("vm"), words.Text("to"));
    if (command == "delete") return calls::Delete(words.Text("vm"));
    const std::string node = words.Text("node");
    if (command == "drain") return calls::Drain(node);
    if (command == "uncordon") return calls::SetCordoned(node, false);
    if (command == "fence")
      return calls::Fence(node, cluster_.table().node(fleet().Find(node)).incarnation());
    CHECK_EQ(command, "create");
    Wish wish = {.node = node, .template_name = "t"};
    if (words.Has("eviction"))
      CHECK(stored::Eviction_Parse("EVICTION_" + words.Text("eviction"), &wish.eviction));
    return calls::Submit(words.Text("vm"), wish);
  }

  void PrintChanges() {
    Print(ListReports(), "", reports_);
    Print(ListRecords(), "gone", records_);
    Print(ListOrders(), "none", orders_);
  }

  // `absent` stands for a fact that has ended; if it is empty, that is not printed.
  void Print(Facts facts, absl::string_view absent, Facts& known) {
    for (const auto& [subject, fact] : known) {
      if (!absent.empty() && !facts.contains(subject))
        printed_.push_back(absl::StrCat(subject, ": ", absent));
    }
    for (const auto& [subject, fact] : facts) {
      if (known[subject] != fact) printed_.push_back(absl::StrCat(subject, ": ", fact));
    }
    known = std::move(facts);
  }

  Facts ListReports() {
    Facts facts;
    for (const auto& [name, host] : hosts_.all()) {
      for (const auto& [vm, report] : host.agent.acknowledged) {
        if (vm != 0 && report.first != 0)
          facts[name + " reports " + names_[vm]] =
              absl::StrCat(StateName(report.second), " gen=", report.first);
      }
    }
    return facts;
  }

  Facts ListRecords() {
    static constexpr std::array kNodeStates = {"ready", "silent", "fenced", "awaited", "unhealthy"};
    Facts facts;
    cluster_.table().records().ForEach([&](const LifecycleRecord& each) {
      const stored::Record& record = each.value;
      if (record.has_vm()) {
        names_[record.id()] = record.vm().name();
        facts["  VM " + record.vm().name()] = DescribeRecord(record.vm());
      } else if (record.has_node()) {
        const NodeId node{static_cast<uint32_t>(record.id())};
        facts[absl::StrCat("  node ", fleet().name(node))] =
            kNodeStates.at(static_cast<size_t>(StateOf(record.node())));
      } else if (record.has_operation()) {
        const stored::Operation& operation = record.operation();
        facts[absl::StrCat("  operation ", record.id())] = absl::StrCat(
            stored::Operation::Kind_Name(operation.kind()), " ",
            stored::Operation::State_Name(operation.state()),
            operation.reason().empty() ? "" : ", ", absl::StripAsciiWhitespace(operation.reason()));
      }
    });
    return facts;
  }

  std::string DescribeRecord(const stored::VmRecord& vm) const {
    std::string text =
        absl::StrCat(StateName(vm.observed()), " on ", fleet().name(NodeId{vm.node()}),
                     " gen=", GenerationOf(cluster_.table(), vm));
    if (vm.has_migration())
      absl::StrAppend(&text, ", migration ", stored::Migration::Phase_Name(vm.migration().phase()));
    if (vm.parked()) text += ", parked";
    if (IsConfirmedDown(cluster_.table(), vm)) text += ", confirmed down";
    return text;
  }

  Facts ListOrders() {
    static constexpr std::array kActions = {"",        "run",     "stop", "delete",
                                            "observe", "receive", "send"};
    Facts facts;
    for (const auto& [name, host] : hosts_.all()) {
      for (const Assignment& order : ListAssignments(cluster_.state(), fleet().Find(name))) {
        const bool releases = order.removal == stored::Hold::RELEASE;
        facts[absl::StrCat("  order to ", name, " for ", order.vm.name.view())] =
            absl::StrCat(releases ? "release" : kActions.at(static_cast<size_t>(order.action)),
                         " gen=", order.generation);
      }
    }
    return facts;
  }

  SimulatedHosts hosts_;
  TestCluster cluster_{hosts_};
  std::map<uint64_t, std::string> names_;  // by VM ID, also of deleted VMs
  Facts reports_;
  Facts records_;
  Facts orders_;
  std::vector<std::string> printed_;
};

raft::TextCaseRunner MakeScriptRunner() {
  const auto script = std::make_shared<OperationScript>();
  return [script](absl::string_view line) { return script->Run(line); };
}

}  // namespace
}  // namespace blixard::scheduler::lifecycle

int main(int argc, char** argv) {
  return blixard::raft::TextCasesMain(
      argc, argv,
      {{.suite = "OperationScript",
        .folder = "tests/scheduler/lifecycle/testdata",
        .make_runner = blixard::scheduler::lifecycle::MakeScriptRunner}});
}
