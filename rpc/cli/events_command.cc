#include "rpc/cli/events_command.h"

#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "rpc/cli/ask.h"
#include "rpc/cli/commands.h"
#include "rpc/cli/name_flag.h"
#include "rpc/cli/operation/operation_runner.h"
#include "rpc/cli/read_flags.h"
#include "rpc/cli/text_output.h"
#include "rpc/cli/text_table.h"
#include "rpc/client/event_text.h"

namespace blixard::rpc {
namespace {

struct EventFlags {
  std::string tenant;
  std::string vm;
  std::string node;
  std::string since;
  std::string until;
  uint32_t last = 0;
  ReadFlags reads;
};

// As absl::ParseDuration, with days in front: "2d" or "1d12h".
std::optional<absl::Duration> ParseEventAge(std::string text) {
  absl::Duration days;
  if (const size_t unit = text.find('d'); unit != std::string::npos) {
    if (text.find_first_not_of("0123456789.") != unit ||
        !absl::ParseDuration(text.substr(0, unit) + "h", &days))
      return std::nullopt;
    text.replace(0, unit + 1, "0s");
  }
  absl::Duration rest;
  if (!absl::ParseDuration(text, &rest) || rest < absl::ZeroDuration()) return std::nullopt;
  return 24 * days + rest;
}

// Returns Unix time in milliseconds, at least 1. A duration counts back from now. The default zone
// is UTC, as in the output.
std::optional<int64_t> ParseEventTime(const std::string& text) {
  const auto millis = [](absl::Time time) {
    return std::max<int64_t>(absl::ToUnixMillis(time), 1);
  };
  if (const auto age = ParseEventAge(text)) return millis(absl::Now() - *age);
  for (const char* const clock : {"", "%ET%H:%M", "%ET%H:%M:%E*S", " %H:%M", " %H:%M:%E*S"}) {
    for (const char* const zone : {"", "%Ez"}) {
      absl::Time time;
      if (absl::ParseTime(absl::StrCat("%E4Y-%m-%d", clock, zone), text, &time, nullptr))
        return millis(time);
    }
  }
  return std::nullopt;
}

std::string CheckEventTime(const std::string& text) {
  return ParseEventTime(text) ? ""
                              : "want a duration such as 90m or 2d, a date, or a time such as "
                                "2026-03-01T08:00:00Z, got " +
                                    EscapeText(text);
}

std::string FormatEventTime(const v1::Event& event) {
  return absl::FormatTime("%Y-%m-%dT%H:%M:%SZ", absl::FromUnixMillis(event.unix_ms()),
                          absl::UTCTimeZone());
}

TextTable TabulateEvents(const v1::ListEventsResponse& all) {
  TextTable table({"time", "subject", "event"});
  for (const v1::Event& event : all.events())
    table.Add({FormatEventTime(event), NameSubject(event), SummarizeEvent(event)});
  return table;
}

absl::Status ListEvents(const EventFlags& flags, const CommandContext& context) {
  v1::ListEventsRequest request;
  request.set_consistency(flags.reads.consistency());
  if (!flags.tenant.empty()) request.set_tenant(flags.tenant);
  const size_t slash = flags.vm.find('/');
  if (slash != std::string::npos) request.set_tenant(flags.vm.substr(0, slash));
  // As in other commands, a name overrides the context's tenant, but must agree with a flag.
  if (flags.tenant != context.tenant && !flags.tenant.empty() && flags.tenant != request.tenant())
    return absl::InvalidArgumentError(
        absl::StrCat(flags.vm, " contradicts --tenant ", flags.tenant));
  request.set_vm(flags.vm.substr(slash + 1));
  request.set_node(flags.node);
  request.set_since_unix_ms(ParseEventTime(flags.since).value_or(0));
  request.set_until_unix_ms(ParseEventTime(flags.until).value_or(0));
  request.set_last(flags.last);
  return PrintListing(context, OperationCalls{context}.List(request), TabulateEvents);
}

}  // namespace

void PrintLatestEvents(const CommandContext& context, v1::ListEventsRequest request) {
  constexpr uint32_t kShownEvents = 5;
  request.set_last(kShownEvents);
  const auto latest = OperationCalls{context}.Ask(request);
  if (absl::IsPermissionDenied(latest.status())) return;
  if (!latest.ok())
    return PrintWarning(absl::StrCat("cannot read the events: ", latest.status().message()));
  std::vector<std::string> lines;
  for (const v1::Event& event : latest->events())
    lines.push_back(absl::StrCat(FormatEventTime(event), " ", SummarizeEvent(event)));
  PrintField("events", lines);
}

void AddEventsCommand(CLI::App& app, CommandContext& context) {
  const auto flags = std::make_shared<EventFlags>();
  CLI::App& command =
      *app.add_subcommand("events", "List what has happened to VMs and nodes, and why");
  command.add_option("--vm", flags->vm, "List only the events of this VM, NAME or TENANT/NAME")
      ->check(CheckQualifiedName);
  command
      .add_option("--node", flags->node,
                  "List only the events of this node, and of VMs on it or moving to it")
      ->check(CheckName);
  command
      .add_option(
          "--tenant", flags->tenant,
          "List only the events of this tenant's VMs. Default: the context's tenant, or all")
      ->check(CheckName);
  command
      .add_option("--since", flags->since,
                  "Omit events before this time, e.g. 2026-03-01 or 2026-03-01T08:00 (UTC unless "
                  "it has a zone), or older than e.g. 90m or 2d")
      ->check(CheckEventTime);
  command
      .add_option("--until", flags->until,
                  "Omit events from this time on, in the format of --since")
      ->check(CheckEventTime);
  command
      .add_option("--last", flags->last, "List only this many of the latest events. Default: all")
      ->check(CLI::Range(1, 1000));
  flags->reads.AddTo(command);
  command.footer(
      "The oldest event comes first. The cluster keeps 20000, and at most 100 of one VM "
      "or node, also after its deletion.\n\n"
      "Examples:\n  blixardctl events --vm web-1\n  blixardctl events --node rack1-a --since 2h");
  RunStep(command, flags, context, ListEvents);
}

}  // namespace blixard::rpc
