// blixardctl context: add, list, use, show, remove.
#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <iostream>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_join.h"
#include "rpc/cli/ask.h"
#include "rpc/cli/commands.h"
#include "rpc/cli/connection_flags.h"
#include "rpc/cli/contexts.h"
#include "rpc/cli/json.h"
#include "rpc/cli/name_flag.h"
#include "rpc/cli/text_output.h"
#include "rpc/cli/text_table.h"
#include "rpc/net/host_port.h"
#include "rpc/status/valid_text.h"

namespace blixard::rpc {
namespace {

struct ContextFlags {
  std::string name;
  std::string tenant;
};

// Contexts are used from any directory.
std::string Absolute(const std::string& path) {
  return path.empty() ? "" : std::filesystem::absolute(path).lexically_normal().string();
}

// Writes the file, and says what was done with `one`.
absl::Status Keep(const v1::Contexts& contexts, const v1::Context& one, const std::string& said,
                  const CommandContext& context) {
  if (absl::Status kept = WriteContexts(ContextsPath(), contexts); !kept.ok()) return kept;
  PrintLine(context.json() ? ToJson(one) : fmt::format("context {} {}", one.name(), said));
  return absl::OkStatus();
}

absl::Status Add(const ContextFlags& flags, const CommandContext& context) {
  absl::StatusOr<v1::Contexts> contexts = ReadContexts(ContextsPath());
  if (!contexts.ok()) return contexts.status();
  if (FindContext(*contexts, flags.name).ok()) {
    return absl::AlreadyExistsError(fmt::format(
        "context \"{0}\" already exists; remove it first with blixardctl context remove {0}",
        flags.name));
  }
  if (context.endpoints.empty()) {
    return absl::InvalidArgumentError("--endpoints is required to add a context");
  }
  v1::Context& added = *contexts->add_contexts();
  added.set_name(flags.name);
  for (const std::string& endpoint : context.endpoints) {
    if (absl::Status valid = CheckHostPort("--endpoints", endpoint); !valid.ok()) return valid;
    added.add_endpoints(endpoint);
  }
  added.set_tls_ca(Absolute(context.tls.authority));
  added.set_tls_cert(Absolute(context.tls.certificate));
  added.set_tls_key(Absolute(context.tls.key));
  added.set_token_file(Absolute(context.tls.token));
  added.set_tenant(flags.tenant);
  return Keep(*contexts, added, "added; select it with --context or blixardctl context use",
              context);
}

absl::Status List(const ContextFlags&, const CommandContext& context) {
  const absl::StatusOr<v1::Contexts> contexts = ReadContexts(ContextsPath());
  if (!contexts.ok()) return contexts.status();
  return PrintListing(context, contexts, [](const v1::Contexts& all) {
    TextTable table({"active", "name", "tenant", "endpoints"});
    for (const v1::Context& one : all.contexts())
      table.Add({one.name() == all.in_use() ? "*" : "", one.name(), one.tenant(),
                 absl::StrJoin(one.endpoints(), ",")});
    return table;
  });
}

absl::Status Use(const ContextFlags& flags, const CommandContext& context) {
  absl::StatusOr<v1::Contexts> contexts = ReadContexts(ContextsPath());
  if (!contexts.ok()) return contexts.status();
  const absl::StatusOr<v1::Context> chosen = FindContext(*contexts, flags.name);
  if (!chosen.ok()) return chosen.status();
  contexts->set_in_use(flags.name);
  return Keep(*contexts, *chosen, "is now the current context", context);
}

absl::Status Show(const ContextFlags& flags, const CommandContext& context) {
  const absl::StatusOr<v1::Contexts> contexts = ReadContexts(ContextsPath());
  if (!contexts.ok()) return contexts.status();
  const std::string& in_use = context.name.empty() ? contexts->in_use() : context.name;
  const std::string& name = flags.name.empty() ? in_use : flags.name;
  if (name.empty())
    return absl::NotFoundError("no current context; specify a name or run blixardctl context use");
  const absl::StatusOr<v1::Context> shown = FindContext(*contexts, name);
  if (!shown.ok()) return shown.status();
  if (context.json()) {
    std::cout << ToJson(*shown) << "\n";
    return absl::OkStatus();
  }
  const std::string endpoints = absl::StrJoin(shown->endpoints(), ",");
  for (const auto& [setting, value] : {std::pair("name", &shown->name()),
                                       {"endpoints", &endpoints},
                                       {"tls-ca", &shown->tls_ca()},
                                       {"tls-cert", &shown->tls_cert()},
                                       {"tls-key", &shown->tls_key()},
                                       {"token-file", &shown->token_file()},
                                       {"tenant", &shown->tenant()}}) {
    if (!value->empty()) std::cout << fmt::format("{:<10} {}\n", setting, EscapeText(*value));
  }
  return absl::OkStatus();
}

absl::Status Remove(const ContextFlags& flags, const CommandContext& context) {
  absl::StatusOr<v1::Contexts> contexts = ReadContexts(ContextsPath());
  if (!contexts.ok()) return contexts.status();
  const absl::StatusOr<v1::Context> removed = FindContext(*contexts, flags.name);
  if (!removed.ok()) return removed.status();
  auto& all = *contexts->mutable_contexts();
  all.erase(std::remove_if(all.begin(), all.end(),
                           [&](const v1::Context& one) { return one.name() == flags.name; }),
            all.end());
  if (contexts->in_use() == flags.name) contexts->clear_in_use();
  return Keep(*contexts, *removed, "removed", context);
}

}  // namespace

void AddContextCommand(CLI::App& app, CommandContext& context) {
  auto flags = std::make_shared<ContextFlags>();
  CLI::App* const group =
      app.add_subcommand("context", "Manage contexts: named connection settings");
  group->require_subcommand(1);
  group->callback([&app] {  // after the subcommand, which may have changed the current context
    if (const auto all = ReadContexts(ContextsPath()); all.ok())
      WarnOfOverrides(app, all->in_use());
  });
  group->footer(
      "Examples:\n"
      "  blixardctl context add lab --endpoints 10.0.0.1:7000,10.0.0.2:7000,10.0.0.3:7000\n"
      "  blixardctl context use lab\n\n"
      "Exit codes: 0 success; 1 rejected; 2 usage error.");
  const auto add = [&](const char* verb, const char* what, auto step) {
    CLI::App* const command = group->add_subcommand(verb, what);
    RunStep(*command, flags, context, step);
    return command;
  };
  CLI::App* const create =
      add("add", "Save --endpoints, --tls-* and --token-file as a context", Add);
  AddName(*create, flags->name);
  create->add_option("--tenant", flags->tenant,
                     "Default --tenant for commands that use this context");
  create->footer(
      "A context stores the paths of certificate, key and token files, not their contents.\n\n"
      "Examples:\n"
      "  blixardctl context add lab --endpoints 10.0.0.1:7000,10.0.0.2:7000,10.0.0.3:7000\n"
      "  blixardctl context add shop --endpoints 10.0.0.1:7000 --tenant shop \\\n"
      "    --tls-ca ca.pem --tls-cert me.pem --tls-key me.key\n"
      "  blixardctl --context shop vm list");
  add("list", "List contexts", List)->footer("Example:\n  blixardctl context list");
  CLI::App* const use = add("use", "Set the current context", Use);
  use->footer("Example:\n  blixardctl context use lab");
  AddName(*use, flags->name);
  CLI::App* const show = add("show", "Show the settings of a context", Show);
  show->footer("Example:\n  blixardctl context show lab");
  show->add_option("name", flags->name, "Context name. Default: the context in effect");
  CLI::App* const remove =
      add("remove", "Remove a context; its certificate and token files are kept", Remove);
  remove->footer("Example:\n  blixardctl context remove lab");
  AddName(*remove, flags->name);
}

}  // namespace blixard::rpc
