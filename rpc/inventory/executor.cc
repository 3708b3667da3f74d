#include "rpc/inventory/executor.h"

#include <algorithm>
#include <atomic>
#include <map>
#include <mutex>
#include <string>
#include <system_error>
#include <thread>
#include <utility>
#include <variant>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "rpc/client/operations_client.h"
#include "rpc/status/valid_text.h"

namespace blixard::rpc::inventory {
namespace {

// Concurrent requests share log writes. Small imports use one worker, so that IDs follow the file.
constexpr size_t kMaxWorkers = 64;
constexpr size_t kChangesPerWorker = 100;

bool IsRefusedSize(const absl::Status& status) {
  return absl::IsResourceExhausted(status) || absl::IsFailedPrecondition(status) ||
         absl::IsInvalidArgument(status);
}

class Executor {
 public:
  Executor(const Plan& plan, PlacementClient& client, const ExecuteOptions& options)
      : plan_(plan), client_(client), options_(options), results_(plan.changes.size()) {}

  // Returns one status per change.
  std::vector<absl::Status> Run() {
    std::map<Stage, std::vector<size_t>> stages;
    for (size_t i = 0; i < plan_.changes.size(); ++i) stages[plan_.changes[i].stage].push_back(i);
    for (const auto& [stage, changes] : stages) {
      const bool is_ordered = options_.dry_run || stage == Stage::kResize || stage == Stage::kPlace;
      RunStage(changes, is_ordered ? 1 : changes.size());
    }
    return std::move(results_);
  }

  // The changes that have failed only in a resize, and have other requests.
  size_t partly_applied() const { return partly_applied_; }

 private:
  void RunStage(const std::vector<size_t>& changes, size_t calls) {
    RunCalls(changes.size(), calls, [&](size_t i) {
      results_[changes[i]] = Apply(changes[i]);
      const std::lock_guard lock(progress_mutex_);
      if (options_.on_progress) options_.on_progress(++done_, results_.size());
    });
  }

  absl::Status Apply(size_t position) {
    const Change& change = plan_.changes[position];
    if (is_unreachable_) return NotSentError();
    const std::vector<Request> requests =
        options_.requests_of ? options_.requests_of(position) : change.requests;
    std::vector<absl::Status> refusals;
    for (size_t i = 0; i < requests.size(); ++i) {
      const bool is_resize = change.resizes.contains(i);
      const absl::Status expected = is_resize ? change.resizes.at(i) : absl::OkStatus();
      // Of an import's requests, a dry run sends only those for which the scheduler chooses a node.
      absl::Status status =
          options_.dry_run && change.stage != Stage::kPlace
              ? expected
              : std::visit([this](const auto& message) { return Send(message); }, requests[i]);
      if (status.ok()) continue;
      if (IsUnreachable(status)) is_unreachable_ = true;
      if (!is_resize || !IsRefusedSize(status)) return status;
      refusals.push_back(expected.ok() ? status : expected);  // the plan's words have the amounts
    }
    if (refusals.empty()) return absl::OkStatus();
    if (refusals.size() == requests.size()) return refusals[0];
    ++partly_applied_;
    return {refusals[0].code(), absl::StrCat(refusals[0].message(), "; its other changes apply")};
  }

  template <class Response>
  absl::Status StatusOf(const absl::StatusOr<Response>& response) const {
    if constexpr (requires { response->has_no_fit(); }) {
      if (response.ok() && response->has_no_fit())
        return absl::ResourceExhaustedError("the VM does not fit" + Explain(response->no_fit()));
    }
    return response.status();
  }
  static std::string Explain(const std::string& no_fit) { return ": " + no_fit; }
  std::string Explain(const v1::NoFit& no_fit) const {
    return options_.describe_no_fit ? Explain(options_.describe_no_fit(no_fit)) : "";
  }

  template <class Message>
  absl::Status Send(Message request) {
    if constexpr (requires { request.dry_run(); }) {
      request.set_dry_run(options_.dry_run);
      return StatusOf(OperationsClient(client_).Ask(std::move(request)));
    } else {
      return StatusOf(client_.Ask(std::move(request)));
    }
  }

  const Plan& plan_;
  PlacementClient& client_;
  const ExecuteOptions& options_;
  std::vector<absl::Status> results_;  // each written by one worker
  std::atomic<bool> is_unreachable_ = false;
  std::atomic<size_t> partly_applied_ = 0;
  std::mutex progress_mutex_;
  size_t done_ = 0;  // guarded by progress_mutex_
};

}  // namespace

v1::ImportReport Execute(const Plan& plan, PlacementClient& client, const ExecuteOptions& options) {
  Executor executor(plan, client, options);
  const std::vector<absl::Status> results = executor.Run();
  v1::ImportReport report;
  report.set_updated(static_cast<double>(executor.partly_applied()));
  report.set_unchanged(static_cast<double>(plan.unchanged));
  report.set_left_out(static_cast<double>(plan.skipped));
  for (const std::string& failure : plan.failures) report.add_troubles(ValidText(failure));
  for (size_t i = 0; i < results.size(); ++i) AddToReport(plan.changes[i], results[i], report);
  AddToReport(plan.warnings, report);
  return report;
}

std::vector<absl::Status> SendChanges(const Plan& plan, PlacementClient& client,
                                      const ExecuteOptions& options) {
  return Executor(plan, client, options).Run();
}

void AddToReport(const Change& change, const absl::Status& result, v1::ImportReport& report) {
  report.add_changes(change.text);
  if (!result.ok()) {
    report.add_troubles(
        ValidText(absl::StrCat(change.source, change.text, ": ", result.message())));
  } else if (change.stage == Stage::kCreate || change.stage == Stage::kPlace) {
    report.set_created(report.created() + 1);
  } else if (change.stage == Stage::kDelete) {
    report.set_deleted(report.deleted() + 1);
  } else if (change.stage != Stage::kCreateGroup) {
    report.set_updated(report.updated() + 1);
  }
}

void AddToReport(const Warnings& warnings, v1::ImportReport& report) {
  for (const auto& [message, subjects] : warnings.by_message()) {
    v1::ImportReport::Warning& warning = *report.add_warnings();
    warning.set_message(ValidText(message));
    for (const std::string& subject : subjects) warning.add_subjects(ValidText(subject));
  }
}

void RunCalls(size_t count, size_t calls, absl::FunctionRef<void(size_t)> work) {
  std::atomic<size_t> next = 0;
  const auto run = [&] {
    for (size_t i = next++; i < count; i = next++) work(i);
  };
  const size_t workers = std::min({kMaxWorkers, count, 1 + calls / kChangesPerWorker});
  std::vector<std::jthread> threads;
  try {
    while (threads.size() + 1 < workers) threads.emplace_back(run);
  } catch (const std::system_error&) {  // NOLINT(bugprone-empty-catch): fewer threads suffice
    // A limit on memory or processes must not abort the work halfway.
  }
  run();
}

absl::Status NotSentError() {
  return absl::UnavailableError("not sent, because the cluster stopped responding");
}

}  // namespace blixard::rpc::inventory
