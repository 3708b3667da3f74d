#include "scheduler/replicated/lifecycle/admission.h"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "scheduler/replicated/lifecycle/attempt.h"
#include "scheduler/replicated/lifecycle/pending_requests.h"
#include "scheduler/replicated/lifecycle/policies.h"
#include "scheduler/replicated/lifecycle/preemption.h"

namespace blixard::scheduler::lifecycle {
namespace {

// Failed attempts cost the most and log nothing, so the size of a decision does not limit them.
constexpr int kMaxFailuresPerPass = 64;

Result Validate(const Editor& editor, const stored::Submission& request) {
  const std::vector<NewVm> vms = ReadBatch(request.batch());
  const std::string& template_name = request.options().template_name();
  if (!template_name.empty() && !IsValidName(template_name)) {
    return Refuse(OutcomeCode::kBadArgument,
                  ValidateName({.field = "template", .value = template_name}).message());
  }
  if (request.preempt() && vms.size() > kMaxPreemptors) {
    return Refuse(OutcomeCode::kBadArgument, "a gang that preempts may have at most ",
                  kMaxPreemptors, " VMs");
  }
  std::set<absl::string_view> names;
  for (const NewVm& vm : vms) {
    if (vm.runs && (request.wait() || request.preempt() || !template_name.empty())) {
      return Refuse(OutcomeCode::kBadArgument, "adopted VM \"", vm.name,
                    "\" cannot wait, preempt or have a template");
    }
    if (editor.state().IsNameTaken({request.tenant(), vm.name}) || !names.insert(vm.name).second) {
      return Refuse(OutcomeCode::kAlreadyExists, "VM \"", vm.name, "\" already exists");
    }
  }
  return CheckPriority(editor, request.options());
}

Result CheckQueueLimits(const Editor& editor, const stored::Submission& request) {
  const LifecycleIndexes& index = editor.index();
  const size_t vms = ReadBatch(request.batch()).size();
  if (index.pending_names.size() + vms > editor.table().settings().max_pending() ||
      index.pending_bytes >= int64_t{kMaxPendingBytes}) {
    return Refuse(OutcomeCode::kLimitReached, "the pending queue is full");
  }
  const uint32_t limit = editor.table().TenantPolicy(request.tenant()).max_pending();
  const auto own = index.pending_by_tenant.find(request.tenant());
  if ((own == index.pending_by_tenant.end() ? 0 : own->second) + vms <= limit) return {};
  return Refuse(OutcomeCode::kLimitReached, "the tenant may have at most ", limit, " pending VMs");
}

std::optional<Nomination> TryPreempt(const Editor& editor, const stored::Submission& request,
                                     const Attempt& failed) {
  return request.preempt() && failed.result.code == OutcomeCode::kNoFit
             ? FindVictims(editor, request)
             : std::nullopt;
}

void Park(Editor& editor, uint64_t id, const Attempt& failed) {
  const stored::Submission& request = editor.table().submission(id);
  if (!request.wait())
    return EndRequest(editor, id, stored::Operation::FAILED, failed.result.message);
  editor.caches().queue.Sleep(request, failed.wake_on, editor.state().ledger());
  SetBlocker(editor, id,
             Blocker{.tenant = request.tenant(),
                     .vm = failed.vm,
                     .reason = absl::StrCat(request.vm() != 0 ? "preempted; " : "",
                                            failed.result.message)});
}

}  // namespace

Result Submit(Editor& editor, stored::Submission request) {
  if (Result bound = BindRequest(editor, request); !bound.ok()) return bound;
  if (Result valid = Validate(editor, request); !valid.ok()) return valid;
  Result has_room = CheckQueueLimits(editor, request);
  // Earlier requests get their turn at newly released capacity first.
  if (request.wait() && has_room.ok() && editor.caches().queue.HasWork())
    return {.id = Enqueue(editor, request)};
  const Attempt attempt = TryPlace(editor, request);
  if (attempt.result.ok()) return {};
  std::optional<Nomination> nomination = TryPreempt(editor, request, attempt);
  if (!nomination && !request.wait()) {
    return attempt.vm.empty() ? attempt.result
                              : Refuse(attempt.result.code, "cannot place VM \"", attempt.vm,
                                       "\": ", attempt.result.message);
  }
  if (!has_room.ok()) return has_room;
  const uint64_t id = Enqueue(editor, request);
  nomination ? StartPreemption(editor, id, *std::move(nomination)) : Park(editor, id, attempt);
  return {.id = id};
}

void AdvanceQueue(Editor& editor) {
  PendingQueue& queue = editor.caches().queue;
  if (!queue.HasWork() || editor.IsFull()) return;
  queue.BeginRound(editor.state().ledger());
  const WorkBudget budget(editor.state().engine());
  for (int failures = 0;
       failures < kMaxFailuresPerPass && !budget.IsExhausted() && !editor.IsFull();) {
    const uint64_t id = queue.Next(editor.state().ledger());
    if (id == 0) return;
    const stored::Submission& request = editor.table().submission(id);
    const Attempt attempt = TryPlace(editor, request);
    if (attempt.result.ok()) {
      EndRequest(editor, id, stored::Operation::SUCCEEDED);
    } else if (std::optional<Nomination> nomination = TryPreempt(editor, request, attempt)) {
      StartPreemption(editor, id, *std::move(nomination));
    } else {
      Park(editor, id, attempt);
      ++failures;
    }
  }
}

}  // namespace blixard::scheduler::lifecycle
