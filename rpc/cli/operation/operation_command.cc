// blixardctl operation and reservation.
#include <fmt/format.h>

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "rpc/cli/ask.h"
#include "rpc/cli/commands.h"
#include "rpc/cli/name_flag.h"
#include "rpc/cli/operation/operation_runner.h"
#include "rpc/cli/read_flags.h"
#include "rpc/cli/text_output.h"
#include "rpc/cli/text_table.h"
#include "rpc/cli/vm_flags.h"
#include "rpc/proto/operations.pb.h"
#include "rpc/wording/operation_text.h"

namespace blixard::rpc {
namespace {

struct OperationFlags {
  uint64_t id = 0;
  std::string tenant;
  bool all = false;
  std::optional<v1::Operation::Kind> kind;
  RunFlags run;
  ReadFlags reads;

  void AddTenant(CLI::App& command) {
    command.add_option(
        "--tenant", tenant,
        "Consider only the operations of this tenant. Default: the context's tenant, or all");
  }
};

struct ReserveFlags {
  VmFlags slot;
  uint32_t count = 1;
  uint32_t seconds = 0;
  RunFlags run;
};

TextTable TabulateOperations(const v1::ListOperationsResponse& all) {
  TextTable table({">id", "operation", ">age s", ">left s", "state"});
  for (v1::Operation operation : all.operations()) {
    const uint64_t id = operation.id();
    operation.clear_id();  // it has its own column
    table.Add(
        {absl::StrCat(id), NameOperation(operation), absl::StrCat(operation.age_seconds()),
         operation.has_remaining_seconds() ? absl::StrCat(operation.remaining_seconds()) : "-",
         DescribeProgress(operation)});
  }
  return table;
}

absl::Status ListOperations(const OperationFlags& flags, const CommandContext& context) {
  v1::ListOperationsRequest request;
  request.set_consistency(flags.reads.consistency());
  request.set_include_finished(flags.all);
  if (!flags.tenant.empty()) request.set_tenant(flags.tenant);
  if (flags.kind.has_value()) request.set_kind(*flags.kind);
  return PrintListing(context, OperationCalls{context}.List(request), TabulateOperations);
}

absl::Status Wait(const OperationFlags& flags, const CommandContext& context) {
  absl::StatusOr<v1::OperationResponse> response = v1::OperationResponse();
  response->mutable_operation()->set_id(flags.id);
  absl::Status result =
      FollowOperation(context, flags.run, RunFlags::Until::kFinished, *response, flags.tenant);
  if (response->operation().subject().empty()) return result;  // it was never read
  result.Update(PrintResponse(context, response, std::bind_front(PrintResult, flags.run, "")));
  return result;
}

absl::Status GetOperation(const OperationFlags& flags, const CommandContext& context) {
  OperationFlags once = flags;
  once.run.no_wait = true;
  return Wait(once, context);
}

// The operation's kind is checked first if the command implies one.
absl::Status Cancel(const OperationFlags& flags, const CommandContext& context) {
  if (flags.kind.has_value()) {
    v1::GetOperationRequest get;
    get.set_id(flags.id);
    const auto found = OperationCalls{context}.Ask(get);
    if (!found.ok()) return found.status();
    if (found->operation().kind() != *flags.kind) {
      return absl::NotFoundError(NameOperation(found->operation()) + " is not a reservation");
    }
  }
  v1::CancelOperationRequest request;
  request.set_id(flags.id);
  if (!flags.tenant.empty()) request.set_tenant(flags.tenant);
  return RunWrite(context, flags.run, request, "");
}

absl::StatusOr<v1::ListStepsResponse> FindSteps(const OperationFlags& flags,
                                                const CommandContext& context) {
  v1::ListStepsRequest request;
  request.set_operation(flags.id);
  return OperationCalls{context}.List(request);
}

absl::Status Steps(const OperationFlags& flags, const CommandContext& context) {
  return PrintResponse(context, FindSteps(flags, context), [](const v1::ListStepsResponse& all) {
    if (all.steps().empty()) PrintLine("no step is in progress");
    for (const v1::Step& step : all.steps()) PrintLine(DescribeStep(step));
  });
}

absl::Status ConfirmOperation(const OperationFlags& flags, const CommandContext& context) {
  const auto all = FindSteps(flags, context);
  if (!all.ok()) return all.status();
  v1::OperationResponse confirmed;
  absl::Status result;
  for (v1::Step step : all->steps()) {
    if (!step.awaits_owner()) continue;
    result = ConfirmStep(context, step, flags.run.dry_run);
    if (!result.ok()) break;
    step.clear_awaits_owner();
    *confirmed.add_steps() = step;
  }
  result.Update(
      confirmed.steps().empty()
          ? absl::NotFoundError(
                absl::StrCat("no step of operation ", flags.id, " awaits confirmation"))
          : FinishWrite(context, flags.run, RunFlags::Until::kStarted, "confirmed:", confirmed));
  return result;
}

absl::Status Reserve(const ReserveFlags& flags, const CommandContext& context) {
  v1::ReserveCapacityRequest request;
  request.set_tenant(flags.slot.tenant);
  request.set_count(flags.count);
  request.set_seconds(flags.seconds);
  request.mutable_slot()->set_name(flags.slot.name);
  const absl::Status valid = flags.slot.FillIn(*request.mutable_slot());
  return valid.ok() ? RunWrite(context, flags.run, request, "") : valid;
}

CLI::App& AddOperationList(CLI::App& parent, const char* what,
                           const std::shared_ptr<OperationFlags>& flags, CommandContext& context) {
  CLI::App& list = *parent.add_subcommand("list", what);
  list.add_flag("--all", flags->all, "Include those among the last 1000 finished operations");
  flags->AddTenant(list);
  flags->reads.AddTo(list);
  RunStep(list, flags, context, ListOperations);
  return list;
}

CLI::Option* AddId(CLI::App& command, uint64_t& id) {
  return command.add_option("id", id, "Operation ID")->check([](const std::string& text) {
    uint64_t number = 0;
    return absl::SimpleAtoi(text, &number) && number > 0 ? ""
                                                         : "want a positive integer, got " + text;
  });
}

}  // namespace

void AddOperationCommand(CLI::App& app, CommandContext& context) {
  const auto flags = std::make_shared<OperationFlags>();
  CLI::App& parent = *app.add_subcommand(
      "operation", "Follow, confirm and cancel migrations, drains and other operations");
  parent.require_subcommand(1)->footer("Example:\n  blixardctl operation list");
  AddOperationList(parent, "List unfinished operations", flags, context)
      .footer("Example:\n  blixardctl operation list --all");
  const auto add = [&](const char* verb, const char* what, const char* note,
                       auto step) -> CLI::App& {
    CLI::App& command = *parent.add_subcommand(verb, what);
    AddId(command, flags->id)->required();
    command.footer(fmt::format("{}\n\nExample:\n  blixardctl operation {} 7", note, verb));
    RunStep(command, flags, context, step);
    return command;
  };
  flags->AddTenant(add("get", "Show an operation and its current steps",
                       "A blocked operation names the VM and the reason.", GetOperation));
  CLI::App& wait =
      add("wait", "Wait until an operation has finished",
          "Keeps waiting while it is blocked. Exits with code 1 unless it succeeds.", Wait);
  flags->AddTenant(wait);
  flags->run.AddWaiting(wait);
  CLI::App& cancel =
      add("cancel", "Cancel an operation",
          "Finished steps are not undone, and a drained node stays cordoned.", Cancel);
  cancel.add_option("--tenant", flags->tenant,
                    "Cancel it only if it is a pending request of this tenant. Default: the "
                    "context's tenant, if any");
  flags->run.AddDryRun(cancel);
  add("steps", "List the starts, stops and migrations in progress",
      "Without an ID, lists all steps, including those that belong to no operation.", Steps)
      .get_option("id")
      ->required(false);
  flags->run.AddDryRun(add("confirm", "Confirm all steps of an operation that await confirmation",
                           "Carry them out first. To confirm one step, use blixardctl vm confirm.",
                           ConfirmOperation));
}

void AddReservationCommand(CLI::App& app, CommandContext& context) {
  CLI::App& parent = *app.add_subcommand("reservation", "Hold capacity for a tenant");
  parent.require_subcommand(1)->footer("Example:\n  blixardctl reservation list");

  const auto reserve = std::make_shared<ReserveFlags>();
  CLI::App& create = *parent.add_subcommand("create", "Reserve slots for a tenant's future VMs");
  AddName(create, reserve->slot.name);
  create.add_option("--tenant", reserve->slot.tenant,
                    "Tenant that may use the slots. Default: the context's tenant, or \"default\"");
  reserve->slot.resources.AddTo(create);
  reserve->slot.needs.AddTo(create);
  create.add_option("--count", reserve->count, "Number of slots of this size")
      ->capture_default_str();
  create.add_option("--seconds", reserve->seconds, "Release unused slots after this many seconds")
      ->required();
  reserve->run.AddDryRun(create);
  create.footer(
      "Exits with code 1 unless all slots fit.\n\nExample:\n  blixardctl reservation create launch "
      "--count 4 --vcpu 8 --memory-gib 32 --seconds 3600");
  RunStep(create, reserve, context, Reserve);

  const auto flags = std::make_shared<OperationFlags>();
  flags->kind = v1::Operation::RESERVE;
  AddOperationList(parent, "List reservations", flags, context)
      .footer("Example:\n  blixardctl reservation list --tenant blue");
  CLI::App& cancel = *parent.add_subcommand("cancel", "Release the unused slots of a reservation");
  AddId(cancel, flags->id)->required();
  flags->run.AddDryRun(cancel);
  cancel.footer("Example:\n  blixardctl reservation cancel 7");
  RunStep(cancel, flags, context, Cancel);
}

}  // namespace blixard::rpc
